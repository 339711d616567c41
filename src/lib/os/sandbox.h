/* SPDX-License-Identifier: ISC */
/*
 * Limits what a compromised process can do. configure selects sandbox_linux.c
 * (with landlock.c and seccomp*.c), sandbox_pledge.c, sandbox_capsicum.c or
 * sandbox_none.c.
 * Call order: sandbox_init_privileged(), sandbox_parent(); then, in each forked
 * worker, sandbox_worker_early() and sandbox_worker().
 * Errors: false, after logging the cause; the process must then exit.
 */
#ifndef LIB_OS_SANDBOX_H
#define LIB_OS_SANDBOX_H

#include <stdbool.h>
#include <stddef.h>

struct conf;

/* How a worker uses an inherited descriptor; selects its Capsicum rights. */
enum sandbox_use {
	USE_UDP,
	USE_TCP,
	USE_READ, /* the receiving end of a pipe or packet pair */
	USE_WRITE, /* the sending end */
	USE_NONE /* only kept open */
};

/* An inherited descriptor that a worker keeps open. */
struct sandbox_fd {
	int fd;
	enum sandbox_use use;
};

/* The resources that a worker needs inside the sandbox. */
struct sandbox_worker {
	const struct conf *conf; /* lists the targets it may connect to */
	size_t descriptors; /* open file limit */
	const struct sandbox_fd *fds;
	size_t nfds;
};

/* The sandbox mechanisms of this build, for display. */
extern const char sandbox_name[];

/* Performs the steps of the sandbox that require root. Call before
 * privs_drop(). A failure is logged, and is not fatal. */
void sandbox_init_privileged(void);
/*
 * Confines the parent after it has bound its sockets and dropped privileges. It
 * can still fork, signal workers and access files. pidfile may be NULL. On
 * failure, logs the cause and returns false.
 */
bool sandbox_parent(const struct conf *conf, const char *pidfile);
/*
 * Applies those restrictions of a worker that threads inherit. Call after the
 * last file is opened and before the first thread is created. On failure, logs
 * the cause and returns false.
 */
bool sandbox_worker_early(const struct sandbox_worker *worker);
/*
 * Completes a worker's sandbox (doc/design/THREATS.md 1). Call after
 * sandbox_worker_early(), once all threads are running. On failure, logs the
 * cause and returns false.
 */
bool sandbox_worker(const struct sandbox_worker *worker);

/* Logs that the step named what failed, with errno. Returns false. */
bool sandbox_fail(const char *what);

/* Returns a static log message suffix if termination by signo suggests a
 * sandbox violation, otherwise "". */
const char *sandbox_advice(int signo);

#endif
