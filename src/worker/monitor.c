/* SPDX-License-Identifier: ISC */
#include "worker/monitor.h"

#include <assert.h>
#include <stdlib.h>

#include "lib/base/mono.h"
#include "sync/rules/metadata.h"

/* A target's synced zones are polled once per ROUND_US, within these bounds on
 * the interval. All workers together keep to the lower one. */
#define ROUND_US 5000000
#define POLL_MIN_US 125000
#define POLL_MAX_US 2000000
#define RECOVERY_US 250000 /* between polls of an unreachable target */
#define CHECK_US 1000000 /* between checks that fail */
#define CHECK_MIN_US 250000 /* between checks on request */

enum { FIRST_POLL = 0, FIRST_CHECK = CONF_TARGETS_MAX };

bool
monitor_init(struct monitor *monitor, const struct conf *conf,
    struct target *const *targets, struct sync *sync)
{
	monitor->conf = conf;
	monitor->targets = targets;
	monitor->sync = sync;
	monitor->states = calloc(conf->ntargets, sizeof(*monitor->states));
	if (monitor->states == NULL)
		return false;
	monitor_reset(monitor, UINT32_MAX);
	return true;
}

void
monitor_free(struct monitor *monitor)
{
	free(monitor->states);
}

/* Health */

/* cause is the poll or check that shows the new state, or NULL. */
static void
set_health(struct monitor *monitor, size_t t, enum probe_state state,
    const struct monitor_job *cause)
{
	struct monitor_target *monitored = &monitor->states[t];

	monitored->health =
	    (struct probe_health){.state = state, .result.target = (uint32_t)t};
	if (cause != NULL) {
		monitored->health.result = cause->result;
		monitored->health.start_us = cause->start_us;
	}
	monitored->is_reported = false;
	if (state == PROBE_DOWN)
		monitor->unreachable |= target_bit(t);
}

void
monitor_request_check(struct monitor *monitor, uint32_t targets)
{
	size_t t;

	for (t = 0; t < monitor->conf->ntargets; t++) {
		struct monitor_target *monitored = &monitor->states[t];

		if (!targets_contain(targets, t))
			continue;
		monitored->needs_check = true;
		monitored->poll_us = mono_min(monitored->poll_us,
		    monitor->jobs[FIRST_POLL + t].start_us + RECOVERY_US);
		monitored->check_us = mono_min(monitored->check_us,
		    monitor->jobs[FIRST_CHECK + t].start_us + CHECK_MIN_US);
	}
}

void
monitor_reset(struct monitor *monitor, uint32_t targets)
{
	size_t t;

	for (t = 0; t < monitor->conf->ntargets; t++) {
		if (!targets_contain(targets, t))
			continue;
		set_health(monitor, t, PROBE_CHECKING, NULL);
		monitor->states[t].unanswered_us = UINT64_MAX;
		monitor->states[t].unchecked = 0;
	}
	monitor_request_check(monitor, targets);
}

void
monitor_note_result(
    struct monitor *monitor, size_t target, const struct target_result *result)
{
	struct monitor_target *monitored = &monitor->states[target];

	if (result->received.kind != FORWARD_NO_RESPONSE) {
		monitor->unreachable &= ~target_bit(target);
		monitored->unanswered_us = UINT64_MAX;
		if (monitored->health.state == PROBE_DOWN)
			monitor_reset(monitor, target_bit(target));
	} else if (result->is_unreachable) {
		monitor->unreachable |= target_bit(target);
		monitor_request_check(monitor, target_bit(target));
	}
}

/* The zone to check */

/* Returns a zone that the target should serve, or the root if none is known. */
static const struct name *
choose_zone(const struct monitor *monitor, size_t target)
{
	static const struct name root = {.len = 1};
	const struct zone_set *served = &monitor->conf->targets[target].zones;
	const struct zone_set *synced = &monitor->conf->sync_zones;
	size_t i;

	if (monitor->states[target].zone.len > 0)
		return &monitor->states[target].zone;
	for (i = 0; i < synced->count; i++) {
		if (zone_set_covers(served, &synced->names[i]))
			return &synced->names[i];
	}
	return served->count > 0 ? &served->names[0] : &root;
}

