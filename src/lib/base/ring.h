/* SPDX-License-Identifier: ISC */
/*
 * A FIFO queue of bytes in a caller-owned buffer. It restarts at the beginning
 * of the buffer whenever it is empty, so that only a backlog touches the rest.
 * Threads: no locking.
 */
#ifndef LIB_BASE_RING_H
#define LIB_BASE_RING_H

#include <stddef.h>
#include <stdint.h>

/* A queue of bytes. The caller sets data and size, and zeroes the rest. Units
 * are bytes. */
struct ring {
	uint8_t *data;
	size_t size;
	size_t head; /* offset of the oldest byte */
	size_t len; /* queued */
};

/* Appends len bytes; at most ring->size - ring->len. */
void ring_push(struct ring *ring, const void *data, size_t len);
/* Copies len queued bytes to out, starting offset bytes after the oldest.
 * offset + len must not exceed ring->len. */
void ring_peek(const struct ring *ring, size_t offset, void *out, size_t len);
/* Removes the oldest len bytes; at most ring->len. */
void ring_pop(struct ring *ring, size_t len);

#endif
