/* SPDX-License-Identifier: ISC */
/*
 * Memory shared between the parent and its workers. It is mapped before fork(),
 * so its contents survive a worker's exit. The contents are untrusted.
 * Ownership: the parent. Threads: any; each table defines its synchronisation.
 * Errors: functions that map memory log the cause and return false or NULL.
 */
#ifndef PARENT_SUPERVISOR_SHARED_H
#define PARENT_SUPERVISOR_SHARED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/conf/conf.h"
#include "sync/rules/stamp_cache.h"
#include "sync/rules/sync_status.h"
#include "worker/frontend/relay.h"
#include "worker/frontend/replay.h"
#include "worker/pass/floor_cache.h"

/* Tables that persist across reloads. */
struct shared {
	struct replay_shared *replay_table; /* accepted updates */
	size_t replay_sets; /* number of sets in replay_table */
	struct floor_cache *sync_cache;
	struct stamp_cache *stamp_cache;
};

/*
 * Maps the tables that persist across reloads, and generates their hash keys.
 * They are never unmapped. Logs and returns false if there is no memory, or no
 * source of random numbers.
 */
bool shared_open(struct shared *shared, const struct conf *conf);
/* Maps a zeroed array with one entry for each synced zone and target. The index
 * is zone * conf->ntargets + target. Logs and returns NULL on failure. */
struct sync_status *shared_status_new(const struct conf *conf);
/* Unmaps status (may be NULL). conf must be the one it was created with. */
void shared_status_free(struct sync_status *status, const struct conf *conf);

#endif
