/* SPDX-License-Identifier: ISC */
/*
 * Target health, derived from worker gauges and polls. A poll is a periodic
 * probe (probe/probe.h): an SOA query, plus a no-op update unless the target is
 * known to accept updates. Each tick selects the first state that applies:
 *
 *   DISABLED     disabled by the operator
 *   DOWN         a worker reports it down, or the last poll had no response
 *   UNKNOWN      no poll has completed
 *   REFUSING     the last poll's update failed
 *   OUT_OF_SYNC  a synced zone is not in sync
 *   UP           otherwise
 *
 * Ownership: the parent. Threads: one.
 */
#ifndef STATUS_HEALTH_H
#define STATUS_HEALTH_H

#include <stdbool.h>
#include <stdint.h>

#include "parent/supervisor.h"
#include "stats/history.h"

/* Ordered by severity; see the top of this file. */
enum target_state {
	TARGET_UNKNOWN,
	TARGET_UP,
	TARGET_OUT_OF_SYNC,
	TARGET_REFUSING,
	TARGET_DOWN,
	TARGET_DISABLED
};

/* The state of one target, and the polls from which it is derived. */
struct target_health {
	/* Unix time of the last state change, except between UP and
	 * OUT_OF_SYNC. */
	uint64_t since_s;
	enum target_state state;
	bool is_known; /* state is up to date */
	bool has_result; /* last is valid */
	/* Start of the oldest pass (comparison; sync/pass.h) that verified a
	 * zone; 0: not all in sync; UINT64_MAX: no synced zones. */
	uint64_t synced_us;
	uint64_t outage_s; /* Unix time when the outage began, or 0 */
	uint64_t polled_us; /* send time of the last poll */
	uint64_t last_ok_us; /* send time of the last poll with a response */
	struct probe_result last;
	struct history history; /* maintained by status_page.c */
	uint32_t poll; /* ID of the outstanding poll, or 0 */
	char name[CONF_NAME_MAX];
	char lookup_error[RESOLVER_ERROR_SIZE]; /* of its host name, or "" */
};

/* The health of all targets, indexed as in the current configuration. */
struct health {
	/* Number of the configuration that targets[] follows. */
	unsigned generation;
	uint32_t polls; /* counter from which poll IDs are taken */
	uint32_t changes; /* number of target state changes */
	uint64_t due_us;
	/* "status" waits until this time for the first pass (sync/pass.h). */
	uint64_t first_pass_us;
	struct target_health targets[CONF_TARGETS_MAX];
};

/* Updates states and sends polls. Worker frames trigger a call each second. */
void health_tick(struct health *h, struct supervisor *s);
/* Records a poll result. Returns false if r belongs to an operator's probe. */
bool health_handle_result(struct health *h, const struct probe_result *r);
/* Discards a target's poll results, after a reload, "disable" or "enable". */
void health_reset(struct health *h, size_t target);
/* Schedules a poll of all targets for the next tick. */
void health_poll_now(struct health *h);
/* Returns whether all target states are known and the wait for the first pass
 * is over. Requires s->current. */
bool health_is_known(const struct health *h, const struct supervisor *s);
/* Returns whether the target was found up and in sync after since_us. */
bool health_is_ok(const struct target_health *t, uint64_t since_us);

/* Returns whether a target in this state accepts updates. */
static inline bool
health_is_serving(enum target_state state)
{
	return state == TARGET_UP || state == TARGET_OUT_OF_SYNC;
}

/* Returns the name of a state as a static string. */
const char *health_state_name(enum target_state state);

#define HEALTH_TEXT_MAX 1400

/* Returns why the target is down or refusing, or "". */
const char *health_reason(
    const struct target_health *t, char text[HEALTH_TEXT_MAX]);

#endif
