/* SPDX-License-Identifier: ISC */
#include "sync/schedule.h"

#include "base/mono.h"
#include "dns/dns.h"
#include "version/marker.h"

/* Routine passes take 1/LOAD_DIVISOR of the time. */
#define LOAD_DIVISOR 100
/* Filling a target takes this many passes: flag, repair, checkpoint, verify.
 * Further ones back off exponentially. */
#define PROMPT_RETRIES 4
#define RETRY_MIN_US 20000
#define RETRY_MAX_US 8000000 /* or more, to respect LOAD_DIVISOR */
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
/* So it delays a zone that has had this many passes for misses, each within
 * REPEAT_US of the previous pass: a client can provoke those. */
#define REPEATS_MAX 8
#define REPEAT_US 300000000
#define KEEP_US (SYNC_KEEP_MS * UINT64_C(1000))

bool
schedule_note_serial(struct schedule *s, size_t target, uint32_t serial)
{
	uint32_t previous = s->serials[target];

	if (serial != previous)
		s->has_new_serial = true;
	s->serials[target] = serial;
	return !dns_serial_is_lower(serial, previous);
}

static bool
is_requested(const struct schedule *s, const struct schedule_triggers *triggers)
{
	return triggers->requested_us >= s->compared_us;
}

static bool
is_reconnected(
    const struct schedule *s, const struct schedule_triggers *triggers)
{
	return triggers->reconnected_us >= s->pass_us;
}

static bool
has_miss(const struct schedule *s, const struct schedule_triggers *triggers)
{
	return triggers->missed_us >= s->pass_us;
}

static bool
has_repeated_miss(
    const struct schedule *s, const struct schedule_triggers *triggers)
{
	return has_miss(s, triggers) &&
	       triggers->missed_us < s->pass_us + REPEAT_US;
}

/* Returns when a comparison is due even if no serial changes. */
static uint64_t
periodic_us(const struct schedule *s, const struct schedule_triggers *triggers)
{
	uint64_t latest_us =
	    s->compared_us + mono_min(PASS_INTERVAL_US, KEEP_US);

	if (!s->has_edit_source)
		return latest_us;
	return mono_min(latest_us,
	    mono_max(s->compared_us + EDIT_INTERVAL_US, triggers->routine_us));
}

static uint64_t
due_us(const struct schedule *s, const struct schedule_triggers *triggers)
{
	uint64_t wait_us = triggers->has_hints ? HANDOFF_US : 0;
	uint64_t at_us = periodic_us(s, triggers);

	if (is_requested(s, triggers))
		return triggers->requested_us + wait_us;
	if (is_reconnected(s, triggers))
		return triggers->reconnected_us +
		       mono_max(wait_us, RECONNECT_US);
	if (s->retries > 0)
		return s->retry_us;
	if (has_miss(s, triggers))
		at_us = mono_min(at_us, mono_max(s->retry_us, s->limit_us));
	if (s->has_new_serial)
		at_us = mono_min(at_us, triggers->routine_us);
	return at_us;
}

static enum schedule_priority
priority(const struct schedule *s, const struct schedule_triggers *triggers)
{
	bool is_urgent = is_requested(s, triggers) ||
			 is_reconnected(s, triggers) || s->is_retry_prompt;
	bool is_missed = s->retries == 0 && has_miss(s, triggers);

	if (!is_urgent && !is_missed)
		return s->is_slow ? PRIORITY_BACKGROUND : PRIORITY_ROUTINE;
	if (!is_urgent && s->nrepeats == REPEATS_MAX &&
	    has_repeated_miss(s, triggers))
		return PRIORITY_REPEATED;
	if (s->is_slow)
		return PRIORITY_SLOW;
	if (s->is_retry_prompt || triggers->changed_us > s->compared_us)
		return PRIORITY_CHANGED;
	return PRIORITY_UNVERIFIED;
}

struct schedule_next
schedule_next(
    const struct schedule *s, const struct schedule_triggers *triggers)
{
	return (struct schedule_next){
	    due_us(s, triggers), priority(s, triggers)};
}

bool
schedule_may_omit(const struct schedule *s,
    const struct schedule_triggers *triggers, uint64_t now_us)
{
	return !is_requested(s, triggers) && s->retries == 0 &&
	       triggers->changed_us < s->compared_us &&
	       now_us < periodic_us(s, triggers);
}

void
schedule_omit_pass(struct schedule *s, uint64_t start_us)
{
	s->pass_us = start_us;
	s->has_new_serial = false;
}

void
schedule_begin_pass(struct schedule *s,
    const struct schedule_triggers *triggers, uint64_t now_us)
{
	uint64_t burst_us = mono_max(BURST_US, BURST_PASSES * s->pause_us);

	if (is_requested(s, triggers) || is_reconnected(s, triggers)) {
		s->retries = 0;
	} else if (has_miss(s, triggers)) {
		/* A token bucket, kept as the time at which it has a token. */
		s->limit_us =
		    mono_max(s->limit_us + burst_us, now_us) + s->pause_us;
		s->limit_us -= mono_min(burst_us, s->limit_us);
		if (!has_repeated_miss(s, triggers))
			s->nrepeats = 0;
		else if (s->nrepeats < REPEATS_MAX)
			s->nrepeats++;
	}
	s->pass_us = s->compared_us = now_us;
}

void
schedule_end_pass(
    struct schedule *s, const struct schedule_result *result, uint64_t now_us)
{
	bool needs_retry = result->needs_retry || result->was_abandoned;

	s->has_new_serial = false;
	s->is_slow = result->was_overdue;
	s->nabandoned = result->was_abandoned ? s->nabandoned + 1 : 0;
	if (result->has_progress || !needs_retry)
		s->retries = 0;
	if (needs_retry)
		s->retries++;
	s->is_retry_prompt =
	    result->needs_retry && s->retries <= PROMPT_RETRIES;

	/* A single transfer that stalled must not cause a long pause. */
	s->pause_us = mono_min(LOAD_DIVISOR * result->transfer_us,
	    2 * s->pause_us + SCHEDULE_PAUSE_STEP_US);
	if (s->retries <= PROMPT_RETRIES)
		s->backoff_us = RETRY_MIN_US;
	else
		s->backoff_us =
		    mono_min(2 * s->backoff_us, RETRY_MAX_US + s->pause_us);
	s->retry_us = now_us + s->pause_us / LOAD_DIVISOR + s->backoff_us;
}

bool
schedule_must_yield(const struct schedule *s, uint64_t overdue_us,
    enum schedule_priority waiting)
{
	if (waiting == PRIORITY_REPEATED || waiting == PRIORITY_ROUTINE)
		return overdue_us >= ABANDON_TIMEOUT_US << mono_min(
					 s->nabandoned, ABANDON_DOUBLINGS_MAX);
	return waiting != PRIORITY_BACKGROUND;
}
