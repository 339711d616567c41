/* SPDX-License-Identifier: ISC */
/*
 * Which client key can update which zone now. This applies the updater's own
 * rules, route_can_confirm() and marker_classify(), to what the zone's worker
 * has reported about the targets. Earlier errors play no part.
 * Threads: the parent's only thread.
 */
#ifndef PARENT_SUPERVISOR_AVAILABILITY_H
#define PARENT_SUPERVISOR_AVAILABILITY_H

#include "parent/supervisor/generation.h"

/* Why a target cannot confirm an update of a zone: the first that applies. */
enum obstacle {
	OBSTACLE_NONE, /* it can */
	OBSTACLE_DISABLED,
	OBSTACLE_DOWN,
	OBSTACLE_ABSENT, /* it does not have the zone */
	OBSTACLE_REFUSING, /* its check has failed for another reason */
	/* Its copy takes no updates (doc/design/SYNC.md 2, rule 2). */
	OBSTACLE_OUTDATED,
	OBSTACLE_COUNT
};

/* A zone that a key cannot update. */
struct blocked_zone {
	size_t key; /* index into conf->clients */
	const struct zone_health *zone;
	bool has_worker; /* the worker that owns the zone is running */
	target_set enabled; /* of the zone's targets */
	target_set targets[OBSTACLE_COUNT]; /* of the zone, by their obstacle */
};

/* Which updates would work at one moment. */
struct availability {
	size_t nworking, nblocked; /* pairs of a key and one of its zones */
	/* By index into conf->clients: the key cannot update some zone. */
	const bool *is_key_blocked;
};

/*
 * Judges each pair of a key and one of its zones. A target that has not been
 * checked yet is assumed to work. The result is valid until the next call, and
 * while the generation exists.
 *
 * Unless visit is NULL, it is called for each pair that is blocked, in the
 * order of the keys. blocked is valid only during that call.
 */
struct availability availability_assess(struct generation *generation,
    void (*visit)(void *arg, const struct blocked_zone *blocked), void *arg);
/*
 * Reports the working zones of each key that has had a recent error to the
 * worker that reads UDP (worker/frontend/silence.h). Call it after the workers'
 * counters, which come every second. The zones are sent at most twice a second,
 * and are dropped if the pipe is full. now_us is from mono_us().
 */
void availability_report(struct generation *generation, uint64_t now_us);
/* Returns whether some zone is blocked, and no key can update any zone. */
bool availability_is_down(const struct availability *availability);
/* Appends to text why a zone is blocked, as in "ns1 is down, and there is no
 * other name server". Advises "disable" if that would let updates continue. */
void availability_add_cause(struct sbuf *text, const struct conf *conf,
    const struct blocked_zone *blocked);

#endif
