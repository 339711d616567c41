/* SPDX-License-Identifier: ISC */
#include "worker/pass/schedule.h"

#include "lib/base/mono.h"
#include "lib/dns/dns.h"
#include "sync/rules/marker.h"

/* Routine passes take 1/LOAD_DIVISOR of the time. */
#define LOAD_DIVISOR 100
/* Filling a target takes this many passes: flag, repair, checkpoint, verify.
 * Further ones back off exponentially. */
#define PROMPT_RETRIES 4
#define RETRY_MIN_US 20000
#define RETRY_MAX_US 8000000 /* or more, to respect LOAD_DIVISOR */
/* After a miss, the backoff is at most this multiple of the last pass. */
#define MISS_BACKOFF_FACTOR 5
#define PASS_INTERVAL_US UINT64_C(3600000000) /* regardless of the load */
#define EDIT_INTERVAL_US 300000000 /* within the load limit */
/* A lost connection is often the start of an outage, which a poll shows. */
#define RECONNECT_US 300000
#define HANDOFF_US 1000000 /* a pass leaves this long for hints */
/* Passes for misses may exceed the load limit by this many pauses, or else by
 * BURST_US of pauses. */
#define BURST_PASSES 2
#define BURST_US 20000000
/* An overdue transfer delays routine passes by this, doubled for each earlier
 * one that was abandoned. So even a slow one completes in the end. */
#define ABANDON_TIMEOUT_US UINT64_C(1000000)
#define ABANDON_DOUBLINGS_MAX 12
/* An overdue transfer delays a zone in the same way once that zone has had this
 * many passes for misses, each within REPEAT_US of the previous pass. */
#define REPEATS_MAX 8
#define REPEAT_US 300000000
#define KEEP_US (SYNC_KEEP_MS * UINT64_C(1000))

static const struct {
	const char *text;
	bool is_urgent;
	bool is_awaited; /* the reasons below it wait for its time */
	bool needs_transfer; /* even if no serial or marker has changed */
} reasons[PASS_REASONS] = {
    [PASS_REQUESTED] = {"start-up, or a request", true, true, true},
    [PASS_RECONNECTED] = {"a target may have restarted", true, true, false},
    [PASS_UNFINISHED] = {"the last pass has work left", true, true, true},
    [PASS_RETRY] = {"the last pass did not succeed", false, true, true},
    [PASS_MISSED] = {"a target may have missed an update", true, false, false},
    [PASS_SERIAL] = {"a serial has changed", false, false, false},
    [PASS_EDITS] = {"the source may have been edited", false, false, true},
    [PASS_PERIODIC] = {"the last comparison is old", false, false, true},
};

bool
schedule_note_serial(struct schedule *schedule, size_t target, uint32_t serial)
{
	uint32_t previous = schedule->serials[target];

	if (serial != previous)
		schedule->has_new_serial = true;
	schedule->serials[target] = serial;
	return !dns_serial_is_lower(serial, previous);
}

/* Returns when a pass is due for one reason, or MONO_NEVER. */
static uint64_t
due_us(const struct schedule *schedule,
    const struct schedule_triggers *triggers, enum schedule_reason reason)
{
	/* Let hints arrive first, instead of repairing the same names. */
	uint64_t wait_us = triggers->has_hints ? HANDOFF_US : 0;

	/* An omitted pass serves no request: an edit may keep the serial. */
	if (reason == PASS_REQUESTED &&
	    triggers->requested_us >= schedule->compared_us)
		return triggers->requested_us + wait_us;
	/* Leave time for a poll, since the server may be stopping. */
	if (reason == PASS_RECONNECTED &&
	    triggers->reconnected_us >= schedule->pass_us)
		return triggers->reconnected_us +
		       mono_max(wait_us, RECONNECT_US);
	if (reason == PASS_UNFINISHED && schedule->is_retry_prompt)
		return schedule->retry_us;
	/* A miss shortens the backoff, so one refusal delays no other name. */
	if (reason == PASS_RETRY && schedule->retries > 0)
		return mono_min(schedule->retry_us,
		    due_us(schedule, triggers, PASS_MISSED));
	/* Limit the load, since a client can cause misses without end. */
	if (reason == PASS_MISSED && triggers->missed_us >= schedule->pass_us)
		return mono_max(schedule->miss_us, schedule->limit_us);
	if (reason == PASS_SERIAL && schedule->has_new_serial)
		return triggers->routine_us;
	/* Look for edits that have not changed the serial. */
	if (reason == PASS_EDITS && schedule->has_edit_source)
		return mono_max(schedule->compared_us + EDIT_INTERVAL_US,
		    triggers->routine_us);
	/* Even an idle zone needs checkpoints, and can lose records unseen. */
	if (reason == PASS_PERIODIC)
		return schedule->compared_us +
		       mono_min(PASS_INTERVAL_US, KEEP_US);
	return MONO_NEVER;
}

static enum schedule_priority
priority(const struct schedule *schedule,
    const struct schedule_triggers *triggers, enum schedule_reason reason)
{
	if (!reasons[reason].is_urgent)
		return schedule->is_slow ? PRIORITY_BACKGROUND
					 : PRIORITY_ROUTINE;
	/* Demote a series of misses, so that it cannot starve a large zone. */
	if (reason == PASS_MISSED && schedule->nrepeats == REPEATS_MAX &&
	    triggers->missed_us < schedule->pass_us + REPEAT_US)
		return PRIORITY_REPEATED;
	/* Let healthy zones go before one that will probably stall again. */
	if (schedule->is_slow)
		return PRIORITY_SLOW;
	/* After an outage, begin with the zones that were updated. */
	if (schedule->is_retry_prompt ||
	    triggers->changed_us > schedule->compared_us)
		return PRIORITY_CHANGED;
	return PRIORITY_UNVERIFIED;
}

