/* SPDX-License-Identifier: ISC */
/*
 * Latency histogram buckets: 100 us to 5 s, three per decade.
 * Threads: any; there is no state.
 */
#ifndef LIB_COUNTERS_HISTOGRAM_H
#define LIB_COUNTERS_HISTOGRAM_H

#include <stdint.h>

#define HISTOGRAM_BUCKETS 16 /* the last one has no upper bound */

/* Returns the first bucket whose upper bound is at least us microseconds. */
unsigned histogram_bucket(uint64_t us);

/* Returns a bucket's upper bound in seconds, or "+Inf", as a static string.
 * bucket must be less than HISTOGRAM_BUCKETS. */
const char *histogram_bound(unsigned bucket);

/* Returns histogram_bound() of the bucket that contains the given percentile,
 * or NULL if the histogram is empty. The counts are not cumulative. */
const char *histogram_quantile(const uint64_t buckets[HISTOGRAM_BUCKETS],
    unsigned percent);

#endif
