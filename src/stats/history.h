/* SPDX-License-Identifier: ISC */
/*
 * The last 24 hours of a target, or of all clients: a point for each ten
 * minutes, in fixed memory. Pure.
 * Owner: the parent.
 */
#ifndef STATS_HISTORY_H
#define STATS_HISTORY_H

#include <stdint.h>

#include "stats/stats.h"

#define HISTORY_POINTS 144
#define HISTORY_INTERVAL_S 600

struct history_point {
	uint8_t state; /* the highest that was noted; 0: nothing was */
	uint32_t responses; /* to updates */
	uint32_t seconds; /* in which they came */
	uint32_t mean_us; /* that an answer took */
};

/* Zeroed before its first use. */
struct history {
	uint64_t newest; /* points since the clock began */
	uint64_t started_s; /* when the newest one began, */
	uint64_t responses, sum_us; /* and what had been counted then */
	struct history_point
	    points[HISTORY_POINTS]; /* point n is at n % HISTORY_POINTS */
};

/* now_s: of a clock that never goes back. answers: as in struct stats. */
void history_sample(struct history *d, uint64_t now_s, uint8_t state,
    const uint64_t responses[RESPONSES_COUNT]);
/* 0 is the oldest one, HISTORY_POINTS - 1 the newest. */
const struct history_point *history_point(const struct history *d, unsigned i);

#endif
