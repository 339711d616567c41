/* SPDX-License-Identifier: ISC */
/*
 * Preloaded into ddns-mux: fails the n-th call of one function in one process.
 * The test selects the call in a file that all processes map (FAIL_CONTROL).
 * Only one thread per process is counted, so that the order is reproducible.
 *
 * System calls count only if ddns-mux makes them directly. Allocations have
 * two counters: "memory" for each one by ddns-mux, directly or through libc;
 * "foreign" for those of other libraries, once per combination of call path in
 * ddns-mux and three innermost callers in the library.
 */
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <net/if.h>

#include <dlfcn.h>
#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <grp.h>
#include <link.h>
#include <poll.h>
#include <pthread.h>
#include <pwd.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PROCESSES 32
#define FUNCTIONS 64
#define STACKS 4096
#define DEPTH 48
#define INNERMOST 2 /* frames of the shim itself */
#define CALLERS 3

/* Must match Control in injector.py. */
struct control {
	/* Set by the runner; nothing fails while n is 0. */
	uint32_t process, function, n, error;
	_Atomic uint32_t has_failed;
	_Atomic uint32_t nprocesses;
	_Atomic uint32_t bad_closes; /* close() calls with fd <= 2 */
	_Atomic uint32_t epoch; /* incremented when the counts are reset */
	uint32_t is_persistent; /* also fail all calls after the n-th */
	int32_t tid; /* the counted thread; 0: each main thread */
	int32_t pid[PROCESSES];
	uint64_t site; /* offset of the nearest caller in ddns-mux */
	char origin[64]; /* the library that allocated */
	char name[FUNCTIONS][32];
	_Atomic uint32_t count[PROCESSES][FUNCTIONS];
};

/* In the order of name[]. clang-format does not converge on this macro. */
/* clang-format off */
#define LIST(X) \
	X(memory) X(foreign) X(accept) X(bind) X(chdir) X(connect) \
	X(dup2) X(fcntl) X(fdopen) X(flock) X(fork) X(fstat) X(ftruncate) \
	X(getpwnam) X(getrlimit) X(getsockname) X(getsockopt) X(listen) \
	X(mmap) X(open) X(pipe) X(poll) X(prctl) X(pthread_attr_init) \
	X(pthread_attr_setstacksize) X(pthread_create) X(pwrite) X(read) \
	X(realpath) X(recv) X(recvmsg) X(send) \
	X(sendmsg) X(setgroups) X(setresgid) X(setresuid) X(setrlimit) \
	X(setsid) X(setsockopt) X(sigaction) X(socket) X(socketpair) X(stat) \
	X(unlink) X(waitpid) X(write)
/* clang-format on */
#define ENUM(f) F_##f,
enum { LIST(ENUM) NFUNCTIONS };
#define TEXT(f) #f,
static const char *const names[] = {LIST(TEXT)};

static struct control *control;
static uintptr_t program_start, program_end;
static unsigned process;
static uint64_t seen[STACKS]; /* hashes of the call stacks counted */
static uint32_t seen_epoch; /* the epoch of seen[] */
#define LOCAL __thread __attribute__((tls_model("initial-exec")))
static LOCAL bool is_inside;
static LOCAL bool is_in_getpwnam; /* its allocations count as foreign */

static int
find_program(struct dl_phdr_info *info, size_t size, void *arg)
{
	size_t i;

	(void)size;
	(void)arg;
	program_start = info->dlpi_addr;
	for (i = 0; i < info->dlpi_phnum; i++) {
		if (info->dlpi_phdr[i].p_type == PT_LOAD)
			program_end = info->dlpi_addr +
				      info->dlpi_phdr[i].p_vaddr +
				      info->dlpi_phdr[i].p_memsz;
	}
	return 1; /* the first is the program */
}

