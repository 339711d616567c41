/* SPDX-License-Identifier: ISC */
/*
 * Inter-thread communication: a lock-free single-producer, single-consumer ring
 * buffer, and a wakeup pipe that is written only if the consumer sleeps.
 * Ownership: the creator, which frees them after both threads have exited.
 */
#ifndef NET_QUEUE_H
#define NET_QUEUE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A ring buffer of fixed-size items, for one producer and one consumer. */
struct queue {
	_Atomic size_t head; /* next item to pop; written by the consumer */
	_Atomic size_t tail; /* next item to push; written by the producer */
	size_t mask;
	size_t item_len;
	uint8_t *items;
};

/* Allocates at least capacity items of item_len bytes; false on failure. */
bool queue_init(struct queue *q, size_t capacity, size_t item_len);
/* Frees the buffer. Idempotent. */
void queue_free(struct queue *q);
/* Appends a copy of item; false if the queue is full. Producer only. */
bool queue_push(struct queue *q, const void *item);
/* Moves the oldest item to *item; false if there is none. Consumer only. */
bool queue_pop(struct queue *q, void *item);
/* Returns whether the queue is empty. Exact only in the consumer's thread. */
bool queue_is_empty(struct queue *q);

/* A pipe with which other threads interrupt a consumer's poll(). */
struct wakeup {
	atomic_bool is_sleeping;
	atomic_bool is_stopping; /* the consumer thread must exit */
	int fds[2]; /* the consumer polls fds[0] */
};

/* Creates the pipe. Returns false with errno on failure. */
bool wakeup_init(struct wakeup *w);
/* Closes the pipe. Idempotent. */
void wakeup_free(struct wakeup *w);
/* Wakes the consumer after one or more queue_push() calls. Thread-safe. */
void wakeup_signal(struct wakeup *w);
/* Sets is_stopping and wakes the consumer, even if it is not yet asleep. */
void wakeup_stop(struct wakeup *w);
/* Marks the consumer as sleeping. It must then recheck its queues, and poll
 * with a zero timeout if any is non-empty. */
void wakeup_begin_wait(struct wakeup *w);
/* Marks the consumer as awake; drains the pipe if poll() found it readable. */
void wakeup_end_wait(struct wakeup *w, bool is_readable);

#endif
