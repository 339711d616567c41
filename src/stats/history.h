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

#define DAY_POINTS 144
#define DAY_POINT_S 600

struct day_point {
	uint8_t state; /* the highest that was noted; 0: nothing was */
	uint32_t answers; /* to updates */
	uint32_t seconds; /* in which they came */
	uint32_t mean_us; /* that an answer took */
};

/* Zeroed before its first use. */
struct day {
	uint64_t newest; /* points since the clock began */
	uint64_t begun_s; /* when the newest one began, */
	uint64_t answers, sum_us; /* and what had been counted then */
	struct day_point points[DAY_POINTS]; /* point n is at n % DAY_POINTS */
};

/* now_s: of a clock that never goes back. answers: as in struct stats. */
void day_note(struct day *d, uint64_t now_s, uint8_t state,
    const uint64_t answers[ANSWERS_COUNT]);
/* 0 is the oldest one, DAY_POINTS - 1 the newest. */
const struct day_point *day_point(const struct day *d, unsigned i);

#endif
