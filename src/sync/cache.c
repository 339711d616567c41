/* SPDX-License-Identifier: ISC */
#include "sync/cache.h"

#include "base/siphash.h"

struct cache_zone *
cache_find_zone(
    struct cache *c, const struct name *zone, struct cache_zone *spare)
{
	uint64_t id = siphash(c->key, zone->data, zone->len) | 1;
	struct cache_zone *z;

	for (z = c->zones; z < c->zones + CACHE_ZONES; z++) {
		uint64_t found = 0;

		if (atomic_compare_exchange_strong(&z->id, &found, id) ||
		    found == id)
			return z;
	}
	spare->id = id;
	return spare;
}

/* Returns the entry of a name, or else the one to evict for it. */
static struct cache_name *
find_name(struct cache *c, const struct cache_zone *z, const struct txn_name *n,
    uint64_t *id)
{
	struct cache_name *set, *oldest;
	size_t i;

	*id = siphash(c->key, n->hash.label, sizeof(n->hash.label)) ^ z->id;
	oldest = set = c->names[*id % CACHE_SETS];
	for (i = 0; i < CACHE_WAYS; i++) {
		if (set[i].id == *id)
			return &set[i];
		if (set[i].at_us < oldest->at_us)
			oldest = &set[i];
	}
	return oldest;
}

void
cache_store(struct cache *c, const struct cache_zone *z, const struct txn *x,
    uint64_t now_us)
{
	const struct txn_name *n;
	uint64_t id;

	for (n = x->names; n != NULL; n = n->next) {
		struct cache_name *e = find_name(c, z, n, &id);

		if (n->is_updated)
			*e = (struct cache_name){id, now_us, n->stamp};
	}
}

bool
cache_has_newer(
    struct cache *c, const struct cache_zone *z, const struct txn *x)
{
	const struct txn_name *n;
	uint64_t id;
	size_t i;

	for (n = x->names; n != NULL; n = n->next) {
		const struct cache_name *e = find_name(c, z, n, &id);

		if (e->id != id || e->at_us < z->converged_us)
			continue;
		/* The count is in shared memory, and so is not trusted. */
		for (i = 0; i < e->stamp.count && i < STAMP_TYPES_MAX; i++) {
			if (e->stamp.versions[i] >
			    version_of(&n->stamp, e->stamp.types[i]))
				return true;
		}
	}
	return false;
}
