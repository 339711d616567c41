/* SPDX-License-Identifier: ISC */
/*
 * How threads meet: a ring with one producer and one consumer, and a bell
 * that wakes a consumer only if it is asleep.
 * Owner: whoever made it, when both threads have ended.
 * Errors: false when full, empty, or without memory at start-up.
 */
#ifndef NET_QUEUE_H
#define NET_QUEUE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct queue {
	_Atomic size_t head; /* next to take; moved by the consumer */
	_Atomic size_t tail; /* next to put; moved by the producer */
	size_t mask;
	size_t item_len;
	uint8_t *items;
};

/* Room for at least capacity items of item_len octets. */
bool queue_init(struct queue *q, size_t capacity, size_t item_len);
void queue_free(struct queue *q);
bool queue_push(struct queue *q, const void *item); /* the producer */
bool queue_pop(struct queue *q, void *item); /* the consumer */
bool queue_is_empty(struct queue *q); /* either; exact for the consumer */

struct wakeup {
	atomic_bool is_sleeping;
	atomic_bool is_stopping; /* the consumer's thread shall end */
	int fds[2]; /* the consumer polls fds[0] */
};

bool wakeup_init(struct wakeup *b);
void wakeup_free(struct wakeup *b);
/* After queue_push, once for any number of items; any thread. */
void wakeup_signal(struct wakeup *b);
/* Ends the consumer's thread, even if it is just about to fall asleep. */
void wakeup_stop(struct wakeup *b);
/* The consumer: wakeup_begin_wait, then look at its queues once more, then poll
 * (without waiting if one is not empty), then wakeup_end_wait with what poll
 * found: a ring can reach the pipe later than it is noticed. */
void wakeup_begin_wait(struct wakeup *b);
void wakeup_end_wait(struct wakeup *b, bool is_readable);

#endif