/* Returns the first name in the client keys' "zones" that is routed to the
 * target, or NULL. It may be a parent domain or part of a zone. */
static const struct name *
guess_zone(const struct monitor *monitor, size_t target)
{
	const struct zone_set *served = &monitor->conf->targets[target].zones;
	size_t key, i;

	for (key = 0; key < monitor->conf->nclients; key++) {
		const struct zone_set *zones =
		    &monitor->conf->clients[key].zones;

		for (i = 0; i < zones->count; i++) {
			if (!name_is_root(&zones->names[i]) &&
			    zone_set_covers(served, &zones->names[i]))
				return &zones->names[i];
		}
	}
	return NULL;
}

void
monitor_note_update(struct monitor *monitor, const struct name *zone,
    uint32_t confirmed, uint32_t failed)
{
	size_t t;

	TARGETS_FOREACH (t, (confirmed | failed) & ~monitor->suspect) {
		if (confirmed != 0) {
			monitor->states[t].zone = *zone;
			monitor->unserved &= ~target_bit(t);
		}
		if (targets_contain(failed, t) &&
		    name_eq(choose_zone(monitor, t), zone)) {
			monitor->suspect |= target_bit(t);
			monitor->states[t].needs_check = true;
		}
	}
}

void
monitor_note_notauth(struct monitor *monitor, const struct name *zone)
{
	size_t t;

	for (t = 0; t < monitor->conf->ntargets; t++) {
		if (name_eq(&monitor->states[t].zone, zone)) {
			monitor->unserved |= target_bit(t);
			monitor->suspect &= ~target_bit(t);
			monitor->states[t].needs_check = true;
		}
	}
}

/* Forgets an adopted zone after NOTAUTH to an update, unless the check's query
 * blames the key: Knot 3.4 responds alike to an update in both cases. */
static void
forget_unserved_zone(struct monitor *monitor, const struct probe_result *check)
{
	struct name *zone = &monitor->states[check->target].zone;

	if (targets_contain(monitor->unserved, check->target) &&
	    name_eq(zone, &check->zone) &&
	    !probe_is_tsig_error(&check->steps[PROBE_QUERY]))
		zone->len = 0;
}

/* Requests */

static void
send_step(struct monitor *monitor, struct monitor_job *job,
    enum probe_kind step, uint64_t now_us)
{
	size_t t = job->result.target, number = (size_t)(job - monitor->jobs);
	struct target_job target_job = {.req = &job->probe.req,
	    .job_id = {JOB_PROBE, (uint32_t)number},
	    .start_us = now_us};

	job->step = step;
	if (job->result.is_synced && step == PROBE_UPDATE)
		metadata_build_probe(&job->probe, &job->result.zone);
	else
		probe_build(&job->probe, step, &job->result.zone);
	if (number == FIRST_POLL + t)
		target_job.response = monitor->states[t].response;
	target_submit(monitor->targets[t], &target_job);
}

static void
start_job(struct monitor *monitor, struct monitor_job *job, size_t t,
    const struct name *zone, uint64_t now_us)
{
	assert(!job->is_busy);
	*job = (struct monitor_job){.is_busy = true,
	    .start_us = now_us,
	    .result = {.target = (uint32_t)t,
		.zone = *zone,
		.is_synced = conf_is_synced(monitor->conf, zone)}};
	send_step(monitor, job, PROBE_QUERY, now_us);
}

/* Polls */

static uint64_t
poll_interval_us(const struct monitor *monitor, size_t t)
{
	uint64_t min_us = (uint64_t)POLL_MIN_US * monitor->conf->workers;
	size_t nzones = sync_count_zones(monitor->sync, t);

	if (targets_contain(monitor->unreachable, t))
		return RECOVERY_US;
	if (nzones == 0)
		return POLL_MAX_US;
	if (ROUND_US / nzones < min_us)
		return mono_min(min_us, POLL_MAX_US);
	return mono_min(ROUND_US / nzones, POLL_MAX_US);
}

