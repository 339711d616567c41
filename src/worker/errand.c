/* SPDX-License-Identifier: ISC */
#include "worker/errand.h"

#include "base/compat.h"
#include "base/log.h"
#include "dns/text.h"

#define AGAIN_MAX_US 4000000 /* while a target should take it, */
#define AGAIN_REST_US 60000000 /* and while there is only to look */

bool
errand_has_room(const struct healer *h)
{
	return h->names < h->allowed && h->open < HEALER_ERRANDS;
}

struct errand *
errand_open(struct healer *h)
{
	struct errand *e = h->errands;

	while (e->is_open)
		e++;
	h->open++;
	e->is_open = true;
	e->has_name = false;
	e->is_known = e->is_guessed = false;
	e->differing = e->done = 0;
	e->rounds = 0;
	e->type_at = 0;
	e->ncovered = 0;
	return e;
}

void
errand_close(struct healer *h, struct errand *e)
{
	e->is_open = false;
	h->open--;
}

bool
errand_give(
    struct owner *o, struct errand *e, enum errand_step step, size_t target)
{
	struct job job = {.in = &e->msg.in,
	    .slot = o->healer->first_slot + (uint32_t)(e - o->healer->errands),
	    .start_us = o->now_us,
	    .answer = step == STEP_QUESTION ? e->answer : NULL};

	e->step = step;
	e->target = target;
	e->sent_us = o->now_us;
	e->sent_s = o->now_s;
	if (o->healer->silent_us == UINT64_MAX)
		o->healer->silent_us = o->now_us + REACH_SLOW_US;
	return owner_give(o, target, &e->zone, &job);
}

uint32_t
errand_targets(const struct owner *o, uint32_t name, const struct name *zone)
{
	uint32_t served = o->doubts.entry[name].served & ~o->disabled;

	return reach_there(
	    &o->reach, reach_willing(&o->reach, served, zone), REACH_SLOW);
}

/* Next time after twice as long, not all names at the same moment; and once
 * when the last lost copy is dead. What only targets lack that are away waits
 * for these. */
uint64_t
errand_next_try_us(
    const struct owner *o, uint32_t name, const struct name *zone)
{
	const struct doubt *d = &o->doubts.record[name];
	struct doubt_entry *entry = &o->doubts.entry[name];
	uint32_t up = errand_targets(o, name, zone), late = up & doubt_late(d);
	uint32_t lagging = up & ~doubt_holders(d);
	uint32_t to_look = up & doubts_to_look(&o->doubts, name, o->now_s);
	uint64_t max = AGAIN_REST_US, wait = UINT64_MAX - o->now_us;
	size_t t;

	if ((lagging & ~entry->refused) != 0 || doubt_is(d, DOUBT_TORN))
		max = AGAIN_MAX_US;
	if ((lagging | to_look) != 0 || doubt_is(d, DOUBT_TORN)) {
		wait = (uint64_t)ERRAND_AGAIN_US << entry->tries;
		if (wait < AGAIN_REST_US)
			entry->tries++;
		if (wait > max)
			wait = max;
		wait -= wait * arc4random_uniform(256) / 1024;
	}
	for (t = 0; targets_reach(late, t); t++) {
		uint64_t left_s = 1;

		if (d->until_s[t] > o->now_s)
			left_s = d->until_s[t] + 1 - o->now_s;
		if ((late >> t & 1) != 0 && left_s * 1000000 < wait)
			wait = left_s * 1000000;
	}
	return o->now_us + wait;
}

void
errand_leave_name(struct owner *o, uint32_t name, uint64_t due_us)
{
	o->doubts.entry[name].has_errand = false;
	/* If an update has the name, healing goes on when that is told. */
	if (!o->doubts.entry[name].is_claimed &&
	    !doubts_settle(&o->doubts, name))
		doubts_schedule(&o->doubts, name, due_us);
}

void
errand_written(struct owner *o, uint32_t name, size_t target)
{
	struct doubt *d = &o->doubts.record[name];

	doubt_set(d, doubt_holders(d) | target_bit(target), doubt_flags(d));
	o->doubts.entry[name].refused &= ~target_bit(target);
	target_count(o->targets[target], TSTAT_HEALED);
	if (o->healer->allowed < ERRAND_ALLOWED_MAX)
		o->healer->allowed++;
	o->has_news = true;
}

/* A target that is busy says nothing for a moment, too: if it goes on like
 * that, the parent says so. */
void
errand_zone_refused(
    struct owner *o, size_t target, const struct name *zone, bool is_silent)
{
	char text[NAME_TEXT_MAX];

	if (reach_refused(&o->reach, target, zone, o->now_us))
		log_line(is_silent ? LEVEL_INFO : LEVEL_WARNING,
		    "target %s: takes no updates of zone %s; what it misses "
		    "is kept for it: check key, permissions and zone there",
		    o->conf->targets[target].name, name_text(zone, text));
}

void
errand_zone_answered(struct owner *o, size_t target, const struct name *zone)
{
	const struct name *silent = reach_silent_zone(&o->reach, target, zone);

	if (silent != NULL)
		errand_zone_refused(o, target, silent, true);
}

void
errand_probed(struct owner *o, const struct errand *e, const struct result *r)
{
	char text[NAME_TEXT_MAX];

	if (!errand_is_verdict(r)) {
		if (r->heard.kind != ANSWER_NONE && !name_is_root(&e->zone))
			errand_zone_refused(o, e->target, &e->zone, false);
		return;
	}
	if (!reach_accepted(&o->reach, e->target, &e->zone))
		return;
	log_info("target %s: takes updates of zone %s again",
	    o->conf->targets[e->target].name, name_text(&e->zone, text));
	doubts_schedule_all(&o->doubts, o->now_us);
	o->has_news = true;
}
