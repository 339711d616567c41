/* SPDX-License-Identifier: ISC */
#include "mux/reach.h"

uint32_t
reach_there(const struct reach *r, uint32_t targets, enum reach_state worst)
{
	size_t i;

	for (i = 0; targets_reach(targets, i); i++) {
		if (r->targets[i].state > worst)
			targets &= ~target_bit(i);
	}
	return targets;
}

uint32_t
reach_willing(const struct reach *r, uint32_t targets, const struct name *zone)
{
	unsigned i;

	for (i = 0; i < r->nrefusals; i++) {
		if (name_eq(&r->refusals[i].zone, zone))
			targets &= ~target_bit(r->refusals[i].target);
	}
	return targets;
}

static unsigned
find_refusal(const struct reach *r, size_t target, const struct name *zone)
{
	unsigned i = 0;

	while (i < r->nrefusals && (r->refusals[i].target != target ||
				       !name_eq(&r->refusals[i].zone, zone)))
		i++;
	return i;
}

void
reach_asked(
    struct reach *r, size_t target, const struct name *zone, uint64_t now_us)
{
	struct reach_target *t = &r->targets[target];

	/* Of a zone that it refuses it may well say nothing at all. */
	if (find_refusal(r, target, zone) < r->nrefusals)
		return;
	/* The root is asked for where no zone of the target is known. */
	t->probe.target = target;
	if (t->silent_us == 0 || name_is_root(&t->probe.zone))
		t->probe.zone = *zone;
	if (t->silent_us == 0)
		t->silent_us = now_us;
}

void
reach_missed(struct reach *r, size_t target, const struct name *zone)
{
	struct reach_target *t = &r->targets[target];

	if (t->has_other_zone || name_eq(&t->probe.zone, zone))
		return;
	t->probe.zone = *zone;
	t->has_other_zone = true;
}

bool
reach_heard(struct reach *r, size_t target, uint64_t took_us)
{
	struct reach_target *t = &r->targets[target];
	bool was_away = t->state == REACH_AWAY;

	t->silent_us = 0;
	/* A single late answer does not make a target slow. */
	if (took_us > 2 * REACH_SLOW_US)
		took_us = 2 * REACH_SLOW_US;
	t->usual_us = (3 * t->usual_us + took_us) / 4;
	if (t->usual_us < REACH_SLOW_US / 2)
		t->state = REACH_THERE;
	else if (was_away || t->usual_us >= REACH_SLOW_US)
		t->state = REACH_SLOW;
	return was_away;
}

bool
reach_is_slow(const struct reach *r, size_t target, uint64_t now_us)
{
	const struct reach_target *t = &r->targets[target];

	return t->state == REACH_THERE && t->silent_us != 0 &&
	       now_us >= t->silent_us + REACH_SLOW_US;
}

bool
reach_lost(struct reach *r, size_t target, uint64_t now_us)
{
	struct reach_target *t = &r->targets[target];

	if (t->state == REACH_AWAY)
		return false;
	if (reach_is_slow(r, target, now_us))
		t->silent_zone = t->probe.zone;
	else
		t->silent_zone = (struct name){.len = 1}; /* the root */
	t->state = REACH_AWAY;
	t->away_us = t->probe.due_us = now_us;
	t->probe.target = target;
	t->probe.tries = 0;
	return true;
}

const struct name *
reach_silent_zone(
    const struct reach *r, size_t target, const struct name *answered)
{
	const struct reach_target *t = &r->targets[target];

	if (t->state != REACH_AWAY || name_is_root(&t->silent_zone) ||
	    name_eq(&t->silent_zone, answered))
		return NULL;
	return &t->silent_zone;
}

bool
reach_refused(
    struct reach *r, size_t target, const struct name *zone, uint64_t now_us)
{
	unsigned i = find_refusal(r, target, zone);
	struct reach_target *t = &r->targets[target];
	bool is_again =
	    t->refused_us != 0 && now_us < t->refused_us + REACH_AGAIN_US;

	/* Where there is no room for another one, each of its names is refused
	 * for itself. */
	if (i < r->nrefusals || i == REACH_REFUSALS_MAX)
		return false;
	r->refusals[i] = (struct reach_probe){.target = target,
	    .zone = *zone,
	    .due_us = now_us + (is_again ? REACH_PROBE_US : 0)};
	t->refused_us = now_us;
	r->nrefusals++;
	return true;
}

bool
reach_accepted(struct reach *r, size_t target, const struct name *zone)
{
	unsigned i = find_refusal(r, target, zone);

	/* An answer to another probe comes too soon. */
	if (i == r->nrefusals || r->refusals[i].tries == 0)
		return false;
	r->refusals[i] = r->refusals[--r->nrefusals];
	return true;
}

/* Its own probe asks whether a target is there, and quick: who is slow may say
 * so with another answer. Who is away is asked nothing else. */
static bool
has_probe(const struct reach_target *t, const struct reach_probe *p)
{
	if (p != &t->probe)
		return t->state != REACH_AWAY;
	return t->state == REACH_AWAY ||
	       (t->state == REACH_SLOW && t->silent_us == 0);
}

/* The answer to the last one may have been lost. */
static uint64_t
probe_us(const struct reach_target *t, const struct reach_probe *p)
{
	uint64_t over_us = t->probed_us + REACH_PROBE_MAX_US;

	return t->probed_us == 0 || p->due_us > over_us ? p->due_us : over_us;
}

static bool
is_due(const struct reach_target *t, struct reach_probe *p, uint64_t now_us)
{
	uint64_t wait = (uint64_t)REACH_PROBE_US << p->tries;

	if (!has_probe(t, p) || now_us < probe_us(t, p))
		return false;
	if (wait < REACH_PROBE_MAX_US)
		p->tries++;
	p->due_us = now_us + wait;
	return true;
}

const struct reach_probe *
reach_next_probe(struct reach *r, size_t ntargets, uint64_t now_us)
{
	struct reach_probe *p = NULL;
	unsigned i;

	for (i = 0; i < ntargets && p == NULL; i++) {
		if (is_due(&r->targets[i], &r->targets[i].probe, now_us))
			p = &r->targets[i].probe;
	}
	for (i = 0; i < r->nrefusals && p == NULL; i++) {
		if (is_due(&r->targets[r->refusals[i].target], &r->refusals[i],
			now_us))
			p = &r->refusals[i];
	}
	if (p == NULL)
		return NULL;
	r->targets[p->target].probed_us = now_us;
	r->targets[p->target].has_other_zone = false;
	return p;
}

void
reach_probed(struct reach *r, size_t target)
{
	r->targets[target].probed_us = 0;
}

uint64_t
reach_due_us(const struct reach *r, size_t ntargets)
{
	uint64_t due = UINT64_MAX;
	unsigned i;

	for (i = 0; i < ntargets; i++) {
		const struct reach_target *t = &r->targets[i];

		if (t->state == REACH_THERE && t->silent_us != 0 &&
		    t->silent_us + REACH_SLOW_US < due)
			due = t->silent_us + REACH_SLOW_US;
		if (has_probe(t, &t->probe) && probe_us(t, &t->probe) < due)
			due = probe_us(t, &t->probe);
	}
	for (i = 0; i < r->nrefusals; i++) {
		const struct reach_probe *p = &r->refusals[i];
		const struct reach_target *t = &r->targets[p->target];

		if (has_probe(t, p) && probe_us(t, p) < due)
			due = probe_us(t, p);
	}
	return due;
}
