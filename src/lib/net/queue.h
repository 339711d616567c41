/* SPDX-License-Identifier: ISC */
/*
 * A lock-free ring buffer between two threads. See also wakeup.h.
 * Ownership: the creator, which frees it after both threads have exited.
 */
#ifndef LIB_NET_QUEUE_H
#define LIB_NET_QUEUE_H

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

/* Creates a queue for at least capacity items of item_len bytes. Returns false
 * if out of memory. */
bool queue_init(struct queue *queue, size_t capacity, size_t item_len);
/* Frees the buffer of a queue. Idempotent. */
void queue_free(struct queue *queue);
/* Appends a copy of item; false if the queue is full. Producer only. */
bool queue_push(struct queue *queue, const void *item);
/* Moves the oldest item to *item; false if there is none. Consumer only. */
bool queue_pop(struct queue *queue, void *item);
/* Returns whether the queue is empty. Exact only in the consumer's thread. */
bool queue_is_empty(struct queue *queue);

#endif
