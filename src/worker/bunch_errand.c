/* SPDX-License-Identifier: ISC */
#include "worker/bunch_errand.h"

/* Takes the room of so many names: there are two bunches at a time, so that
 * clients do not wait behind more. */
#define BUNCH_ROOM (HEALER_ERRANDS / 4)

void
bunch_errand_leave(struct owner *o, struct errand *e, bool is_too_much)
{
	const struct bunch *b = &e->bunch;
	size_t k;

	e->has_name = false;
	o->healer->names -= BUNCH_ROOM;
	/* A large bunch fails sooner: one name that changes is enough. */
	if (b->count > 0)
		o->healer->sizes[b->lagging].more_records = 0;
	for (k = 0; k < b->count; k++)
		errand_leave_name(o, b->names[k],
		    is_too_much ? o->now_us + ERRAND_AGAIN_US
				: errand_next_try_us(o, b->names[k], &b->zone));
}

static void
end(struct owner *o, struct errand *e)
{
	if (e->has_name)
		bunch_errand_leave(o, e, false);
	errand_close(o->healer, e);
}

static void
give(struct owner *o, struct errand *e, enum errand_step step, size_t target)
{
	const struct bunch *b = &e->bunch;
	size_t k;

	if (!heal_write_many(&e->msg, o->doubts.record, b->names, b->count,
		step == STEP_CHECK_BUNCH)) {
		end(o, e);
		return;
	}
	for (k = 0; k < b->count && step == STEP_WRITE_BUNCH; k++)
		doubts_sent(
		    &o->doubts, b->names[k], target_bit(target), o->now_s);
	if (errand_give(o, e, step, target))
		return;
	for (k = 0; k < b->count && step == STEP_WRITE_BUNCH; k++)
		doubts_answered(&o->doubts, b->names[k], target, 0);
	end(o, e);
}

void
bunch_errand_answered(struct owner *o, struct errand *e, const struct result *r)
{
	struct bunch *b = &e->bunch;
	bool is_so = r->outcome.class == OUTCOME_APPLIED;
	size_t k;

	for (k = 0; k < b->count && e->step == STEP_CHECK_BUNCH; k++) {
		is_so = is_so && bunch_is_unchanged(b, &o->doubts, k);
		o->doubts.entry[b->names[k]].is_seen |= is_so;
	}
	for (k = 0; k < b->count && e->step == STEP_WRITE_BUNCH; k++) {
		owner_settle_copy(o, b->names[k], e->target, &r->outcome);
		if (!e->has_name)
			doubts_schedule(&o->doubts, b->names[k], o->now_us);
	}
	if (!is_so && r->outcome.class != OUTCOME_PREREQUISITE)
		o->healer->allowed = 1;
	if (!e->has_name || !is_so) {
		end(o, e);
		return;
	}
	if (b->took_us < o->now_us - e->sent_us)
		b->took_us = o->now_us - e->sent_us;
	if (e->step == STEP_CHECK_BUNCH) {
		give(o, e, STEP_WRITE_BUNCH, b->lagging);
		return;
	}
	for (k = 0; k < b->count; k++) {
		if (bunch_is_unchanged(b, &o->doubts, k))
			errand_written(o, b->names[k], e->target);
		errand_leave_name(o, b->names[k], o->now_us);
	}
	bunch_written(&o->healer->sizes[b->lagging], b, o->now_us);
	b->count = 0;
	end(o, e);
}

bool
bunch_errand_join(struct owner *o, const struct bunch *b)
{
	struct healer *h = o->healer;
	size_t names =
	    h->allowed < ERRAND_ALLOWED_MAX ? h->allowed : BUNCH_NAMES;
	unsigned records = bunch_records_max(&h->sizes[b->lagging], o->now_us);
	struct errand *e;

	for (e = h->errands; e < h->errands + HEALER_ERRANDS; e++) {
		if (e->is_open && e->step == STEP_GATHER &&
		    bunch_join(&e->bunch, b, names, records))
			return true;
	}
	if (!errand_has_room(h))
		return false;
	e = errand_open(h);
	e->has_name = true;
	h->names += BUNCH_ROOM;
	e->step = STEP_GATHER;
	e->zone = b->zone;
	e->bunch = *b;
	return true;
}

void
bunch_errand_send(struct owner *o)
{
	struct errand *e = o->healer->errands;

	if (o->healer->open == 0)
		return;
	for (; e < o->healer->errands + HEALER_ERRANDS; e++) {
		if (e->is_open && e->step == STEP_GATHER)
			give(o, e, STEP_CHECK_BUNCH, e->bunch.source);
	}
}
