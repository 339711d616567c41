/* SPDX-License-Identifier: ISC */
/*
 * Preloaded into ddns-mux to inject faults that cannot be caused from outside:
 * clock steps, worker crashes and stalls, forged log lines and failing calls.
 * shim.py controls it through a file that all processes map (SHIM_CONTROL).
 * Only the clocks also affect the parent. A name server that preloads it shares
 * the clock, and has slow storage if fsync_ms or statement_us is set.
 */
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/uio.h>

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define REPORT_SIZE 512
#define WALL_MIN_S 1000000000 /* in 2001; above any uptime */
#define WORKER_MSG_SIZE 40 /* sizeof(struct worker_msg) */

/* In the order of shim.py. */
#define CALLS(X) X(accept) X(connect) X(send) X(sendmsg) X(malloc) X(socket)
#define ENUM(f) F_##f,
enum { CALLS(ENUM) NCALLS };

struct control {
	_Atomic int64_t wall_s; /* added to the clocks */
	_Atomic int64_t mono_s;
	_Atomic uint32_t crash_len;
	uint8_t crash_data[60]; /* a worker aborts if a MAC covers this */
	_Atomic uint32_t line_len;
	uint8_t line[4096]; /* sent once, with a report */
	_Atomic uint32_t
	    line_fd; /* 0: the log socket; UINT32_MAX: reports' pipe */
	_Atomic uint32_t line_ms; /* repeat the line for this long */
	_Atomic uint32_t must_stall; /* before reading the parent's message */
	_Atomic uint32_t has_stalled;
	_Atomic uint32_t error[NCALLS];
	_Atomic uint32_t failed[NCALLS];
	_Atomic uint32_t fsync_ms, statement_us;
};

static struct control *control;
static pid_t parent_pid;
static int log_fd; /* a worker's log socket to the parent */

static __attribute__((constructor)) void
start(void)
{
	const char *path = getenv("SHIM_CONTROL");
	void *mem;
	int fd;

	if (path == NULL || (fd = open(path, O_RDWR)) == -1)
		return;
	mem = mmap(NULL, sizeof(*control), PROT_READ | PROT_WRITE, MAP_SHARED,
	    fd, 0);
	close(fd);
	if (mem == MAP_FAILED)
		abort();
	parent_pid = getpid();
	control = mem;
}

static bool
is_worker(void)
{
	return control != NULL && getpid() != parent_pid;
}

static bool
fails(int call)
{
	uint32_t error = is_worker() ? control->error[call] : 0;

	if (error == 0)
		return false;
	control->failed[call]++;
	errno = (int)error;
	return true;
}

#define NEXT(f) \
	static __typeof__(&f) next; \
	if (next == NULL) \
	next = (__typeof__(&f))(uintptr_t)dlsym(RTLD_NEXT, #f)

/* Clocks */

int
clock_gettime(clockid_t id, struct timespec *ts)
{
	bool is_wall = id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE;
	int result;

	NEXT(clock_gettime);
	result = next(id, ts);
	if (result == 0 && control != NULL)
		ts->tv_sec += is_wall ? control->wall_s : control->mono_s;
	return result;
}

int
gettimeofday(struct timeval *tv, void *unused)
{
	struct timespec ts;

	(void)unused;
	(void)clock_gettime(CLOCK_REALTIME, &ts);
	TIMESPEC_TO_TIMEVAL(tv, &ts);
	return 0;
}

time_t
time(time_t *result)
{
	struct timespec ts;

	(void)clock_gettime(CLOCK_REALTIME, &ts);
	if (result != NULL)
		*result = ts.tv_sec;
	return ts.tv_sec;
}

/* Knot waits until a time of the wall clock, and the kernel's is not moved. The
 * clock of a condition variable cannot be read, but its value shows it. */
int
pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex,
    const struct timespec *until)
{
	struct timespec ts = *until;

	if (ts.tv_sec < WALL_MIN_S)
		return pthread_cond_clockwait(cond, mutex, CLOCK_MONOTONIC,
		    &ts);
	if (control != NULL)
		ts.tv_sec -= control->wall_s;
	return pthread_cond_clockwait(cond, mutex, CLOCK_REALTIME, &ts);
}

/* Slow storage. The delay replaces the call, so the host's disk has no part. */

#define FLUSH(f) \
	int f(int fd) \
	{ \
		NEXT(f); \
		if (control == NULL || control->fsync_ms == 0) \
			return next(fd); \
		(void)poll(NULL, 0, (int)control->fsync_ms); \
		return 0; \
	}

FLUSH(fsync)
FLUSH(fdatasync)

/* PowerDNS loads SQLite with its backend, where RTLD_NEXT need not find it. */
static uintptr_t
find_in_sqlite(const char *name)
{
	return (uintptr_t)dlsym(dlopen("libsqlite3.so.0", RTLD_LAZY), name);
}

int sqlite3_step(void *statement);