static __attribute__((constructor)) void
start(void)
{
	const char *path = getenv("FAIL_CONTROL");
	void *stack[DEPTH], *mem;
	int fd, i;

	if (path == NULL || (fd = open(path, O_RDWR)) == -1)
		return;
	mem = mmap(NULL, sizeof(*control), PROT_READ | PROT_WRITE, MAP_SHARED,
	    fd, 0);
	close(fd);
	if (mem == MAP_FAILED)
		abort();
	(void)backtrace(stack, DEPTH); /* loads the unwinder */
	dl_iterate_phdr(find_program, NULL);
	control = mem;
	process = atomic_fetch_add(&control->nprocesses, 1);
	control->pid[process] = getpid();
	for (i = 0; i < NFUNCTIONS; i++)
		strncpy(control->name[i], names[i],
		    sizeof(control->name[i]) - 1);
}

static bool
is_ours(const void *caller)
{
	return (uintptr_t)caller >= program_start &&
	       (uintptr_t)caller < program_end;
}

static bool
is_counted_thread(void)
{
	return gettid() == (control->tid != 0 ? control->tid : getpid());
}

/*
 * Counts a call. Returns true and sets errno if it must fail. If the n-th call
 * happened while the test was still arming the failure, the next one fails.
 */
static bool
count_call(int function, const void *site, const char *library)
{
	uint32_t n;

	if (!is_counted_thread())
		return false;
	n = 1 + atomic_fetch_add(&control->count[process][function], 1);
	if (control->n == 0 || control->process != process ||
	    control->function != (uint32_t)function || n < control->n ||
	    (atomic_load(&control->has_failed) != 0 &&
		control->is_persistent == 0))
		return false;
	control->site = (uintptr_t)site - program_start;
	strncpy(control->origin, library, sizeof(control->origin) - 1);
	atomic_store(&control->has_failed, 1);
	errno = (int)control->error;
	return true;
}

static bool
fails(int function, const void *caller)
{
	return control != NULL && is_ours(caller) &&
	       count_call(function, caller, "");
}

static bool
is_new(uint64_t hash)
{
	size_t i = hash % STACKS;

	if (seen_epoch != control->epoch)
		memset(seen, 0, sizeof(seen));
	seen_epoch = control->epoch;
	for (; seen[i] != 0; i = (i + 1) % STACKS) {
		if (seen[i] == hash)
			return false;
	}
	seen[i] = hash;
	return true;
}

/* True for runtime libraries, which allocate on behalf of their caller. */
static bool
is_runtime(const char *library)
{
	static const char *const runtime[] = {
	    "libc.so", "ld-linux", "libasan", "libubsan", "fail.so"};
	size_t i;

	for (i = 0; i < sizeof(runtime) / sizeof(runtime[0]); i++) {
		if (strstr(library, runtime[i]) != NULL)
			return true;
	}
	return false;
}

static const char *
library_of(void *address)
{
	struct dl_find_object found;
	const char *name, *base;

	if (_dl_find_object(address, &found) != 0)
		return NULL;
	name = found.dlfo_link_map->l_name;
	base = strrchr(name, '/');
	return is_runtime(name) ? NULL : base != NULL ? base + 1 : name;
}

static bool
memory_fails_at(void *const *stack, int depth)
{
	const char *library = NULL;
	uint64_t hash = 14695981039346656037u; /* FNV-1a, by words */
	int i, j;

	for (i = 0; i < depth && !is_ours(stack[i]); i++) {
		if (library == NULL)
			library = library_of(stack[i]);
	}
	if (i == depth)
		return false; /* no ddns-mux frame within DEPTH */
	if (is_in_getpwnam)
		library = "getpwnam";
	if (library == NULL)
		return count_call(F_memory, stack[i], "");
	for (j = INNERMOST; j < depth; j++) {
		if (j < INNERMOST + CALLERS || j >= i)
			hash = (hash ^ (uintptr_t)stack[j]) * 1099511628211u;
	}
	return is_new(hash) && count_call(F_foreign, stack[i], library);
}

/* True if allocations must be classified, which needs a backtrace. */
static bool
is_watching(void)
{
	return control->n == 0 ||
	       (control->process == process && control->has_failed == 0 &&
		   (control->function == F_memory ||
		       control->function == F_foreign));
}

