/* SPDX-License-Identifier: ISC */
/*
 * The state that the worker's main thread (sync.c) shares with the sync thread
 * (sync_thread.c). Only those two files include this header.
 */
#ifndef WORKER_PASS_SYNC_INTERNAL_H
#define WORKER_PASS_SYNC_INTERNAL_H

#include "lib/base/thread.h"
#include "lib/net/wakeup.h"
#include "worker/pass/floor_cache.h"
#include "worker/pass/pass.h"

/* One synced zone in a worker. */
struct sync_zone {
	struct sync *sync;
	const struct name *name;
	/* The targets on which this worker syncs the zone. There are none if
	 * another worker owns it. */
	target_set targets;
	struct sync_status *status; /* by target */
	/* Its marker is protected by sync->lock. */
	struct floor_cache_zone *cached;
	struct floor_cache_zone spare;
	_Atomic uint64_t requested_us; /* the last sync_request_zone() */

	/* The targets whose last poll the sync thread has not taken yet. The
	 * polls are protected by sync->lock. */
	_Atomic target_set polled;
	struct {
		uint32_t serial;
		uint64_t start_us;
	} polls[CONF_TARGETS_MAX];

	/* The sync thread's. */
	struct schedule schedule;
	uint64_t serials_us; /* when the last pass had read the serials */
	struct pass_memory memory;
};

/* A worker's synced zones, and the thread that runs their passes. */
struct sync {
	const struct conf *conf;
	struct addr_table *addrs;
	struct floor_cache *cache;
	struct sync_zone *zones; /* parallel to conf->sync_zones */
	size_t nzones[CONF_TARGETS_MAX]; /* those owned, by target */
	struct session *session; /* NULL without synced zones */
	struct problem_sink problems; /* protected by lock */
	struct thread thread;
	struct wakeup wakeup;
	pthread_mutex_t lock;
	_Atomic target_set enabled;
	_Atomic uint64_t enabled_us; /* when that set last changed */
	_Atomic uint64_t requested_us, limited_us; /* the last requests */
	_Atomic uint64_t reconnected_us[CONF_TARGETS_MAX];
	uint64_t closing_until_us[CONF_TARGETS_MAX]; /* the main thread's */

	/* The sync thread's. */
	uint64_t routine_us; /* earliest next pass with nothing missing */
	uint64_t served_us; /* the last limited request that was taken up */
	uint64_t serve_us; /* earliest time to take up another */
	struct sync_zone *running; /* whose pass is in progress, or NULL */
	enum schedule_priority priority; /* of that pass */
};

#endif
