/* SPDX-License-Identifier: ISC */
/*
 * How many unsigned answers a source gets in a second. A source may be forged,
 * and is then flooded with our answers. The table has RATE_LIMIT_BUCKETS
 * places: two sources with the same place share one quota, so none ever has to
 * give way. Owner: a worker. Threads: its main thread.
 */
#ifndef FRONTEND_RATE_LIMIT_H
#define FRONTEND_RATE_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/addr.h"

#define RATE_LIMIT_BUCKETS 4096

struct rate_limit_bucket {
	uint64_t since_us;
	unsigned used; /* since then */
};

/* Zeroed before its first use, but for the secret. */
struct rate_limit {
	uint64_t secret[2]; /* so that nobody can choose a place */
	struct rate_limit_bucket buckets[RATE_LIMIT_BUCKETS];
};

/* Takes one of the quota of this second; false: it is used up. A source is an
 * IPv4 address, or an IPv6 /64. */
bool rate_limit_allow(struct rate_limit *q, unsigned per_second,
    const struct addr *source, uint64_t now_us);

#endif