static __attribute__((noinline)) bool
memory_fails(void)
{
	void *stack[DEPTH];
	bool result;

	if (control == NULL || is_inside || !is_counted_thread() ||
	    !is_watching())
		return false;
	is_inside = true;
	result = memory_fails_at(stack, backtrace(stack, DEPTH));
	is_inside = false;
	return result;
}

#define NEXT(f) \
	static __typeof__(&f) next; \
	if (next == NULL) \
	next = (__typeof__(&f))(uintptr_t)dlsym(RTLD_NEXT, #f)

#define MEMORY(type, f, params, args, failure) \
	type f params \
	{ \
		NEXT(f); \
		return memory_fails() ? failure : next args; \
	}

#define CALL(type, f, params, args, failure) \
	type f params \
	{ \
		NEXT(f); \
		return fails(F_##f, __builtin_return_address(0)) ? failure \
								 : next args; \
	}

MEMORY(void *, malloc, (size_t n), (n), NULL)
MEMORY(void *, calloc, (size_t n, size_t size), (n, size), NULL)
MEMORY(void *, realloc, (void *p, size_t n), (p, n), NULL)
MEMORY(void *, reallocarray, (void *p, size_t n, size_t size), (p, n, size),
    NULL)
/* The sanitizers' versions of these do not call malloc(). */
MEMORY(char *, strdup, (const char *s), (s), NULL)
MEMORY(char *, strndup, (const char *s, size_t n), (s, n), NULL)

CALL(int, accept, (int fd, struct sockaddr *a, socklen_t *n), (fd, a, n), -1)
CALL(int, bind, (int fd, const struct sockaddr *a, socklen_t n), (fd, a, n), -1)
CALL(int, chdir, (const char *path), (path), -1)
CALL(int, connect, (int fd, const struct sockaddr *a, socklen_t n), (fd, a, n),
    -1)
CALL(int, dup2, (int from, int to), (from, to), -1)
CALL(FILE *, fdopen, (int fd, const char *mode), (fd, mode), NULL)
CALL(int, flock, (int fd, int operation), (fd, operation), -1)
CALL(int, fstat, (int fd, struct stat *st), (fd, st), -1)
CALL(int, ftruncate, (int fd, off_t length), (fd, length), -1)
CALL(int, getrlimit, (__rlimit_resource_t r, struct rlimit *l), (r, l), -1)
CALL(int, getsockname, (int fd, struct sockaddr *a, socklen_t *n), (fd, a, n),
    -1)
CALL(int, getsockopt, (int fd, int level, int name, void *v, socklen_t *n),
    (fd, level, name, v, n), -1)
CALL(int, listen, (int fd, int backlog), (fd, backlog), -1)
CALL(void *, mmap, (void *p, size_t n, int prot, int flags, int fd, off_t o),
    (p, n, prot, flags, fd, o), MAP_FAILED)
CALL(int, pipe, (int fds[2]), (fds), -1)
CALL(int, socketpair, (int domain, int type, int protocol, int fds[2]),
    (domain, type, protocol, fds), -1)
CALL(int, poll, (struct pollfd * p, nfds_t n, int ms), (p, n, ms), -1)
CALL(ssize_t, pwrite, (int fd, const void *p, size_t n, off_t o), (fd, p, n, o),
    -1)
CALL(ssize_t, read, (int fd, void *p, size_t n), (fd, p, n), -1)
CALL(char *, realpath, (const char *path, char *out), (path, out), NULL)
CALL(ssize_t, recv, (int fd, void *p, size_t n, int flags), (fd, p, n, flags),
    -1)
CALL(ssize_t, recvmsg, (int fd, struct msghdr *m, int flags), (fd, m, flags),
    -1)
CALL(ssize_t, send, (int fd, const void *p, size_t n, int flags),
    (fd, p, n, flags), -1)
CALL(ssize_t, sendmsg, (int fd, const struct msghdr *m, int flags),
    (fd, m, flags), -1)
CALL(int, setgroups, (size_t n, const gid_t *list), (n, list), -1)
CALL(int, setresgid, (gid_t r, gid_t e, gid_t s), (r, e, s), -1)
CALL(int, setresuid, (uid_t r, uid_t e, uid_t s), (r, e, s), -1)
CALL(int, setrlimit, (__rlimit_resource_t r, const struct rlimit *l), (r, l),
    -1)
CALL(pid_t, setsid, (void), (), -1)
CALL(int, setsockopt, (int fd, int level, int name, const void *v, socklen_t n),
    (fd, level, name, v, n), -1)
CALL(int, sigaction,
    (int signo, const struct sigaction *sa, struct sigaction *old),
    (signo, sa, old), -1)
CALL(int, socket, (int family, int type, int protocol),
    (family, type, protocol), -1)
CALL(int, stat, (const char *path, struct stat *st), (path, st), -1)
CALL(int, unlink, (const char *path), (path), -1)
CALL(pid_t, waitpid, (pid_t pid, int *status, int options),
    (pid, status, options), -1)
CALL(ssize_t, write, (int fd, const void *p, size_t n), (fd, p, n), -1)

/* These return the error. */
CALL(int, pthread_attr_init, (pthread_attr_t * a), (a), errno)
CALL(int, pthread_attr_setstacksize, (pthread_attr_t * a, size_t n), (a, n),
    errno)
CALL(int, pthread_create,
    (pthread_t * t, const pthread_attr_t *a, void *(*f)(void *), void *arg),
    (t, a, f, arg), errno)

/* Variadic functions. */
int
open(const char *path, int flags, ...)
{
	va_list ap;
	mode_t mode;

	NEXT(open);
	va_start(ap, flags);
	mode = (flags & O_CREAT) != 0 ? va_arg(ap, mode_t) : 0;
	va_end(ap);
	return fails(F_open, __builtin_return_address(0))
		   ? -1
		   : next(path, flags, mode);
}

int
fcntl(int fd, int command, ...)
{
	va_list ap;
	void *arg;

	NEXT(fcntl);
	va_start(ap, command);
	arg = va_arg(ap, void *);
	va_end(ap);
	return fails(F_fcntl, __builtin_return_address(0))
		   ? -1
		   : next(fd, command, arg);
}

int
prctl(int option, ...)
{
	static int (*next)(int, ...);
	unsigned long a[4];
	va_list ap;
	int i;

	if (next == NULL)
		next = (int (*)(int, ...))(uintptr_t)dlsym(RTLD_NEXT, "prctl");
	va_start(ap, option);
	for (i = 0; i < 4; i++)
		a[i] = va_arg(ap, unsigned long);
	va_end(ap);
	return fails(F_prctl, __builtin_return_address(0))
		   ? -1
		   : next(option, a[0], a[1], a[2], a[3]);
}

struct passwd *
getpwnam(const char *name)
{
	struct passwd *pw;

	NEXT(getpwnam);
	if (fails(F_getpwnam, __builtin_return_address(0)))
		return NULL;
	is_in_getpwnam = true;
	pw = next(name);
	is_in_getpwnam = false;
	return pw;
}

int
close(int fd)
{
	NEXT(close);
	if (control != NULL && is_ours(__builtin_return_address(0)) && fd <= 2)
		atomic_fetch_add(&control->bad_closes, 1);
	return next(fd);
}

/* Numbers the processes in fork order. */
pid_t
fork(void)
{
	unsigned number;
	pid_t pid;

	NEXT(fork);
	if (control == NULL)
		return next();
	if (fails(F_fork, __builtin_return_address(0)))
		return -1;
	number = atomic_fetch_add(&control->nprocesses, 1);
	if (number >= PROCESSES) /* tests never select these */
		number = PROCESSES - 1;
	pid = next();
	if (pid == 0) {
		process = number;
		control->pid[process] = getpid();
	}
	return pid;
}
