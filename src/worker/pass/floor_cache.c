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

		/* Workers start at the same time, and two of them must not
		 * claim one entry for different zones. */
		if (atomic_compare_exchange_strong(&cached->id, &found, id) ||
		    found == id)
			return cached;
	}
	/* Entries are never freed, so reloads with new zones can fill the
	 * table. The zone is still synced, but a reload forgets its floor. */
	spare->id = id;
	return spare;
}
