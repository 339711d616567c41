/* SPDX-License-Identifier: ISC */
#include "worker/healer.h"

#include <stdlib.h>

#include "dns/dns.h"
#include "worker/bunch_errand.h"
#include "worker/name_errand.h"

struct healer *
healer_new(uint32_t first_slot)
{
	struct healer *h = calloc(1, sizeof(*h));
	size_t i;

	if (h == NULL)
		return NULL;
	/* Not touched before it is used. */
	h->octets = malloc(3 * HEALER_ERRANDS * (DNS_MSG_OCTETS_MAX + 1));
	if (h->octets == NULL) {
		free(h);
		return NULL;
	}
	h->first_slot = first_slot;
	h->allowed = 1;
	h->silent_us = UINT64_MAX;
	for (i = 0; i < HEALER_ERRANDS; i++) {
		uint8_t *octets = h->octets + 3 * i * (DNS_MSG_OCTETS_MAX + 1);

		h->errands[i].msg.octets = octets;
		h->errands[i].answer = octets + DNS_MSG_OCTETS_MAX + 1;
		h->errands[i].content.octets =
		    octets + 2 * (DNS_MSG_OCTETS_MAX + 1);
		h->errands[i].content.cap = DNS_MSG_OCTETS_MAX;
	}
	return h;
}

void
healer_free(struct healer *h)
{
	if (h != NULL)
		free(h->octets);
	free(h);
}

static bool
is_bunch(const struct errand *e)
{
	return e->step == STEP_CHECK_BUNCH || e->step == STEP_WRITE_BUNCH;
}

void
healer_result(struct owner *o, size_t target, const struct result *r)
{
	struct errand *e = &o->healer->errands[r->slot - o->healer->first_slot];

	if (e->step == STEP_PROBE && errand_is_verdict(r))
		errand_zone_answered(o, target, &e->zone);
	owner_heard(o, target, r);
	if (is_bunch(e)) {
		bunch_errand_answered(o, e, r);
	} else if (e->step != STEP_PROBE) {
		name_errand_answered(o, e, r);
	} else {
		reach_probed(&o->reach, target);
		errand_probed(o, e, r);
		errand_close(o->healer, e);
	}
}

/* A target is silent about a name, which goes on without it. */
static void
leave_silent(struct owner *o)
{
	struct healer *h = o->healer;
	unsigned i;

	h->silent_us = UINT64_MAX;
	for (i = 0; i < HEALER_ERRANDS; i++) {
		struct errand *e = &h->errands[i];
		uint64_t silent_us = e->sent_us + REACH_SLOW_US;
		bool is_too_much = is_bunch(e) && e->bunch.count > 1;

		if (!e->is_open || !e->has_name)
			continue;
		/* Who is slow may go on, unless an update came. */
		if (o->now_us >= silent_us &&
		    o->reach.targets[e->target].state == REACH_SLOW &&
		    (is_bunch(e) ||
			o->doubts.entry[e->name].change == e->change))
			silent_us = o->now_us + REACH_SLOW_US;
		if (o->now_us < silent_us) {
			if (silent_us < h->silent_us)
				h->silent_us = silent_us;
			continue;
		}
		/* It answers others: the zone may be frozen there. */
		if (o->reach.targets[e->target].state == REACH_THERE &&
		    !is_too_much)
			errand_zone_refused(o, e->target, &e->zone, true);
		h->allowed = 1;
		if (is_bunch(e))
			bunch_errand_leave(o, e, is_too_much);
		else
			name_errand_leave(
			    o, e, errand_next_try_us(o, e->name, &e->zone));
	}
}

/* The name's turn has come. false: there is no room for it yet. */
static bool
begin(struct owner *o, uint32_t i)
{
	struct doubt_entry *entry = &o->doubts.entry[i];
	bool is_free = !entry->is_claimed && !entry->has_errand;
	struct name name, zone;
	struct bunch b;

	doubt_name(&o->doubts.record[i], &name, &zone);
	if (is_free &&
	    bunch_of(&b, &o->doubts, i, errand_targets(o, i, &zone))) {
		if (!bunch_errand_join(o, &b))
			return false;
		entry->has_errand = true;
		is_free = false;
	}
	if (is_free && !errand_has_room(o->healer))
		return false;
	/* It is scheduled again when it is free, or the errand ends. */
	doubts_schedule(&o->doubts, i, UINT64_MAX);
	if (is_free)
		name_errand_begin(o, i);
	return true;
}

static void
send_probe(struct owner *o, const struct reach_probe *probe)
{
	struct errand *e;

	if (o->healer->open == HEALER_ERRANDS) {
		reach_probed(&o->reach, probe->target);
		return;
	}
	e = errand_open(o->healer);
	e->zone = probe->zone;
	if (heal_write_probe(&e->msg, &e->zone) &&
	    errand_give(o, e, STEP_PROBE, probe->target))
		return;
	reach_probed(&o->reach, probe->target);
	errand_close(o->healer, e);
}

/* A target may be silent for longer than it takes to fill all places: then the
 * oldest message ends that no name waits for, a probe or one that was left. */
static void
make_room(struct owner *o)
{
	struct errand *e = o->healer->errands, *oldest = NULL;

	if (o->healer->open < HEALER_ERRANDS * 3 / 4)
		return;
	for (; e < o->healer->errands + HEALER_ERRANDS; e++) {
		if (e->is_open && !e->has_name &&
		    (oldest == NULL || e->sent_us < oldest->sent_us))
			oldest = e;
	}
	if (oldest == NULL)
		return;
	target_give_up(o->targets[oldest->target],
	    o->healer->first_slot + (uint32_t)(oldest - o->healer->errands));
	o->has_work[oldest->target] = true;
	/* Its result comes soon: the next one may have to end, too. */
	oldest->sent_us = o->now_us;
}

void
healer_tick(struct owner *o)
{
	const struct reach_probe *probe;
	uint32_t i;

	if (o->now_us >= o->healer->silent_us)
		leave_silent(o);
	make_room(o);
	while ((probe = reach_next_probe(
		    &o->reach, o->conf->ntargets, o->now_us)) != NULL)
		send_probe(o, probe);
	while ((i = doubts_next(&o->doubts)) != DOUBT_NONE &&
	       o->doubts.entry[i].due_us <= o->now_us && begin(o, i))
		continue;
	bunch_errand_send(o);
}

uint64_t
healer_due_us(const struct owner *o)
{
	uint64_t due = reach_due_us(&o->reach, o->conf->ntargets);
	uint32_t next = doubts_next(&o->doubts);

	if (o->healer->silent_us < due)
		due = o->healer->silent_us;
	if (errand_has_room(o->healer) && next != DOUBT_NONE &&
	    o->doubts.entry[next].due_us < due)
		due = o->doubts.entry[next].due_us;
	return due;
}