/* Starts a poll if one is due. Returns when the next one is. */
static uint64_t
run_poll(struct monitor *monitor, size_t t, uint64_t now_us)
{
	struct monitor_job *job = &monitor->jobs[FIRST_POLL + t];
	struct monitor_target *monitored = &monitor->states[t];

	if (job->is_busy)
		return UINT64_MAX;
	if (now_us < monitored->poll_us)
		return monitored->poll_us;
	monitored->polled =
	    sync_next_zone(monitor->sync, t, &monitored->next_zone);
	monitored->poll_us = now_us + poll_interval_us(monitor, t);
	monitored->unanswered_us = mono_min(monitored->unanswered_us, now_us);
	start_job(monitor, job, t,
	    monitored->polled != NULL ? sync_zone_name(monitored->polled)
				      : choose_zone(monitor, t),
	    now_us);
	return UINT64_MAX;
}

/* Declares a target down after timeout_ms of silence. A poll can take longer,
 * as it may try TCP and then UDP. Returns when that time ends. */
static uint64_t
detect_silence(struct monitor *monitor, size_t t, uint64_t now_us)
{
	uint64_t timeout_us =
	    monitor->conf->targets[t].timeout_ms * UINT64_C(1000);
	struct monitor_job *job = &monitor->jobs[FIRST_POLL + t];
	struct monitor_target *monitored = &monitor->states[t];

	if (target_last_invalid_us(monitor->targets[t]) >
	    monitored->unanswered_us)
		monitored->unanswered_us = UINT64_MAX;
	if (monitored->unanswered_us == UINT64_MAX ||
	    monitored->health.state == PROBE_DOWN)
		return UINT64_MAX;
	if (now_us < monitored->unanswered_us + timeout_us)
		return monitored->unanswered_us + timeout_us;
	if (job->is_busy)
		job->result.steps[PROBE_QUERY] = (struct probe_step){
		    .is_done = true, .cause = TSTAT_TIMEOUT};
	set_health(monitor, t, PROBE_DOWN, job);
	return UINT64_MAX;
}

static void
end_poll(struct monitor *monitor, const struct monitor_job *job,
    const struct target_result *result)
{
	const struct probe_step *query = &job->result.steps[PROBE_QUERY];
	size_t t = job->result.target;
	struct monitor_target *monitored = &monitor->states[t];

	if (!query->has_response) {
		if (result->is_unreachable)
			set_health(monitor, t, PROBE_DOWN, job);
		return;
	}
	if (probe_is_tsig_error(query)) {
		monitor->rejecting_key |= target_bit(t);
		monitored->needs_check = true;
		return;
	}
	monitor->rejecting_key &= ~target_bit(t);
	if (monitored->polled != NULL)
		sync_note_poll(monitored->polled, t, monitored->response,
		    result->response_len, job->start_us);
}

/* Checks */

/* Starts a check if one is due. Returns when the next one is. */
static uint64_t
run_check(struct monitor *monitor, size_t t, uint64_t now_us)
{
	struct monitor_job *job = &monitor->jobs[FIRST_CHECK + t];
	struct monitor_target *monitored = &monitor->states[t];
	const struct name *zone, *guess;

	if (job->is_busy || !monitored->needs_check ||
	    targets_contain(monitor->unreachable, t))
		return UINT64_MAX;
	if (now_us < monitored->check_us)
		return monitored->check_us;
	monitored->needs_check = false;
	monitored->check_us = now_us + CHECK_US;
	monitored->unchecked = sync_count_zones(monitor->sync, t);
	zone = choose_zone(monitor, t);
	guess = name_is_root(zone) ? guess_zone(monitor, t) : NULL;
	start_job(monitor, job, t, guess != NULL ? guess : zone, now_us);
	job->is_optional = guess != NULL;
	return UINT64_MAX;
}

