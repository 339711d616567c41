/* SPDX-License-Identifier: ISC */
/*
 * The state of each target, as an operator sees it. Workers tell what goes
 * wrong with updates; so that it is known of an idle target, too, each is
 * polled every few seconds: one question, and while it takes no updates, an
 * update that changes nothing.
 * Owner: the parent. Threads: one.
 */
#ifndef STATUS_HEALTH_H
#define STATUS_HEALTH_H

#include <stdbool.h>
#include <stdint.h>

#include "parent/supervisor.h"
#include "stats/history.h"

#define HEALTH_RECENT_POLLS 8

enum target_state {
	TARGET_UNKNOWN, /* not heard of yet: for a second at the most */
	TARGET_UP, /* and its synced zones, if any, are in sync */
	TARGET_OUT_OF_SYNC, /* up, but some synced zone is not in sync */
	TARGET_REFUSING, /* updates of some zone */
	TARGET_DOWN,
	TARGET_DISABLED
};

struct target_health {
	uint64_t since_s; /* it has this state: Unix time */
	enum target_state state;
	bool is_known; /* the state is that of this moment */
	uint8_t responses; /* bit 0 is the newest, 1: it came */
	uint8_t nresponses; /* so many bits count */
	uint64_t synced_us; /* start of the oldest of the passes that found its
			       zones in sync; 0: one is not in sync */
	uint64_t outage_s; /* since when it has accepted no updates, or 0 */
	uint64_t polled_us; /* when the last poll was sent, */
	uint64_t last_ok_us; /* and the last one that was answered */
	struct probe_result last;
	struct history history; /* status_page.c's */
	uint32_t poll; /* whose result is awaited; 0: none */
	char name[CONF_NAME_MAX];
};

struct health {
	unsigned generation; /* whose targets these are */
	uint32_t polls;
	uint32_t changes; /* of any target's state */
	uint64_t due_us;
	uint64_t first_pass_us; /* until then "status" waits for it */
	struct target_health targets[CONF_TARGETS_MAX];
};

/* Polls and looks, once a second. Workers report as often, which wakes us. */
void health_tick(struct health *h, struct supervisor *s);
/* False: that was no poll, but an operator's probe. */
bool health_handle_result(struct health *h, const struct probe_result *r);
/* What was known of the target counts no more: it has been disabled. */
void health_reset(struct health *h, size_t target);
/* Asks all targets at the next tick. */
void health_poll_now(struct health *h);
/* Is the state of every target known? */
bool health_is_known(const struct health *h, const struct supervisor *s);
/* Returns whether the target was found up and in sync after since_us. */
bool health_is_ok(const struct target_health *t, uint64_t since_us);

/* Returns whether a target in this state accepts updates. */
static inline bool
health_is_serving(enum target_state state)
{
	return state == TARGET_UP || state == TARGET_OUT_OF_SYNC;
}

const char *health_state_name(enum target_state state);

#define HEALTH_TEXT_MAX 1400

/* Returns why the target is down or refusing, or "". */
const char *health_reason(
    const struct target_health *t, char text[HEALTH_TEXT_MAX]);

#endif
