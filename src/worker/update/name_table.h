/* SPDX-License-Identifier: ISC */
/*
 * The owner names of all updates in flight: their queues (order.h), and for a
 * synced zone their stamps (sync/rules/txn.h). All memory is preallocated, and
 * each client key has a share of it.
 * Ownership: the updater. Threads: the worker's main thread.
 */
#ifndef WORKER_UPDATE_NAME_TABLE_H
#define WORKER_UPDATE_NAME_TABLE_H

#include "worker/update/updater.h"

/* The names of a worker's updates. The fields are private. */
struct name_table {
	const struct conf *conf;
	struct order order;
	/* Entries of "order" that are reserved, by client key and in total. */
	size_t *key_entries, entries;

	/* Only with synced zones. Untouched pages use no memory. */
	struct txn_name *names; /* parallel to order.entries */
	struct stamp *stamps; /* one for each name and target */
};

/* Initialises a zeroed table; conf must outlive it. Returns false if out of
 * memory. Call name_table_free() in either case. */
bool name_table_init(struct name_table *table, const struct conf *conf);
/* Frees what name_table_init() has allocated. */
void name_table_free(struct name_table *table);
/*
 * Appends an update to the queue of each of its names. Returns STAT_NO_CAUSE,
 * STAT_INFLIGHT_LIMIT if the table or the key's share is full, or
 * STAT_CRYPTO_ERROR if libcrypto fails.
 */
enum counter name_table_add(struct name_table *table, struct update *update);
/*
 * Returns the undecided update that a newly added one repeats, or NULL. Both
 * must come from one host, with no update of any of their names in between
 * (doc/design/SYNC.md 9).
 */
struct update *name_table_find_original(const struct update *update);
/* Removes the names that an update has in the table, also after an error. */
void name_table_remove(struct name_table *table, const struct update *update);

#endif
