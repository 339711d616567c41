/* SPDX-License-Identifier: ISC */
#include "sync/rules/stamp_cache.h"

#include "lib/base/siphash.h"

/* The ID includes the zone, because a delegated name is in two zones. */
static uint64_t
make_id(const struct stamp_cache *cache, const struct txn *txn,
    const struct txn_name *name)
{
	struct name zone = txn->req->msg.zone;

	name_lower(&zone);
	return siphash(cache->key, zone.data, zone.len) ^
	       siphash(cache->key, name->hash.label, sizeof(name->hash.label));
}

/* Returns the entry with this ID, or else the one to evict for it. */
static struct stamp_cache_entry *
find_entry(struct stamp_cache *cache, uint64_t id)
{
	struct stamp_cache_entry *set = cache->entries[id % STAMP_CACHE_SETS];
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
stamp_cache_store(struct stamp_cache *cache, const struct txn *txn,
    uint64_t now_us)
{
	const struct txn_name *name;

	for (name = txn->names; name != NULL; name = name->next) {
		struct stamp_cache_entry entry = {
		    make_id(cache, txn, name), now_us, name->stamp};

		/*
		 * A name that is only in the prerequisites has no new version.
		 */
		if (name->is_updated)
			*find_entry(cache, entry.id) = entry;
	}
}

bool
stamp_cache_has_newer(struct stamp_cache *cache, const struct txn *txn,
    uint64_t since_us)
{
	const struct txn_name *name;
	size_t i;

	for (name = txn->names; name != NULL; name = name->next) {
		uint64_t id = make_id(cache, txn, name);
		const struct stamp_cache_entry *entry = find_entry(cache, id);

		/*
		 * Ignore an entry from before the copies were found equal. A
		 * restore may have removed that version for good.
		 */
		if (entry->id != id || entry->at_us < since_us)
			continue;
		/*
		 * Compare each type, since an earlier update may be missing.
		 * The count is in shared memory, and is not trusted.
		 */
		for (i = 0; i < entry->stamp.count && i < STAMP_TYPES_MAX;
		     i++) {
			if (entry->stamp.versions[i] >
			    version_of(&name->stamp, entry->stamp.types[i]))
				return true;
		}
	}
	return false;
}
