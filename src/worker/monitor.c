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
monitor_init(struct monitor *m, const struct conf *conf,
    struct target *const *targets, struct sync *sync, uint32_t first_job_id)
{
	m->conf = conf;
	m->targets = targets;
	m->sync = sync;
	m->first_job_id = first_job_id;
	m->states = calloc(conf->ntargets, sizeof(*m->states));
	if (m->states == NULL)
		return false;
	monitor_reset(m, UINT32_MAX);
	return true;
}

void
monitor_free(struct monitor *m)
{
	free(m->states);
}

/* Health */

/* cause is the poll or check that shows the new state, or NULL. */
static void
set_health(struct monitor *m, size_t t, enum probe_state state,
    const struct monitor_job *cause)
{
	struct monitor_target *mt = &m->states[t];

	mt->health =
	    (struct probe_health){.state = state, .result.target = (uint32_t)t};
	if (cause != NULL) {
		mt->health.result = cause->result;
		mt->health.start_us = cause->start_us;
	}
	mt->is_reported = false;
	if (state == PROBE_DOWN)
		m->unreachable |= target_bit(t);
}

void
monitor_request_check(struct monitor *m, uint32_t targets)
{
	size_t t;

	for (t = 0; t < m->conf->ntargets; t++) {
		struct monitor_target *mt = &m->states[t];

		if (!targets_contain(targets, t))
			continue;
		mt->needs_check = true;
		mt->poll_us = mono_min(mt->poll_us,
		    m->jobs[FIRST_POLL + t].start_us + RECOVERY_US);
		mt->check_us = mono_min(mt->check_us,
		    m->jobs[FIRST_CHECK + t].start_us + CHECK_MIN_US);
	}
}

void
monitor_reset(struct monitor *m, uint32_t targets)
{
	size_t t;

	for (t = 0; t < m->conf->ntargets; t++) {
		if (!targets_contain(targets, t))
			continue;
		set_health(m, t, PROBE_CHECKING, NULL);
		m->states[t].unanswered_us = UINT64_MAX;
		m->states[t].unchecked = 0;
	}
	monitor_request_check(m, targets);
}

void
monitor_note_result(
    struct monitor *m, size_t target, const struct target_result *r)
{
	struct monitor_target *mt = &m->states[target];

	if (r->received.kind != FORWARD_NO_RESPONSE) {
		m->unreachable &= ~target_bit(target);
		mt->unanswered_us = UINT64_MAX;
		if (mt->health.state == PROBE_DOWN)
			monitor_reset(m, target_bit(target));
	} else if (r->is_unreachable) {
		m->unreachable |= target_bit(target);
		monitor_request_check(m, target_bit(target));
	}
}

/* The zone to check */

/* Returns a zone that the target should serve, or the root if none is known. */
static const struct name *
choose_zone(const struct monitor *m, size_t target)
{
	static const struct name root = {.len = 1};
	const struct zone_set *served = &m->conf->targets[target].zones;
	const struct zone_set *synced = &m->conf->sync_zones;
	size_t i;

	if (m->states[target].zone.len > 0)
		return &m->states[target].zone;
	for (i = 0; i < synced->count; i++) {
		if (zone_set_covers(served, &synced->names[i]))
			return &synced->names[i];
	}
	return served->count > 0 ? &served->names[0] : &root;
}

/* Returns the first name in the client keys' "zones" that is routed to the
 * target, or NULL. It may be a parent domain or part of a zone. */
static const struct name *
guess_zone(const struct monitor *m, size_t target)
{
	const struct zone_set *served = &m->conf->targets[target].zones;
	size_t key, i;

	for (key = 0; key < m->conf->nclients; key++) {
		const struct zone_set *zones = &m->conf->clients[key].zones;

		for (i = 0; i < zones->count; i++) {
			if (!name_is_root(&zones->names[i]) &&
			    zone_set_covers(served, &zones->names[i]))
				return &zones->names[i];
		}
	}
	return NULL;
}

void
monitor_note_update(struct monitor *m, const struct name *zone,
    uint32_t confirmed, uint32_t failed)
{
	size_t t;

	TARGETS_FOREACH (t, (confirmed | failed) & ~m->suspect) {
		if (confirmed != 0) {
			m->states[t].zone = *zone;
			m->unserved &= ~target_bit(t);
		}
		if (targets_contain(failed, t) &&
		    name_eq(choose_zone(m, t), zone)) {
			m->suspect |= target_bit(t);
			m->states[t].needs_check = true;
		}
	}
}

void
monitor_note_notauth(struct monitor *m, const struct name *zone)
{
	size_t t;

	for (t = 0; t < m->conf->ntargets; t++) {
		if (name_eq(&m->states[t].zone, zone)) {
			m->unserved |= target_bit(t);
			m->suspect &= ~target_bit(t);
			m->states[t].needs_check = true;
		}
	}
}

/* Forgets an adopted zone after NOTAUTH to an update, unless the check's query
 * blames the key: Knot 3.4 responds alike to an update in both cases. */
