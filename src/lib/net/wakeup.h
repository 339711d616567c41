/* SPDX-License-Identifier: ISC */
/*
 * Wakes a thread that consumes queues (queue.h). The pipe is written only if
 * that thread sleeps.
 * Ownership: the creator, which frees it after all its threads have exited.
 */
#ifndef LIB_NET_WAKEUP_H
#define LIB_NET_WAKEUP_H

#include <stdatomic.h>
#include <stdbool.h>

/* A pipe with which other threads interrupt a consumer's poll(). */
struct wakeup {
	atomic_bool is_sleeping;
	atomic_bool is_stopping; /* the consumer thread must exit */
	bool is_open;
	int fds[2]; /* the consumer polls fds[0] */
};

/* Creates the pipe of a wakeup. Returns false and sets errno on failure. */
bool wakeup_init(struct wakeup *wakeup);
/* Closes the pipe of a wakeup, if it has one. A zeroed wakeup has none. */
void wakeup_free(struct wakeup *wakeup);
/* Wakes the consumer after one or more queue_push() calls. Thread-safe. */
void wakeup_signal(struct wakeup *wakeup);
/* Sets is_stopping and wakes the consumer, even if it is not yet asleep. */
void wakeup_stop(struct wakeup *wakeup);
/* Marks the consumer as sleeping. It must then recheck its queues, and poll
 * with a zero timeout if any is non-empty. */
void wakeup_begin_wait(struct wakeup *wakeup);
/* Marks the consumer as awake; drains the pipe if poll() found it readable. */
void wakeup_end_wait(struct wakeup *wakeup, bool is_readable);

#endif
