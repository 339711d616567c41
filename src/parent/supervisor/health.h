/* SPDX-License-Identifier: ISC */
/*
 * The state of each target. It is shown to operators, and decides when the
 * resolver (resolver.h) looks for another address. It combines the workers'
 * reports (worker/monitor.h) with the states of the synced zones. A target has
 * the first state that applies:
 *
 *   DISABLED     disabled by the operator
 *   DOWN         a worker reports that the target is down
 *   CHECKING     a worker has no result yet
 *   REFUSING     it fails the checks of all of its zones
 *   OUT_OF_SYNC  a synced zone is not in sync
 *   UP           otherwise
 *
 * Ownership: the supervisor. Threads: the parent's only thread.
 */
#ifndef PARENT_SUPERVISOR_HEALTH_H
#define PARENT_SUPERVISOR_HEALTH_H

#include <stdbool.h>
#include <stdint.h>

#include "parent/metrics/history.h"
#include "parent/supervisor/generation.h"

/* A target's state, ordered by severity; see the top of this file. */
enum target_state {
	TARGET_CHECKING,
	TARGET_UP,
	TARGET_OUT_OF_SYNC,
	TARGET_REFUSING,
	TARGET_DOWN,
	TARGET_DISABLED
};

/* The state of one target. */
struct target_health {
	enum target_state state;
	/* The last state other than CHECKING, and the Unix time at which it
	 * began; UP and OUT_OF_SYNC count as one. */
	enum target_state known;
	uint64_t since_s;
	uint64_t outage_s; /* Unix time when the outage began, or 0 */
	bool has_failed_write; /* in the last check of some zone */
	bool is_misspelt; /* refusal is about a misspelt entry of "zones" */
	bool is_refusal_logged;
	bool is_in_sync; /* in all of its synced zones */
	/* If is_in_sync: the start of the oldest of the zones' last passes
	 * (worker/pass/pass.h), or MONO_NEVER if there is no synced zone. */
	uint64_t synced_us;
	struct probe_health report; /* see generation_find_reporter() */
	size_t nrefused, naccepted; /* zones, by their last check */
	struct probe_result refusal; /* the check of the first refused zone */
	/* The status page adds the samples. They are kept here so that they
	 * follow the target across a reload. */
	struct history history;
	char name[CONF_NAME_MAX];
	char lookup_error[RESOLVER_ERROR_SIZE]; /* of its host name, or "" */
};

/* The health of all targets, indexed as in the current configuration. */
struct health {
	/* Number of the configuration that targets[] follows. */
	unsigned generation;
	uint32_t changes; /* number of target state changes */
	uint64_t read_us; /* when the states of the zones were last read */
	struct target_health targets[CONF_TARGETS_MAX];
};

/*
 * Updates the states from the reports of the current generation, and logs the
 * start and the end of each outage. Passes the states on to the generation's
 * resolver and workers. Unless must_read_zones, the states of the synced zones
 * are read at most once per second, because each report from a worker leads to
 * a call.
 */
void health_tick(struct health *health, struct generation *generation,
    bool must_read_zones);
/*
 * Returns whether the target is up, is in sync, and accepts updates of all
 * zones, according to checks and passes that began at or after since_us
 * (mono_us).
 */
bool health_is_ok(const struct target_health *target, uint64_t since_us);

/* Returns whether a target in this state accepts updates. */
static inline bool
health_is_serving(enum target_state state)
{
	return state == TARGET_UP || state == TARGET_OUT_OF_SYNC;
}

/* Stores a target's state in the gauges that the parent owns. */
void health_set_gauges(const struct target_health *target,
    uint64_t gauge[TGAUGE_COUNT]);

/* Returns the name of a state as a static string. */
const char *health_state_name(enum target_state state);

/* Returns whether the first comparison of a zone on a target is imminent. */
bool health_awaits_first_pass(const struct health *health,
    const struct metrics_zone *synced);
/* Returns whether a target is refusing because of its TSIG key. */
bool health_rejects_key(const struct target_health *target);

/* Size of a buffer for health_reason(), including the NUL. */
#define HEALTH_TEXT_MAX 1400

/* Returns why the target is down or refuses updates of some zone, or else "".
 * The result may point into text or into target. */
const char *health_reason(const struct target_health *target,
    char text[HEALTH_TEXT_MAX]);

#endif
