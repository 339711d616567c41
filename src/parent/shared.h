/* SPDX-License-Identifier: ISC */
/*
 * Memory that the parent shares with its workers. It is mapped before they
 * are forked, so what a worker leaves there outlives that worker. To add a
 * table: a field here, and its size in shared.c.
 * Owner: the parent. Threads: those of all workers at the same time; the type
 *   of each table says how. What a worker writes is hostile input.
 * Errors: false or NULL after a line in the log.
 */
#ifndef PARENT_SHARED_H
#define PARENT_SHARED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "conf/conf.h"
#include "frontend/last_peer.h"
#include "frontend/relay.h"
#include "frontend/replay.h"
#include "sync/cache.h"
#include "sync/sync_status.h"

/* For as long as the daemon runs, whatever is reloaded. */
struct shared {
	struct replay_shared *replay_table; /* updates that were accepted */
	size_t replay_sets; /* of so many sets */
	int lock_fd; /* the file of that table, or -1 */
	struct cache *sync_cache;
};

/* For the workers of one generation. */
struct shared_generation {
	struct last_peer last_peers[CONF_WORKERS_MAX];
	struct sync_status sync_status[];
};

/* With what is left of a former daemon in state_dir. */
bool shared_open(struct shared *shared, const struct conf *conf);
/* Tries to lock state_dir. All processes of a daemon hold the lock, so a new
 * daemon waits for the last of them. Returns whether we have it. */
bool shared_lock(const struct shared *shared);
/* Zeroed. */
struct shared_generation *shared_generation_new(const struct conf *conf);
void shared_generation_free(
    struct shared_generation *g, const struct conf *conf);

#endif
