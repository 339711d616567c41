/* SPDX-License-Identifier: ISC */
#include "lib/os/signals.h"

#include <errno.h>
#include <signal.h>
#include <stddef.h>
#include <unistd.h>

#include "lib/base/compat.h"
#include "lib/net/sock.h"

static int fds[2] = {-1, -1};

/* Time for an orphaned worker to finish its in-flight updates; clients time out
 * by then. */
#define ORPHAN_TIMEOUT_S 2

static pid_t parent_pid;
static const int caught[] = {SIGTERM, SIGINT, SIGHUP, SIGCHLD, SIGUSR1};

#define NCAUGHT (sizeof(caught) / sizeof(caught[0]))

static volatile sig_atomic_t is_pending[NCAUGHT];

/* Signal handler. A flag per signal ensures that none is lost when the pipe is
 * full. */
static void
set_flag(int signo)
{
	int saved = errno;
	size_t i;

	for (i = 0; i < NCAUGHT; i++) {
		if (caught[i] == signo)
			is_pending[i] = 1;
	}
	if (write(fds[1], "", 1) == -1)
		errno = saved;
}

/* Starts the exit timer. With SA_RESETHAND, it kills even a hung worker. */
static void
on_parent_exit(int signo)
{
	(void)signo;
	(void)alarm(ORPHAN_TIMEOUT_S);
}

static void
exit_now(int signo)
{
	(void)signo;
	_exit(0);
}

static bool
set_handler(int signo, void (*handler)(int), int flags)
{
	struct sigaction sa = {
	    .sa_handler = handler, .sa_flags = SA_RESTART | flags};

	sigfillset(&sa.sa_mask);
	return sigaction(signo, &sa, NULL) == 0;
}

void
signals_exit_if_init(void)
{
	if (getpid() != 1)
		return;
	(void)set_handler(SIGTERM, exit_now, 0);
	(void)set_handler(SIGINT, exit_now, 0);
}

bool
signals_open(void)
{
	size_t i;

	parent_pid = getpid();
	if (sock_pipe(fds) == -1 || !set_handler(SIGPIPE, SIG_IGN, 0) ||
	    !set_handler(SIGXFSZ, SIG_IGN, 0))
		return false;
	for (i = 0; i < NCAUGHT; i++) {
		if (!set_handler(caught[i], set_flag, 0))
			return false;
	}
	return true;
}

int
signals_fd(void)
{
	return fds[0];
}

/* Drains the pipe before reading the flags, so that a concurrent signal is
 * either seen here or wakes the next poll(). */
int
signals_next(void)
{
	unsigned char data[64];
	size_t i;

	while (read(fds[0], data, sizeof(data)) > 0)
		;
	for (i = 0; i < NCAUGHT; i++) {
		if (is_pending[i]) {
			is_pending[i] = 0;
			return caught[i];
		}
	}
	return 0;
}

void
signals_block(void)
{
	sigset_t all;

	sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, NULL);
}

void
signals_unblock(void)
{
	sigset_t none;

	sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
}

void
signals_reset_in_worker(void)
{
	size_t i;

	for (i = 0; i < NCAUGHT; i++)
		(void)set_handler(caught[i], SIG_IGN, 0);
	(void)set_handler(SIGALRM, on_parent_exit, (int)SA_RESETHAND);
	/* The parent may have exited before the death signal was set. */
	if (!compat_set_pdeathsig(SIGALRM) || getppid() != parent_pid)
		on_parent_exit(SIGALRM);
}
