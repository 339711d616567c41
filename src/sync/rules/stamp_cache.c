/* SPDX-License-Identifier: ISC */
#include "sync/rules/stamp_cache.h"

#include "lib/base/siphash.h"

/* The zone is part of the ID, because a delegated name is in two zones. */
static uint64_t
make_id(
    const struct stamp_cache *c, const struct txn *x, const struct txn_name *n)
{
	struct name zone = x->req->msg.zone;

	name_lower(&zone);
	return siphash(c->key, zone.data, zone.len) ^
	       siphash(c->key, n->hash.label, sizeof(n->hash.label));
}

/* Returns the entry with this ID, or else the one to evict for it. */
static struct stamp_cache_entry *
find_entry(struct stamp_cache *c, uint64_t id)
{
	struct stamp_cache_entry *set = c->entries[id % STAMP_CACHE_SETS];
	struct stamp_cache_entry *oldest = set;
	size_t i;

	for (i = 0; i < STAMP_CACHE_WAYS; i++) {
		if (set[i].id == id)
			return &set[i];
		if (set[i].at_us < oldest->at_us)
			oldest = &set[i];
	}
	return oldest;
}

void
stamp_cache_store(struct stamp_cache *c, const struct txn *x, uint64_t now_us)
{
	const struct txn_name *n;

	for (n = x->names; n != NULL; n = n->next) {
		struct stamp_cache_entry e = {
		    make_id(c, x, n), now_us, n->stamp};

		if (n->is_updated)
			*find_entry(c, e.id) = e;
	}
}

bool
stamp_cache_has_newer(
    struct stamp_cache *c, const struct txn *x, uint64_t converged_us)
{
	const struct txn_name *n;
	size_t i;

	for (n = x->names; n != NULL; n = n->next) {
		uint64_t id = make_id(c, x, n);
		const struct stamp_cache_entry *e = find_entry(c, id);

		if (e->id != id || e->at_us < converged_us)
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
