/* SPDX-License-Identifier: ISC */
/*
 * Remembers the stamps (sync/rules/version.h) of acknowledged updates that a
 * target has missed, so that later updates of those names fail if only that
 * target is up. It is never a source for repairs. Kept in shared memory to
 * survive reloads and worker crashes. No I/O. Times are those of mono_us().
 * Threads: a name's entry is used by the worker that owns its zone.
 */
#ifndef SYNC_RULES_STAMP_CACHE_H
#define SYNC_RULES_STAMP_CACHE_H

#include "sync/rules/txn.h"

#define STAMP_CACHE_SETS 8192
#define STAMP_CACHE_WAYS 8

/* A set-associative table of stamps. Zeroed before use, except for the key. */
struct stamp_cache {
	uint64_t key[2]; /* random */
	struct stamp_cache_entry {
		uint64_t id; /* keyed hash of the zone and the name */
		uint64_t at_us;
		struct stamp stamp;
	} entries[STAMP_CACHE_SETS][STAMP_CACHE_WAYS];
};

/* Stores the new stamps of an update, and evicts the oldest entries of full
 * sets (doc/design/SYNC.md 2, rule 3). */
void stamp_cache_store(struct stamp_cache *cache, const struct txn *txn,
    uint64_t now_us);
/* Returns whether a stored version of one of the update's names is higher than
 * those that txn_find_holders() has found. Ignores the entries that were stored
 * before since_us, such as the time at which all targets were last equal. */
bool stamp_cache_has_newer(struct stamp_cache *cache, const struct txn *txn,
    uint64_t since_us);

#endif
