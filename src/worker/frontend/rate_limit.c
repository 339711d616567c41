/* SPDX-License-Identifier: ISC */
#include "worker/frontend/rate_limit.h"

#include "lib/base/siphash.h"

#define SECOND_US 1000000

bool
rate_limit_allow(struct rate_limit *limit, unsigned per_second,
    const struct addr *source, uint64_t now_us)
{
	struct rate_limit_bucket *bucket;
	uint64_t hash;

	if (source->sa.sa_family == AF_INET6)
		hash = siphash(limit->secret, source->in6.sin6_addr.s6_addr, 8);
	else
		hash = siphash(limit->secret,
		    (const uint8_t *)&source->in.sin_addr,
		    sizeof(source->in.sin_addr));
	bucket = &limit->buckets[hash % RATE_LIMIT_BUCKETS];
	if (now_us - bucket->since_us >= SECOND_US) {
		bucket->since_us = now_us;
		bucket->used = 0;
	}
	if (bucket->used >= per_second)
		return false;
	bucket->used++;
	return true;
}
