/* SPDX-License-Identifier: ISC */
/*
 * Imitates OpenBSD. pledge() installs a seccomp filter, so a system call that
 * is not listed here is fatal, even within a library. unveil() applies to the
 * functions at the end of this file. Unlike on OpenBSD, the signal is SIGSYS.
 */
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <netinet/in.h>
#include <netinet/tcp.h>

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <sched.h>
#include <seccomp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "../shim.h"

#define NELEM(list) (sizeof(list) / sizeof((list)[0]))
#define IS(n, value) \
	{ \
		n, SCMP_CMP_MASKED_EQ, UINT32_MAX, value \
	}
#define HAS(n, mask, value) \
	{ \
		n, SCMP_CMP_MASKED_EQ, mask, value \
	}
#define OPTIONS "setsockopt getsockopt"

/* The Linux system calls that correspond to each promise, with conditions on
 * their arguments. */
static const struct rule {
	const char *promise, *calls;
	struct scmp_arg_cmp args[2];
} rules[] = {
    {"stdio", "read readv pread64 write writev pwrite64 lseek ftruncate fstat"},
    {"stdio", "recvfrom recvmsg sendto sendmsg shutdown socketpair poll ppoll"},
    {"stdio", "close close_range dup dup2 dup3 pipe pipe2 fcntl umask wait4"},
    {"stdio", "brk munmap mremap madvise msync getrandom exit exit_group"},
    {"stdio", "getpid getppid gettid getuid geteuid getgid getegid tgkill"},
    {"stdio", "rt_sigaction rt_sigprocmask rt_sigreturn restart_syscall"},
    {"stdio", "clock_gettime clock_nanosleep alarm setitimer sysinfo fsync"},
    {"stdio", "futex set_robust_list rseq sched_yield sched_getaffinity"},
    {"stdio", "prctl seccomp"}, /* for the next pledge() */
    {"stdio", "mmap mprotect", {HAS(2, PROT_EXEC, 0)}},
    {"stdio", "clone", {HAS(0, CLONE_THREAD, CLONE_THREAD)}},
    {"stdio", "newfstatat", {HAS(3, AT_EMPTY_PATH, AT_EMPTY_PATH)}},
    {"stdio", "ioctl", {IS(1, TCGETS)}}, /* isatty() */
    {"stdio", "prlimit64", {{2, SCMP_CMP_EQ, 0}}},
    {"stdio", OPTIONS, {IS(1, SOL_SOCKET), IS(2, SO_RCVBUF)}},
    {"stdio", OPTIONS, {IS(1, SOL_SOCKET), IS(2, SO_ERROR)}},
    {"stdio", OPTIONS, {IS(1, IPPROTO_TCP), IS(2, TCP_NODELAY)}},
    {"rpath", "stat lstat newfstatat readlink readlinkat getcwd"},
    {"rpath", "access faccessat faccessat2"},
    {"rpath", "openat", {HAS(2, O_ACCMODE | O_CREAT, O_RDONLY)}},
    {"wpath", "openat", {HAS(2, O_CREAT, 0)}},
    {"cpath", "openat", {HAS(2, O_CREAT, O_CREAT)}},
    {"cpath", "unlink unlinkat rename renameat"},
    {"fattr", "fchmod"},
    {"flock", "flock"},
    {"proc", "clone kill setsid prlimit64"},
    /* What getaddrinfo() needs in the GNU C library. */
    {"dns", "socket", {IS(0, AF_NETLINK)}},
    {"dns", "ioctl", {IS(1, FIONREAD)}},
    {"dns", OPTIONS, {IS(1, IPPROTO_IP), IS(2, IP_RECVERR)}},
    {"dns", "sendmmsg uname"},
    {"unix", "socket", {IS(0, AF_UNIX)}},
    {"unix", "bind listen accept connect getsockname getpeername"},
    {"unix", OPTIONS, {IS(1, SOL_SOCKET)}},
    {"inet", "socket", {IS(0, AF_INET)}},
    {"inet", "socket", {IS(0, AF_INET6)}},
    {"inet", "bind listen accept connect getsockname getpeername"},
    {"inet", OPTIONS, {IS(1, SOL_SOCKET)}},
    {"inet", OPTIONS, {IS(1, IPPROTO_IPV6), IS(2, IPV6_V6ONLY)}},
    {"inet", OPTIONS, {IS(1, IPPROTO_IPV6), IS(2, IPV6_RECVPKTINFO)}},
    /* OpenBSD has SO_BINDANY and IP_RECVDSTADDR, and no TCP_QUICKACK. */
    {"inet", OPTIONS, {IS(1, IPPROTO_IP), IS(2, IP_FREEBIND)}},
    {"inet", OPTIONS, {IS(1, IPPROTO_IP), IS(2, IP_PKTINFO)}},
    {"inet", OPTIONS, {IS(1, IPPROTO_TCP), IS(2, TCP_QUICKACK)}},
};

static char promised[256]; /* empty before the first pledge() */

static struct {
	char path[PATH_MAX], permissions[5];
} unveiled[16];
static size_t nunveiled;

/* Promises */

static bool
has_promise(const char *promise)
{
	return promised[0] == '\0' || strstr(promised, promise) != NULL;
}

static void
allow(scmp_filter_ctx filter, const struct rule *rule)
{
	unsigned nargs = (rule->args[0].op != 0) + (rule->args[1].op != 0);
	const char *at = rule->calls;
	char call[32];
	int len;

	for (; sscanf(at, "%31s%n", call, &len) == 1; at += len)
		require(seccomp_rule_add_array(filter, SCMP_ACT_ALLOW,
			    seccomp_syscall_resolve_name(call), nargs,
			    rule->args) == 0,
		    call);
}