struct schedule_next
schedule_next(const struct schedule *schedule,
    const struct schedule_triggers *triggers, uint64_t now_us)
{
	/* Omit no pass after an update, which need not show in the serial. */
	struct schedule_next next = {.due_us = MONO_NEVER,
	    .may_omit = triggers->changed_us < schedule->compared_us};
	bool is_waiting = false;
	enum schedule_reason reason;

	for (reason = 0; reason < PASS_REASONS; reason++) {
		uint64_t at_us = due_us(schedule, triggers, reason);

		/* Serve every reason that is due, or the thread would spin. */
		if (at_us <= now_us && reasons[reason].needs_transfer)
			next.may_omit = false;
		/* Let no later reason cut a deliberate wait short. */
		if (at_us >= next.due_us || is_waiting)
			continue;
		/* Take the earlier time, but keep an urgent reason. */
		if (next.due_us == MONO_NEVER ||
		    !reasons[next.reason].is_urgent)
			next.reason = reason;
		next.due_us = at_us;
		is_waiting = reasons[reason].is_awaited;
	}
	next.priority = priority(schedule, triggers, next.reason);
	return next;
}

const char *
schedule_reason_text(enum schedule_reason reason)
{
	return reasons[reason].text;
}

void
schedule_omit_pass(struct schedule *schedule, uint64_t start_us)
{
	schedule->pass_us = start_us;
	schedule->has_new_serial = false;
}

void
schedule_begin_pass(struct schedule *schedule,
    const struct schedule_triggers *triggers, enum schedule_reason reason,
    uint64_t now_us)
{
	uint64_t burst_us =
	    mono_max(BURST_US, BURST_PASSES * schedule->pause_us);

	if (reason == PASS_REQUESTED || reason == PASS_RECONNECTED) {
		/* Forget the backoff: the server may have been corrected. */
		schedule->retries = 0;
	} else if (triggers->missed_us >= schedule->pass_us) {
		/*
		 * Take a token, so that only a series of misses has to wait.
		 * The bucket is kept as the time at which it has one.
		 */
		schedule->limit_us =
		    mono_max(schedule->limit_us + burst_us, now_us) +
		    schedule->pause_us;
		schedule->limit_us -= mono_min(burst_us, schedule->limit_us);
		/* A quiet period ends the series. */
		if (triggers->missed_us >= schedule->pass_us + REPEAT_US)
			schedule->nrepeats = 0;
		else if (schedule->nrepeats < REPEATS_MAX)
			schedule->nrepeats++;
	}
	schedule->pass_us = schedule->compared_us = now_us;
}

void
schedule_end_pass(struct schedule *schedule,
    const struct schedule_result *result, uint64_t now_us)
{
	bool needs_retry = result->needs_retry || result->was_abandoned;

	schedule->has_new_serial = false;
	schedule->is_slow = result->was_overdue;
	schedule->nabandoned =
	    result->was_abandoned ? schedule->nabandoned + 1 : 0;
	/* Do not back off while a recovery is making progress. */
	if (result->has_progress || !needs_retry)
		schedule->retries = 0;
	if (needs_retry)
		schedule->retries++;
	/* An abandoned transfer is not urgent, or it would never give way. */
	schedule->is_retry_prompt =
	    result->needs_retry && schedule->retries <= PROMPT_RETRIES;

	/* Grow the pause in steps, so that one stall does not inflate it. */
	schedule->pause_us = mono_min(LOAD_DIVISOR * result->transfer_us,
	    2 * schedule->pause_us + SCHEDULE_PAUSE_STEP_US);
	/* Back off from a lasting failure, which needs an operator. */
	if (schedule->retries <= PROMPT_RETRIES)
		schedule->backoff_us = RETRY_MIN_US;
	else
		schedule->backoff_us = mono_min(2 * schedule->backoff_us,
		    RETRY_MAX_US + schedule->pause_us);
	schedule->retry_us =
	    now_us + schedule->pause_us / LOAD_DIVISOR + schedule->backoff_us;
	schedule->miss_us = mono_min(schedule->retry_us,
	    now_us + RETRY_MIN_US +
		MISS_BACKOFF_FACTOR * (now_us - schedule->pass_us));
}

bool
schedule_is_urgent(enum schedule_priority priority)
{
	return priority != PRIORITY_ROUTINE && priority != PRIORITY_BACKGROUND;
}

bool
schedule_must_yield(const struct schedule *schedule, uint64_t overdue_us,
    enum schedule_priority waiting)
{
	uint64_t doublings =
	    mono_min(schedule->nabandoned, ABANDON_DOUBLINGS_MAX);

	/* Give each attempt more time, so that a slow zone is compared too. */
	if (waiting == PRIORITY_REPEATED || waiting == PRIORITY_ROUTINE)
		return overdue_us >= ABANDON_TIMEOUT_US << doublings;
	/* Two slow zones must not keep yielding to each other. */
	return waiting != PRIORITY_BACKGROUND;
}
