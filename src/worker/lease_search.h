/* SPDX-License-Identifier: ISC */
/*
 * Finds and reports the names whose leases have made an update of a key with
 * static_only fail. A response does not say which prerequisite has failed, so
 * the search has the rejecting target test each lease guard by itself
 * (lib/request/lease_guard.h). It handles one update and one guard at a time.
 * Ownership: the worker. Threads: the worker's main thread.
 */
#ifndef WORKER_LEASE_SEARCH_H
#define WORKER_LEASE_SEARCH_H

#include "lib/forward/target.h"
#include "worker/frontend/frontend.h"

/* The most jobs that the search has at a target. */
#define LEASE_SEARCH_JOBS 1

/* The search for the first slot in SLOT_SEARCHING. The worker sets frontend and
 * targets. */
struct lease_search {
	struct frontend *frontend;
	struct target *const *targets;
	struct rd guards; /* those that are still to be tested */
	bool has_found;
	struct request test; /* an update with only the current guard */
	uint8_t buf[DNS_MSG_MAX]; /* for test */
};

/* Returns whether a lease guard may have made a decided update fail. */
bool lease_search_is_needed(const struct update *update);
/* Takes over the slot of such an update from the updater. When the search ends,
 * the failure has been reported, and the slot is unused. It ends at once if too
 * many others are waiting. */
void lease_search_submit(struct lease_search *search, struct slot *slot);
/* Continues the search with the result of its job. If the worker is stopping,
 * the remaining guards of that update are skipped. */
void lease_search_handle_result(struct lease_search *search,
    const struct target_result *result, bool is_stopping);

#endif
