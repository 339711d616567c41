/* SPDX-License-Identifier: ISC */
#include "worker/pass/floor_cache.h"

#include "lib/base/siphash.h"

struct floor_cache_zone *
floor_cache_find_zone(struct floor_cache *cache, const struct name *zone,
    struct floor_cache_zone *spare)
{
	uint64_t id = siphash(cache->key, zone->data, zone->len) | 1;
	struct floor_cache_zone *cached;

	for (cached = cache->zones; cached < cache->zones + FLOOR_CACHE_ZONES;
	     cached++) {
		uint64_t found = FLOOR_CACHE_UNUSED;

		if (atomic_compare_exchange_strong(&cached->id, &found, id) ||
		    found == id)
			return cached;
	}
	spare->id = id;
	return spare;
}
