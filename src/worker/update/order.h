/* SPDX-License-Identifier: ISC */
/*
 * The order of updates per name: a FIFO queue for each owner name that an
 * update in flight uses. An update enters all of its queues at once, so there
 * is neither deadlock nor starvation. Entries are preallocated. Threads: the
 * worker's main thread.
 */
#ifndef WORKER_UPDATE_ORDER_H
#define WORKER_UPDATE_ORDER_H

#include <sys/queue.h>

#include "lib/dns/name.h"

#define ORDER_BUCKETS 4096

struct update;

/* One update's position in the queue of one name. */
struct order_entry {
	LIST_ENTRY(order_entry) link; /* in its bucket, newest first */
	struct order_entry *next; /* in the update's list, or the free list */
	struct update *update;
	uint64_t id; /* keyed hash of the name */
};

/* The queues of all names. The caller sets entries, capacity and key, and
 * zeroes the rest. */
struct order {
	struct order_entry *entries;
	size_t capacity;
	uint64_t key[2]; /* random */
	size_t ntouched; /* entries from this index on have never been used */
	struct order_entry *free;
	LIST_HEAD(, order_entry) buckets[ORDER_BUCKETS];
};

/*
 * Returns the update's entry for a name. If it has none yet, one is appended to
 * the name's queue and becomes the head of *list. Returns NULL if all entries
 * are in use.
 */
struct order_entry *order_enqueue(struct order *order, struct update *update,
    const struct name *name, struct order_entry **list);
/* Returns the previous entry in the queue of the same name, or NULL. */
struct order_entry *order_previous(const struct order_entry *entry);
/* Removes all entries of a list from their queues. */
void order_dequeue(struct order *order, struct order_entry *list);

#endif