static void
forget_unserved_zone(struct monitor *m, const struct probe_result *check)
{
	struct name *zone = &m->states[check->target].zone;

	if (targets_contain(m->unserved, check->target) &&
	    name_eq(zone, &check->zone) &&
	    !probe_is_tsig_error(&check->steps[PROBE_QUERY]))
		zone->len = 0;
}

/* Requests */

static void
send_step(struct monitor *m, struct monitor_job *j, enum probe_kind step,
    uint64_t now_us)
{
	size_t t = j->result.target, number = (size_t)(j - m->jobs);
	struct target_job job = {.req = &j->probe.req,
	    .job_id = m->first_job_id + (uint32_t)number,
	    .start_us = now_us};

	j->step = step;
	if (j->result.is_synced && step == PROBE_UPDATE)
		metadata_build_probe(&j->probe, &j->result.zone);
	else
		probe_build(&j->probe, step, &j->result.zone);
	if (number == FIRST_POLL + t)
		job.response = m->states[t].response;
	target_submit(m->targets[t], &job);
}

static void
start_job(struct monitor *m, struct monitor_job *j, size_t t,
    const struct name *zone, uint64_t now_us)
{
	assert(!j->is_busy);
	*j = (struct monitor_job){.is_busy = true,
	    .start_us = now_us,
	    .result = {.target = (uint32_t)t,
		.zone = *zone,
		.is_synced = conf_is_synced(m->conf, zone)}};
	send_step(m, j, PROBE_QUERY, now_us);
}

/* Polls */

static uint64_t
poll_interval_us(const struct monitor *m, size_t t)
{
	uint64_t min_us = (uint64_t)POLL_MIN_US * m->conf->workers;
	size_t nzones = sync_count_zones(m->sync, t);

	if (targets_contain(m->unreachable, t))
		return RECOVERY_US;
	if (nzones == 0)
		return POLL_MAX_US;
	if (ROUND_US / nzones < min_us)
		return mono_min(min_us, POLL_MAX_US);
	return mono_min(ROUND_US / nzones, POLL_MAX_US);
}

/* Starts a poll if one is due. Returns when the next one is. */
static uint64_t
run_poll(struct monitor *m, size_t t, uint64_t now_us)
{
	struct monitor_job *j = &m->jobs[FIRST_POLL + t];
	struct monitor_target *mt = &m->states[t];

	if (j->is_busy)
		return UINT64_MAX;
	if (now_us < mt->poll_us)
		return mt->poll_us;
	mt->polled = sync_next_zone(m->sync, t, &mt->next_zone);
	mt->poll_us = now_us + poll_interval_us(m, t);
	mt->unanswered_us = mono_min(mt->unanswered_us, now_us);
	start_job(m, j, t,
	    mt->polled != NULL ? sync_zone_name(mt->polled) : choose_zone(m, t),
	    now_us);
	return UINT64_MAX;
}

/* Declares a target down after timeout_ms of silence. A poll can take longer,
 * as it may try TCP and then UDP. Returns when that time ends. */
static uint64_t
detect_silence(struct monitor *m, size_t t, uint64_t now_us)
{
	uint64_t timeout_us = m->conf->targets[t].timeout_ms * UINT64_C(1000);
	struct monitor_job *j = &m->jobs[FIRST_POLL + t];
	struct monitor_target *mt = &m->states[t];

	if (target_last_invalid_us(m->targets[t]) > mt->unanswered_us)
		mt->unanswered_us = UINT64_MAX;
	if (mt->unanswered_us == UINT64_MAX || mt->health.state == PROBE_DOWN)
		return UINT64_MAX;
	if (now_us < mt->unanswered_us + timeout_us)
		return mt->unanswered_us + timeout_us;
	if (j->is_busy)
		j->result.steps[PROBE_QUERY] = (struct probe_step){
		    .is_done = true, .cause = TSTAT_TIMEOUT};
	set_health(m, t, PROBE_DOWN, j);
	return UINT64_MAX;
}

static void
end_poll(struct monitor *m, const struct monitor_job *j,
    const struct target_result *r)
{
	const struct probe_step *query = &j->result.steps[PROBE_QUERY];
	size_t t = j->result.target;
	struct monitor_target *mt = &m->states[t];

	if (!query->has_response) {
		if (r->is_unreachable)
			set_health(m, t, PROBE_DOWN, j);
		return;
	}
	if (probe_is_tsig_error(query)) {
		m->rejecting_key |= target_bit(t);
		mt->needs_check = true;
		return;
	}
	m->rejecting_key &= ~target_bit(t);
	if (mt->polled != NULL)
		sync_note_poll(
		    mt->polled, t, mt->response, r->response_len, j->start_us);
}

/* Checks */

