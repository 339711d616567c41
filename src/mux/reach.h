/* SPDX-License-Identifier: ISC */
/*
 * Which targets answer, how soon, and which of them take updates of which zone.
 * Whoever answers anything at all is not away. A refusal, signed or not, says
 * something of the zone alone, or of a single name: a probe that changes
 * nothing tells which. Time is an argument.
 * Owner and thread: the worker's main thread.
 */
#ifndef MUX_REACH_H
#define MUX_REACH_H

#include <stdbool.h>
#include <stdint.h>

#include "conf/conf.h"

/* A target that has been asked, and says nothing for so long, is away. One that
 * usually takes so long is slow until it takes half of that. */
#define REACH_SLOW_US 250000
#define REACH_PROBE_US 500000 /* from the first probe to the second, */
#define REACH_PROBE_MAX_US 2000000 /* and the longest time between two */
/* A zone that was taken again and refused again within so long is not asked for
 * at once: the target may answer what changes nothing, and nothing else. */
#define REACH_AGAIN_US 5000000
#define REACH_REFUSALS_MAX 64 /* zones of targets, at the same time */

/* What may be healthy again is asked for a zone, ever more seldom. */
struct reach_probe {
	size_t target;
	struct name zone;
	uint64_t due_us;
	uint8_t tries;
};

enum reach_state {
	REACH_THERE,
	REACH_SLOW, /* no client waits for it, but it can be healed */
	REACH_AWAY
};

struct reach_target {
	enum reach_state state;
	uint64_t usual_us; /* that an answer takes: a moving average */
	uint64_t away_us; /* since when it was the last time */
	uint64_t silent_us; /* asked then, and silent since; 0: not asked */
	struct name silent_zone; /* that made it go away; the root: none did */
	struct reach_probe probe;
	uint64_t refused_us; /* when it last refused a zone; 0: never */
	bool has_other_zone; /* than the probe before had */
	/* When the probe under way was sent; 0: there is none. */
	uint64_t probed_us;
};

struct reach {
	struct reach_target targets[CONF_TARGETS_MAX];
	/* Zones that are refused, in any order. */
	struct reach_probe refusals[REACH_REFUSALS_MAX];
	unsigned nrefusals;
};

/* Of these targets, those that are there; or also those that are slow; */
uint32_t reach_there(
    const struct reach *r, uint32_t targets, enum reach_state worst);
/* and those that do not refuse the zone. */
uint32_t reach_willing(
    const struct reach *r, uint32_t targets, const struct name *zone);

/* It was given something to answer, */
void reach_asked(
    struct reach *r, size_t target, const struct name *zone, uint64_t now_us);
/* or would have been, if it were there: if it is silent about one zone alone,
 * another one tells; */
void reach_missed(struct reach *r, size_t target, const struct name *zone);
/* and says something, whatever it is, after so long. True if it was away. */
bool reach_heard(struct reach *r, size_t target, uint64_t took_us);
/* Has it been silent for too long? */
bool reach_is_slow(const struct reach *r, size_t target, uint64_t now_us);
/* It is silent, or out of reach. True if it was there before. */
bool reach_lost(struct reach *r, size_t target, uint64_t now_us);
/* A target that is away answers for this zone. The zone that it fell silent
 * about, if that is another one, may still be frozen there; else NULL. */
const struct name *reach_silent_zone(
    const struct reach *r, size_t target, const struct name *answered);

/* It refuses the zone, or takes it; true if that is new. */
bool reach_refused(
    struct reach *r, size_t target, const struct name *zone, uint64_t now_us);
bool reach_accepted(struct reach *r, size_t target, const struct name *zone);

/* The probe that is due, and counts as sent; NULL: there is none. */
const struct reach_probe *reach_next_probe(
    struct reach *r, size_t ntargets, uint64_t now_us);
/* It has an answer, or will get none. */
void reach_probed(struct reach *r, size_t target);
/* When to look again for slow targets and probes. */
uint64_t reach_due_us(const struct reach *r, size_t ntargets);

#endif
