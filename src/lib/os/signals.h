/* SPDX-License-Identifier: ISC */
/*
 * Delivers signals to the poll loop through a self-pipe. Repeated signals are
 * coalesced until signals_next() returns them.
 * Ownership: the parent process, which is single-threaded.
 */
#ifndef LIB_OS_SIGNALS_H
#define LIB_OS_SIGNALS_H

#include <stdbool.h>

/* Until signals_open(), makes SIGTERM and SIGINT end the process if it is PID
 * 1, for which the kernel discards a signal that has no handler. */
void signals_exit_if_init(void);
/* Catches SIGTERM, SIGINT, SIGHUP, SIGCHLD and SIGUSR1 for signals_next(), and
 * ignores SIGPIPE and SIGXFSZ. Returns false and sets errno on failure. */
bool signals_open(void);
/* Returns a descriptor that becomes readable when a signal arrives. */
int signals_fd(void);
/* Returns and clears a pending signal; 0 if there is none. */
int signals_next(void);

/* Blocks all signals before fork(), so that no handler runs in the child. */
void signals_block(void);
/* Unblocks all signals. */
void signals_unblock(void);
/* Makes a worker ignore the signals that the parent handles, which may be sent
 * to the whole process group, and exit if orphaned. Call before
 * signals_unblock(). */
void signals_reset_in_worker(void);

#endif
