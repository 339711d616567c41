/* SPDX-License-Identifier: ISC */
/*
 * Response rate limiting per source, against reflection attacks. Sources that
 * hash to the same bucket share its limit, so entries are never evicted.
 * Ownership: the frontend. Threads: the worker's main thread.
 */
#ifndef WORKER_FRONTEND_RATE_LIMIT_H
#define WORKER_FRONTEND_RATE_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/addr.h"

#define RATE_LIMIT_BUCKETS 4096

/* The count of all sources with the same hash. */
struct rate_limit_bucket {
	uint64_t since_us;
	unsigned used; /* responses in the second that began at since_us */
};

/* The recent responses to all sources (rate_limit in ddns-mux.conf(5)). To
 * initialize, zero the buckets and fill secret with random bytes. */
struct rate_limit {
	uint64_t secret[2]; /* SipHash key; prevents chosen collisions */
	struct rate_limit_bucket buckets[RATE_LIMIT_BUCKETS];
};

/* Counts a response to source (an IPv4 address or an IPv6 /64). Returns false
 * if it would exceed per_second. */
bool rate_limit_allow(struct rate_limit *limit, unsigned per_second,
    const struct addr *source, uint64_t now_us);

#endif
