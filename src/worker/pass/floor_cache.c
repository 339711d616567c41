/* SPDX-License-Identifier: ISC */
#include "worker/pass/floor_cache.h"

#include "lib/base/siphash.h"

struct floor_cache_zone *
floor_cache_find_zone(struct floor_cache *c, const struct name *zone,
    struct floor_cache_zone *spare)
{
	uint64_t id = siphash(c->key, zone->data, zone->len) | 1;
	struct floor_cache_zone *z;

	for (z = c->zones; z < c->zones + FLOOR_CACHE_ZONES; z++) {
		uint64_t found = 0;

		if (atomic_compare_exchange_strong(&z->id, &found, id) ||
		    found == id)
			return z;
	}
	spare->id = id;
	return spare;
}
