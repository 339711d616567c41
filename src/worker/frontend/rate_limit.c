/* SPDX-License-Identifier: ISC */
#include "worker/frontend/rate_limit.h"

#include "lib/base/siphash.h"

#define SECOND_US 1000000

bool
rate_limit_allow(struct rate_limit *rl, unsigned per_second,
    const struct addr *source, uint64_t now_us)
{
	struct rate_limit_bucket *p;
	uint64_t hash;

	if (source->sa.sa_family == AF_INET6)
		hash = siphash(rl->secret, source->in6.sin6_addr.s6_addr, 8);
	else
		hash =
		    siphash(rl->secret, (const uint8_t *)&source->in.sin_addr,
			sizeof(source->in.sin_addr));
	p = &rl->buckets[hash % RATE_LIMIT_BUCKETS];
	if (now_us - p->since_us >= SECOND_US) {
		p->since_us = now_us;
		p->used = 0;
	}
	if (p->used >= per_second)
		return false;
	p->used++;
	return true;
}
