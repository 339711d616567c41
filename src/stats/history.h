/* SPDX-License-Identifier: ISC */
/*
 * A ring of ten-minute data points that covers the last 24 hours of a target,
 * or of all clients. Performs no I/O or allocation.
 * Ownership: the parent. Threads: one.
 */
#ifndef STATS_HISTORY_H
#define STATS_HISTORY_H

#include <stdint.h>

#include "stats/stats.h"

#define HISTORY_POINTS 144
#define HISTORY_INTERVAL_S 600

/* A summary of one interval of HISTORY_INTERVAL_S. */
struct history_point {
	uint8_t state; /* highest enum target_state sampled */
	uint32_t responses; /* responses to updates */
	uint32_t seconds; /* time covered by the samples */
	uint32_t mean_us; /* mean latency */
};

/* Must be zero-initialised. */
struct history {
	uint64_t newest; /* number of the current interval */
	uint64_t started_s; /* when the current interval was first sampled */
	uint64_t responses, sum_us; /* counter values at started_s */
	struct history_point
	    points[HISTORY_POINTS]; /* ring, by interval number */
};

/* Adds a sample. now_s is monotonic; responses is the cumulative latency
 * histogram of struct stats. */
void history_sample(struct history *d, uint64_t now_s, uint8_t state,
    const uint64_t responses[RESPONSES_COUNT]);
/* Returns point i, from 0 (oldest) to HISTORY_POINTS - 1 (newest). */
const struct history_point *history_point(const struct history *d, unsigned i);

#endif