/* A slow database: delays the first step of each SQL statement. */
int
sqlite3_step(void *statement)
{
	static int (*step)(void *), (*is_busy)(void *);

	if (step == NULL || is_busy == NULL) {
		is_busy = (int (*)(void *))find_in_sqlite("sqlite3_stmt_busy");
		step = (int (*)(void *))find_in_sqlite("sqlite3_step");
	}
	if (control != NULL && control->statement_us != 0 &&
	    !is_busy(statement))
		(void)usleep(control->statement_us);
	return step(statement);
}

/* Worker crashes */

static void
crash_if_matched(const void *data, size_t len)
{
	size_t n = is_worker() ? control->crash_len : 0;

	if (n > 0 && memmem(data, len, control->crash_data, n) != NULL)
		abort();
}

#define HASH(f) \
	int f(void *ctx, const unsigned char *data, size_t len); \
	int f(void *ctx, const unsigned char *data, size_t len) \
	{ \
		NEXT(f); \
		crash_if_matched(data, len); \
		return next(ctx, data, len); \
	}

HASH(EVP_MAC_update)
HASH(HMAC_Update)

/* Worker stalls */

ssize_t
read(int fd, void *buf, size_t len)
{
	bool is_parent_msg = len == WORKER_MSG_SIZE;

	NEXT(read);
	while (is_parent_msg && is_worker() && control->must_stall) {
		control->has_stalled = true;
		(void)poll(NULL, 0, 1);
	}
	return next(fd, buf, len);
}

/* Forged log lines */

/* The parent makes one pair for each worker, just before the fork. */
int
socketpair(int family, int type, int protocol, int fds[2])
{
	int result;

	NEXT(socketpair);
	result = next(family, type, protocol, fds);
	log_fd = result == 0 ? fds[1] : -1;
	return result;
}

static int64_t
now_ms(void)
{
	struct timespec ts;

	(void)clock_gettime(CLOCK_MONOTONIC, &ts);
	return (int64_t)ts.tv_sec * 1000 + ts.tv_nsec / 1000000;
}

/* Writes the line once, and then as often as it can for line_ms. */
static void
send_line(size_t len, int frame_fd)
{
	const struct iovec line = {control->line, len};
	struct pollfd pfd = {.fd = log_fd, .events = POLLOUT};
	int64_t until_ms = now_ms() + control->line_ms;

	if (control->line_fd == UINT32_MAX)
		pfd.fd = frame_fd;
	else if (control->line_fd != 0)
		pfd.fd = (int)control->line_fd;
	if (writev(pfd.fd, &line, 1) == -1)
		abort();
	while (now_ms() < until_ms) {
		if (writev(pfd.fd, &line, 1) == -1)
			(void)poll(&pfd, 1, 10);
	}
	control->line_ms = 0;
}

ssize_t
write(int fd, const void *buf, size_t len)
{
	uint32_t n;

	NEXT(write);
	if (len == REPORT_SIZE && is_worker() &&
	    (n = atomic_exchange(&control->line_len, 0)) != 0)
		send_line(n, fd);
	return next(fd, buf, len);
}

/* Failing calls */

ssize_t
send(int fd, const void *buf, size_t len, int flags)
{
	NEXT(send);
	return fd != log_fd && fails(F_send) ? -1 : next(fd, buf, len, flags);
}

/* Returns F_send for a message to a target, F_sendmsg for one to a client. */
static int
send_call(const struct msghdr *msg)
{
	return msg->msg_name == NULL ? F_send : F_sendmsg;
}

ssize_t
sendmsg(int fd, const struct msghdr *msg, int flags)
{
	NEXT(sendmsg);
	return fails(send_call(msg)) ? -1 : next(fd, msg, flags);
}

int
connect(int fd, const struct sockaddr *addr, socklen_t len)
{
	NEXT(connect);
	return fails(F_connect) ? -1 : next(fd, addr, len);
}

int
accept(int fd, struct sockaddr *addr, socklen_t *len)
{
	NEXT(accept);
	return fails(F_accept) ? -1 : next(fd, addr, len);
}

int
socket(int domain, int type, int protocol)
{
	NEXT(socket);
	return fails(F_socket) ? -1 : next(domain, type, protocol);
}

#define MEMORY(f, params, args) \
	void *f params \
	{ \
		NEXT(f); \
		return fails(F_malloc) ? NULL : next args; \
	}

MEMORY(malloc, (size_t n), (n))
MEMORY(realloc, (void *p, size_t n), (p, n))

/* dlsym() may call calloc() while the real calloc() is being resolved. */
void *
calloc(size_t n, size_t size)
{
	static __typeof__(&calloc) next;
	static bool is_resolving;

	if (next == NULL && !is_resolving) {
		is_resolving = true;
		next =
		    (__typeof__(&calloc))(uintptr_t)dlsym(RTLD_NEXT, "calloc");
	}
	return next == NULL || fails(F_malloc) ? NULL : next(n, size);
}
