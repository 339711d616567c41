/* SPDX-License-Identifier: ISC */
/*
 * The last hour and the last day of a target, or of all clients, as two rings
 * of data points. Performs no I/O or allocation.
 * Ownership: the parent. Threads: one.
 */
#ifndef PARENT_METRICS_HISTORY_H
#define PARENT_METRICS_HISTORY_H

#include <stdint.h>

#include "lib/counters/counters.h"

#define HISTORY_POINTS 120

/* The time that the HISTORY_POINTS of a ring cover. */
enum history_span { HISTORY_HOUR, HISTORY_DAY, HISTORY_SPANS };

/* The sum of the samples in one interval. */
struct history_point {
	uint8_t state; /* highest enum target_state sampled */
	uint32_t seconds; /* time covered by the samples; 0: no data */
	uint64_t responses; /* responses to updates */
	uint64_t sum_us; /* sum of their latencies */
};

/* The samples of one target, or of all clients. Must be zero-initialised. */
struct history {
	uint64_t sampled_s; /* time of the last sample */
	uint64_t responses, sum_us; /* counter values at sampled_s */
	struct history_point points[HISTORY_SPANS][HISTORY_POINTS]; /* rings */
};

/*
 * Adds a sample. state is an enum target_state, and responses the cumulative
 * latency histogram of a target or of all clients. now_s is the time since the
 * daemon started, and must not decrease.
 */
void history_sample(struct history *history, uint64_t now_s, uint8_t state,
    const uint64_t responses[RESPONSES_COUNT]);
/* Returns point i of a span, from 0 (oldest) to HISTORY_POINTS - 1 (newest). */
const struct history_point *history_point(const struct history *history,
    enum history_span span, unsigned i);

#endif
