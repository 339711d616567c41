/* SPDX-License-Identifier: ISC */
#include "worker/pass/floor_cache.h"

#include "lib/base/siphash.h"

struct floor_cache_zone *
floor_cache_find_zone(struct floor_cache *cache, const struct name *zone,
    struct floor_cache_zone *spare)
{
	/* The lowest bit keeps the ID from being that of an unused entry. */
	uint64_t id = siphash(cache->key, zone->data, zone->len) | 1;
	struct floor_cache_zone *cached;

	for (cached = cache->zones; cached < cache->zones + FLOOR_CACHE_ZONES;
	     cached++) {
		uint64_t found = FLOOR_CACHE_UNUSED;

		/* Claim atomically, since workers start at the same time. */
		if (atomic_compare_exchange_strong(&cached->id, &found, id) ||
		    found == id)
			return cached;
	}
	/* If the table is full, a reload forgets this zone's floor. */
	spare->id = id;
	return spare;
}
