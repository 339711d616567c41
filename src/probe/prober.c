/* SPDX-License-Identifier: ISC */
#include "probe/prober.h"

#include "base/mono.h"
#include "sync/metadata.h"

#define INTERVAL_US 250000

/* Returns a zone that the target should serve, or the root if none is known. */
static const struct name *
choose_zone(const struct prober *p, size_t target)
{
	static const struct name root = {.len = 1};
	const struct zone_set *served = &p->conf->targets[target].zones;
	const struct zone_set *synced = &p->conf->sync_zones;
	size_t i;

	if (p->zones[target].len > 0)
		return &p->zones[target];
	for (i = 0; i < synced->count; i++) {
		if (zone_set_covers(served, &synced->names[i]))
			return &synced->names[i];
	}
	return served->count > 0 ? &served->names[0] : &root;
}

static void
build_permission_check(struct probe *probe, const struct name *zone)
{
	uint8_t buf[DNS_MSG_MAX];
	struct builder b;

	builder_init(&b, buf, OPCODE_UPDATE, zone, TYPE_SOA);
	metadata_add_permission_check(&b, zone);
	(void)metadata_end_request(&b, &probe->req);
	probe->req.data = memcpy(probe->data, buf, probe->req.len);
}

static void
send_step(struct prober *p, struct prober_job *j, uint64_t now_us)
{
	struct target_job job = {.req = &j->probe.req,
	    .job_id = p->first_job_id + (uint32_t)(j - p->jobs),
	    .start_us = now_us};

	j->is_busy = true;
	j->result.is_synced = conf_is_synced(p->conf, &j->result.zone);
	if (j->result.is_synced && j->step == PROBE_UPDATE)
		build_permission_check(&j->probe, &j->result.zone);
	else
		probe_build(&j->probe, j->step, &j->result.zone);
	target_submit(p->targets[j->request.target], &job);
}

bool
prober_start(struct prober *p, const struct probe_request *request,
    uint64_t now_us, struct probe_result *result)
{
	struct prober_job *j = p->jobs + CONF_TARGETS_MAX;

	*result = (struct probe_result){.id = request->id,
	    .target = request->target,
	    .zone = request->zone};
	if (request->zone.len == 0) {
		result->zone = *choose_zone(p, request->target);
		if (name_is_root(&result->zone) && !request->is_poll)
			return true;
	}
	while (j < p->jobs + PROBER_MAX && j->is_busy)
		j++;
	if (j == p->jobs + PROBER_MAX) {
		result->steps[PROBE_QUERY].is_done = true;
		result->steps[PROBE_QUERY].cause = TSTAT_OVERLOADED;
		return true;
	}
	*j = (struct prober_job){.request = *request, .result = *result};
	if (name_is_root(&result->zone))
		j->request.last = PROBE_QUERY;
	else if (request->is_poll &&
		 targets_contain(p->suspect, request->target))
		j->request.last = PROBE_UPDATE;
	send_step(p, j, now_us);
	return false;
}

/* Forgets an adopted zone after NOTAUTH to an update, unless the poll's query
 * blames the key: Knot 3.4 responds alike to an update in both cases. */
static void
forget_unserved_zone(struct prober *p, const struct probe_result *poll)
{
	size_t t = poll->target;

	if (targets_contain(p->unserved, t) &&
	    name_eq(&p->zones[t], &poll->zone) &&
	    !probe_is_tsig_error(&poll->steps[PROBE_QUERY]))
		p->zones[t].len = 0;
}

bool
prober_handle_result(struct prober *p, const struct target_result *r,
    uint64_t now_us, struct probe_result *result)
{
	struct prober_job *j = &p->jobs[r->job_id - p->first_job_id];
	struct probe_step *step = &j->result.steps[j->step];

	probe_store_result(step, &r->outcome,
	    r->received.kind != FORWARD_NO_RESPONSE ? &r->received : NULL,
	    (int64_t)r->received.target_time - (int64_t)wall_s());
	/* A target that responds to other requests is busy, not down. */
	if (j->request.is_poll && j->step == PROBE_QUERY &&
	    step->cause == TSTAT_TIMEOUT && !r->is_unreachable)
		step->cause = TSTAT_OVERLOADED;
	if (j->request.is_poll && j->step == PROBE_QUERY)
		forget_unserved_zone(p, &j->result);
	/* A target's "zones" may name a parent domain of those it serves. */
	if (j->request.is_poll && step->rcode == RCODE_REFUSED &&
	    !j->result.is_synced && p->zones[j->request.target].len == 0 &&
	    !targets_contain(p->suspect, j->request.target))
		j->request.last = PROBE_QUERY;
	/* Detect a wrong key even without a known zone or client traffic. */
	if (j->request.is_poll && probe_is_tsig_error(step))
		j->request.last = PROBE_UPDATE;
	if (j->step < j->request.last && !probe_is_fatal(step)) {
		j->step++;
		send_step(p, j, now_us);
		return false;
	}
	j->is_busy = false;
	if (j->request.is_poll && probe_is_ok(&j->result))
		p->suspect &= ~target_bit(j->request.target);
	*result = j->result;
	return j >= p->jobs + CONF_TARGETS_MAX;
}

void
prober_note_update(struct prober *p, const struct name *zone,
    uint32_t confirmed, uint32_t failed)
{
	size_t t;

	TARGETS_FOREACH (t, (confirmed | failed) & ~p->suspect) {
		if (confirmed != 0) {
			p->zones[t] = *zone;
			p->unserved &= ~target_bit(t);
		}
		if (targets_contain(failed, t) &&
		    name_eq(choose_zone(p, t), zone))
			p->suspect |= target_bit(t);
	}
}

void
prober_note_notauth(struct prober *p, const struct name *zone)
{
	size_t t;

	for (t = 0; t < p->conf->ntargets; t++) {
		if (name_eq(&p->zones[t], zone)) {
			p->unserved |= target_bit(t);
			p->suspect &= ~target_bit(t);
		}
	}
}

uint64_t
prober_run(struct prober *p, uint32_t down, uint32_t lost, uint64_t now_us)
{
	uint64_t due_us = UINT64_MAX;
	size_t t;

	p->lost |= lost;
	TARGETS_FOREACH (t, down | p->lost) {
		struct prober_job *j = &p->jobs[t];

		if (j->is_busy)
			continue;
		if (now_us < p->due_us[t]) {
			due_us = mono_min(due_us, p->due_us[t]);
			continue;
		}
		p->lost &= ~target_bit(t);
		p->due_us[t] = now_us + INTERVAL_US;
		*j = (struct prober_job){.request.target = (uint32_t)t,
		    .result.zone = *choose_zone(p, t)};
		send_step(p, j, now_us);
	}
	return due_us;
}