int
pledge(const char *promises, const char *execpromises)
{
	scmp_filter_ctx filter = seccomp_init(SCMP_ACT_KILL_PROCESS);
	const char *at = promises;
	char promise[32];
	size_t i;
	int len;

	for (; sscanf(at, "%31s%n", promise, &len) == 1; at += len)
		require(has_promise(promise), "a new promise");
	snprintf(promised, sizeof(promised), "%s", promises);
	for (i = 0; i < NELEM(rules); i++) {
		if (has_promise(rules[i].promise))
			allow(filter, &rules[i]);
	}
	/* glibc then falls back to clone(), whose flags a filter can read. */
	seccomp_rule_add(filter, SCMP_ACT_ERRNO(ENOSYS), SCMP_SYS(clone3), 0);
	/* glibc's malloc() may try to read files in /proc and /sys. */
	if (!has_promise("rpath"))
		seccomp_rule_add(filter, SCMP_ACT_ERRNO(EACCES),
		    SCMP_SYS(openat), 0);
	seccomp_attr_set(filter, SCMP_FLTATR_CTL_TSYNC, 1);
	require(seccomp_load(filter) == 0, "seccomp");
	seccomp_release(filter);
	return 0;
}

static bool
may_pass(const struct msghdr *msg, const char *promise)
{
	const struct cmsghdr *c = CMSG_FIRSTHDR(msg);

	return require(c == NULL || c->cmsg_level != SOL_SOCKET ||
			   c->cmsg_type != SCM_RIGHTS || has_promise(promise),
	    promise);
}

ssize_t
recvmsg(int fd, struct msghdr *msg, int flags)
{
	ssize_t len = REAL(recvmsg)(fd, msg, flags);

	return len != -1 && may_pass(msg, "recvfd") ? len : -1;
}

/* OpenBSD applies RLIMIT_FSIZE when msync() writes to a file. */
static bool
may_write_files(void)
{
	struct rlimit limit;

	return require(getrlimit(RLIMIT_FSIZE, &limit) == 0 &&
			   limit.rlim_cur > 0,
	    "msync");
}

/* Paths */

/* Like realpath(), but the last component need not exist. */
static bool
resolve(const char *path, char out[PATH_MAX])
{
	char copy[PATH_MAX];

	if (realpath(path, out) != NULL)
		return true;
	snprintf(copy, sizeof(copy), "%s", path);
	if (realpath(dirname(copy), out) == NULL)
		return false;
	snprintf(copy, sizeof(copy), "%s", path);
	snprintf(out + strlen(out), PATH_MAX - strlen(out), "/%s",
	    basename(copy));
	return true;
}

int
unveil(const char *path, const char *permissions)
{
	require(has_promise("unveil") && nunveiled < NELEM(unveiled), "unveil");
	if (!resolve(path, unveiled[nunveiled].path))
		return -1;
	strcpy(unveiled[nunveiled++].permissions, permissions);
	return 0;
}

/* The longest unveiled prefix of path decides; of equal ones, the latest. Sets
 * errno if the result is false. */
static bool
may_access(const char *path, const char *needed)
{
	const char *granted = NULL;
	size_t longest = 0, len, i;
	char full[PATH_MAX];

	if (nunveiled == 0 || !resolve(path, full))
		return true;
	for (i = 0; i < nunveiled; i++) {
		len = strlen(unveiled[i].path);
		if (len >= longest &&
		    strncmp(full, unveiled[i].path, len) == 0 &&
		    (len == 1 || full[len] == '/' || full[len] == '\0')) {
			longest = len;
			granted = unveiled[i].permissions;
		}
	}
	errno = granted == NULL ? ENOENT : EACCES;
	return granted != NULL && needed[strspn(needed, granted)] == '\0';
}

int
open(const char *path, int flags, ...)
{
	bool is_read = (flags & O_ACCMODE) != O_WRONLY;
	bool is_write = (flags & O_ACCMODE) != O_RDONLY;
	bool is_create = (flags & O_CREAT) != 0;
	va_list ap;
	mode_t mode;

	va_start(ap, flags);
	mode = is_create ? va_arg(ap, mode_t) : 0;
	va_end(ap);
	require((!is_read || has_promise("rpath")) &&
		    (!is_write || has_promise("wpath")),
	    "open");
	if ((is_read && !may_access(path, "r")) ||
	    (is_write && !may_access(path, "w")) ||
	    (is_create && !may_access(path, "c")))
		return -1;
	return REAL(open)(path, flags, mode);
}

int
bind(int fd, const struct sockaddr *addr, socklen_t len)
{
	return bsd_bind(fd, addr, len);
}

/* libconfig opens included files with fopen(). */
FILE *
fopen(const char *path, const char *mode)
{
	require(has_promise(mode[0] == 'r' ? "rpath" : "wpath"), "fopen");
	return may_access(path, mode[0] == 'r' ? "r" : "wc")
		   ? REAL(fopen)(path, mode)
		   : NULL;
}

/* clang-format off */
GUARD(int, unlink, (const char *path), (path), may_access(path, "c"))
GUARD(int, rename, (const char *from, const char *to), (from, to),
    may_access(from, "rc") && may_access(to, "c"))
GUARD(int, msync, (void *mem, size_t len, int flags), (mem, len, flags),
    may_write_files())
GUARD(ssize_t, sendmsg, (int fd, const struct msghdr *msg, int flags),
    (fd, msg, flags), may_pass(msg, "sendfd"))
/* clang-format on */
