/* SPDX-License-Identifier: ISC */
/*
 * Puts the results of a pass (worker/pass/pass.h) into words, and publishes
 * them in the status table and in the log. Threads: the sync thread.
 */
#ifndef WORKER_PASS_PUBLISH_H
#define WORKER_PASS_PUBLISH_H

#include "sync/rules/plan.h"

/* The pass whose results are published. */
struct publish {
	const struct conf *conf;
	const struct plan *plan;
	const struct diff *diff;
	struct sync_status *status; /* by target */
	uint64_t start_us; /* of the pass */
};

/* Warns that these targets have no marker, and says what sync will do.
 * was_marked is true if an earlier pass has seen one in the zone. Returns
 * false, without a message, if it is not yet known whether the zone had one. */
bool publish_unmarked(
    const struct publish *publish, target_set targets, bool was_marked);
/* Shows, before the pass ends, that a target is being repaired. */
void publish_behind(const struct publish *publish, size_t target);
/* Publishes that a target cannot be read or repaired. */
void publish_failure(
    const struct publish *publish, size_t target, const char *error);
/* Publishes that a target's transfer was abandoned, unless more is known. */
void publish_abandoned(const struct publish *publish, size_t target);
/* Publishes the state of any other target, as plan_result() has returned it. */
void publish_state(
    const struct publish *publish, size_t target, enum sync_state state);

#endif
