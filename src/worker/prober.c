/* SPDX-License-Identifier: ISC */
#include "worker/prober.h"

#include "worker/errand.h"

/* The zone that the operator names, or one that the target has to do with: one
 * that it refuses first. */
static const struct name *
choose_zone(const struct owner *o, const struct probe_request *request)
{
	const struct conf_target *t = &o->conf->targets[request->target];
	const struct name *asked =
	    &o->reach.targets[request->target].probe.zone;
	static const struct name root = {.len = 1};
	unsigned i;

	if (request->zone.len > 0)
		return &request->zone;
	for (i = 0; i < o->reach.nrefusals; i++) {
		if (o->reach.refusals[i].target == request->target)
			return &o->reach.refusals[i].zone;
	}
	if (asked->len > root.len)
		return asked;
	if (t->zones.count > 0 && !name_is_root(&t->zones.names[0]))
		return &t->zones.names[0];
	return request->is_poll ? &root : NULL;
}

/* false: the target is too busy. */
static bool
send_step(struct prober *p, struct owner *o, size_t i, const struct name *zone)
{
	struct job job = {.in = &p->all[i].probe.in,
	    .slot = p->first_slot + (uint32_t)i,
	    .start_us = o->now_us};
	struct name copy = *zone;

	probe_build(&p->all[i].probe, (enum probe_kind)p->all[i].step, &copy);
	return owner_give(o, p->all[i].request.target, &copy, &job);
}

bool
prober_start(struct prober *p, struct owner *o,
    const struct probe_request *request, struct probe_result *result)
{
	const struct name *zone;
	size_t i = 0;

	*result =
	    (struct probe_result){.id = request->id, .target = request->target};
	zone = choose_zone(o, request);
	if (zone == NULL)
		return true;
	while (i < PROBER_MAX && p->all[i].is_busy)
		i++;
	if (i < PROBER_MAX) {
		p->all[i].request = *request;
		p->all[i].result = *result;
		p->all[i].result.zone = *zone;
		if (name_is_root(zone))
			p->all[i].request.last = PROBE_QUERY;
		p->all[i].step = PROBE_QUERY;
		p->all[i].is_busy = send_step(p, o, i, zone);
		if (p->all[i].is_busy)
			return false;
	}
	result->steps[PROBE_QUERY].is_done = true;
	result->steps[PROBE_QUERY].cause = TSTAT_FAIL_BUSY;
	return true;
}

bool
prober_outcome(struct prober *p, struct owner *o, size_t target,
    const struct result *r, struct probe_result *result)
{
	size_t i = r->slot - p->first_slot;
	struct probe_step *step = &p->all[i].result.steps[p->all[i].step];
	struct name zone = p->all[i].probe.in.msg.zone;
	struct result heard = *r;
	const struct update *u;

	if (r->heard.kind != ANSWER_NONE)
		errand_zone_answered(o, target, &zone);
	/* A question is answered sooner than an update: its answer says that
	 * the target is there, but not how quick it is with updates. */
	heard.outcome.ms = (uint32_t)(o->reach.targets[target].usual_us / 1000);
	owner_heard(o, target, &heard);
	/* Nor does it end the target's silence about updates in hand. */
	TAILQ_FOREACH (u, &o->asked, link) {
		if ((u->fanout.awaited >> target & 1) != 0)
			reach_asked(&o->reach, target, &u->in->msg.zone,
			    u->fanout.asked_us);
	}
	probe_fill(step, &r->outcome,
	    r->heard.kind != ANSWER_NONE ? &r->heard : NULL,
	    (int64_t)r->heard.target_time - (int64_t)o->now_s);
	if (p->all[i].step++ < p->all[i].request.last &&
	    !probe_is_hopeless(step) && send_step(p, o, i, &zone))
		return false;
	p->all[i].is_busy = false;
	*result = p->all[i].result;
	return true;
}