/* Returns whether a check goes on to the update, given its query's result. */
static bool
is_update_conclusive(
    const struct monitor *monitor, const struct monitor_job *job)
{
	const struct probe_result *check = &job->result;
	const struct probe_step *query = &check->steps[PROBE_QUERY];
	size_t t = check->target;

	/* A wrong key is detected even if no zone is known. */
	if (probe_is_tsig_error(query))
		return true;
	if (name_is_root(&check->zone))
		return false;
	if (job->is_optional)
		return query->has_records;
	/* A target's "zones" may name a parent domain of those it serves. */
	return query->rcode != RCODE_REFUSED || check->is_synced ||
	       monitor->states[t].zone.len > 0 ||
	       targets_contain(monitor->suspect, t);
}

/* Goes on to the next synced zone. Returns false if none is left. */
static bool
continue_check(
    struct monitor *monitor, struct monitor_job *job, uint64_t now_us)
{
	size_t t = job->result.target;
	struct monitor_target *monitored = &monitor->states[t];
	uint64_t start_us = job->start_us;

	while (monitored->unchecked > 0) {
		const struct name *zone = sync_zone_name(
		    sync_next_zone(monitor->sync, t, &monitored->next_checked));

		monitored->unchecked--;
		if (job->is_optional || !name_eq(zone, &job->result.zone)) {
			start_job(monitor, job, t, zone, now_us);
			job->is_optional = true;
			job->start_us = start_us;
			return true;
		}
	}
	return false;
}

static void
end_check(struct monitor *monitor, struct monitor_job *job, uint64_t now_us)
{
	const struct probe_result *check = &job->result;
	size_t t = check->target;
	struct monitor_target *monitored = &monitor->states[t];
	bool has_failed =
	    check->steps[PROBE_UPDATE].is_done && !probe_is_ok(check);

	if (has_failed || !check->steps[PROBE_QUERY].has_response)
		monitored->needs_check = true;
	/* Only polls decide whether the target is down, or merely busy. */
	if (!check->steps[PROBE_QUERY].has_response ||
	    monitored->health.state == PROBE_DOWN)
		return;
	if (probe_is_ok(check) && !job->is_optional)
		monitor->suspect &= ~target_bit(t);
	/* Further checks begin with the zone that has failed. */
	if (has_failed && job->is_optional &&
	    check->steps[PROBE_QUERY].has_records) {
		monitored->zone = check->zone;
		monitor->suspect |= target_bit(t);
	}
	if (has_failed)
		set_health(monitor, t, PROBE_REFUSING, job);
	else if (!continue_check(monitor, job, now_us))
		set_health(monitor, t, PROBE_UP, job);
}

uint64_t
monitor_run(struct monitor *monitor, uint32_t targets, uint64_t now_us)
{
	uint64_t due_us = UINT64_MAX;
	size_t t;

	for (t = 0; t < monitor->conf->ntargets; t++) {
		if (!targets_contain(targets, t))
			continue;
		due_us = mono_min(due_us, run_poll(monitor, t, now_us));
		due_us = mono_min(due_us, detect_silence(monitor, t, now_us));
		due_us = mono_min(due_us, run_check(monitor, t, now_us));
	}
	return due_us;
}

/* Returns whether a job goes on from its query to the update. */
static bool
has_update_step(struct monitor *monitor, const struct monitor_job *job)
{
	const struct probe_result *result = &job->result;

	if (job < &monitor->jobs[FIRST_CHECK] ||
	    probe_is_fatal(&result->steps[PROBE_QUERY]))
		return false;
	forget_unserved_zone(monitor, result);
	return is_update_conclusive(monitor, job);
}

void
monitor_handle_result(struct monitor *monitor,
    const struct target_result *result, uint64_t now_us)
{
	size_t number = result->job_id.number;
	struct monitor_job *job = &monitor->jobs[number];

	assert(number < MONITOR_JOBS && job->is_busy);
	probe_store_result(&job->result.steps[job->step], &result->outcome,
	    result->received.kind != FORWARD_NO_RESPONSE ? &result->received
							 : NULL,
	    (int64_t)result->received.target_time - (int64_t)wall_s());
	if (job->step == PROBE_QUERY && has_update_step(monitor, job)) {
		send_step(monitor, job, PROBE_UPDATE, now_us);
		return;
	}
	job->is_busy = false;
	if (number >= FIRST_CHECK)
		end_check(monitor, job, now_us);
	else
		end_poll(monitor, job, result);
}