/* Starts a check if one is due. Returns when the next one is. */
static uint64_t
run_check(struct monitor *m, size_t t, uint64_t now_us)
{
	struct monitor_job *j = &m->jobs[FIRST_CHECK + t];
	struct monitor_target *mt = &m->states[t];
	const struct name *zone, *guess;

	if (j->is_busy || !mt->needs_check ||
	    targets_contain(m->unreachable, t))
		return UINT64_MAX;
	if (now_us < mt->check_us)
		return mt->check_us;
	mt->needs_check = false;
	mt->check_us = now_us + CHECK_US;
	mt->unchecked = sync_count_zones(m->sync, t);
	zone = choose_zone(m, t);
	guess = name_is_root(zone) ? guess_zone(m, t) : NULL;
	start_job(m, j, t, guess != NULL ? guess : zone, now_us);
	j->is_optional = guess != NULL;
	return UINT64_MAX;
}

/* Returns whether a check goes on to the update, given its query's result. */
static bool
is_update_conclusive(const struct monitor *m, const struct monitor_job *j)
{
	const struct probe_result *check = &j->result;
	const struct probe_step *query = &check->steps[PROBE_QUERY];
	size_t t = check->target;

	/* A wrong key is detected even if no zone is known. */
	if (probe_is_tsig_error(query))
		return true;
	if (name_is_root(&check->zone))
		return false;
	if (j->is_optional)
		return query->has_records;
	/* A target's "zones" may name a parent domain of those it serves. */
	return query->rcode != RCODE_REFUSED || check->is_synced ||
	       m->states[t].zone.len > 0 || targets_contain(m->suspect, t);
}

/* Goes on to the next synced zone. Returns false if none is left. */
static bool
continue_check(struct monitor *m, struct monitor_job *j, uint64_t now_us)
{
	size_t t = j->result.target;
	struct monitor_target *mt = &m->states[t];
	uint64_t start_us = j->start_us;

	while (mt->unchecked > 0) {
		const struct name *zone = sync_zone_name(
		    sync_next_zone(m->sync, t, &mt->next_checked));

		mt->unchecked--;
		if (j->is_optional || !name_eq(zone, &j->result.zone)) {
			start_job(m, j, t, zone, now_us);
			j->is_optional = true;
			j->start_us = start_us;
			return true;
		}
	}
	return false;
}

static void
end_check(struct monitor *m, struct monitor_job *j, uint64_t now_us)
{
	const struct probe_result *check = &j->result;
	size_t t = check->target;
	struct monitor_target *mt = &m->states[t];
	bool has_failed =
	    check->steps[PROBE_UPDATE].is_done && !probe_is_ok(check);

	if (has_failed || !check->steps[PROBE_QUERY].has_response)
		mt->needs_check = true;
	/* Only polls decide whether the target is down, or merely busy. */
	if (!check->steps[PROBE_QUERY].has_response ||
	    mt->health.state == PROBE_DOWN)
		return;
	if (probe_is_ok(check) && !j->is_optional)
		m->suspect &= ~target_bit(t);
	/* Further checks begin with the zone that has failed. */
	if (has_failed && j->is_optional &&
	    check->steps[PROBE_QUERY].has_records) {
		mt->zone = check->zone;
		m->suspect |= target_bit(t);
	}
	if (has_failed)
		set_health(m, t, PROBE_REFUSING, j);
	else if (!continue_check(m, j, now_us))
		set_health(m, t, PROBE_UP, j);
}

uint64_t
monitor_run(struct monitor *m, uint32_t targets, uint64_t now_us)
{
	uint64_t due_us = UINT64_MAX;
	size_t t;

	for (t = 0; t < m->conf->ntargets; t++) {
		if (!targets_contain(targets, t))
			continue;
		due_us = mono_min(due_us, run_poll(m, t, now_us));
		due_us = mono_min(due_us, detect_silence(m, t, now_us));
		due_us = mono_min(due_us, run_check(m, t, now_us));
	}
	return due_us;
}

/* Returns whether a job goes on from its query to the update. */
static bool
has_update_step(struct monitor *m, const struct monitor_job *j)
{
	const struct probe_result *result = &j->result;

	if (j < &m->jobs[FIRST_CHECK] ||
	    probe_is_fatal(&result->steps[PROBE_QUERY]))
		return false;
	forget_unserved_zone(m, result);
	return is_update_conclusive(m, j);
}

void
monitor_handle_result(
    struct monitor *m, const struct target_result *r, uint64_t now_us)
{
	size_t number = r->job_id - m->first_job_id;
	struct monitor_job *j = &m->jobs[number];

	assert(number < MONITOR_JOBS && j->is_busy);
	probe_store_result(&j->result.steps[j->step], &r->outcome,
	    r->received.kind != FORWARD_NO_RESPONSE ? &r->received : NULL,
	    (int64_t)r->received.target_time - (int64_t)wall_s());
	if (j->step == PROBE_QUERY && has_update_step(m, j)) {
		send_step(m, j, PROBE_UPDATE, now_us);
		return;
	}
	j->is_busy = false;
	if (number >= FIRST_CHECK)
		end_check(m, j, now_us);
	else
		end_poll(m, j, r);
}
