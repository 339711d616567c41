/* SPDX-License-Identifier: ISC */
#include "sync/rules/version.h"

#include "lib/dns/dns.h"

/* Edit versions have all of these bits set, and other new versions are even.
 * Stamps in existing zones can be odd without being edits. */
#define EDIT_BITS UINT64_C(0xffff)
#define ODD_BIT UINT64_C(1)

uint64_t
version_next(uint64_t now_ms, uint64_t seen, uint32_t random)
{
	uint64_t seen_ms = seen >> VERSION_RANDOM_BITS;

	return VERSION_OF_MS(now_ms > seen_ms ? now_ms : seen_ms + 1) |
	       (random % VERSION_OF_MS(1) & ~ODD_BIT);
}

uint64_t
version_after(uint64_t version)
{
	return (version | ODD_BIT) + 1;
}

uint64_t
version_next_edit(uint64_t version)
{
	return (version + 1) | EDIT_BITS;
}

bool
version_is_edit(uint64_t version)
{
	return (version & EDIT_BITS) == EDIT_BITS;
}

uint64_t
version_of(const struct stamp *stamp, uint16_t type)
{
	size_t i;

	for (i = 0; i < stamp->count; i++) {
		if (stamp->types[i] == type || stamp->types[i] == TYPE_ANY)
			return stamp->versions[i];
	}
	return 0;
}

uint64_t
version_newest(const struct stamp *stamp)
{
	return stamp->count > 0 ? stamp->versions[0] : 0;
}

bool
version_raise(struct stamp *stamp, uint16_t type, uint64_t version)
{
	size_t i, n = 0;

	if (version <= version_of(stamp, type))
		return true;
	/* Drop the entries that the new one supersedes. */
	for (i = 0; i < stamp->count; i++) {
		if (type == TYPE_ANY ? stamp->versions[i] <= version
				     : stamp->types[i] == type)
			continue;
		stamp->types[n] = stamp->types[i];
		stamp->versions[n++] = stamp->versions[i];
	}
	/* The last entry is reserved, so that ANY can always be raised. */
	if (type != TYPE_ANY &&
	    n - (n > 0 && stamp->types[n - 1] == TYPE_ANY) ==
		STAMP_TYPES_MAX - 1)
		return false;
	stamp->count = (uint8_t)(n + 1);
	for (; n > 0; n--) {
		if (stamp->versions[n - 1] > version ||
		    (stamp->versions[n - 1] == version &&
			stamp->types[n - 1] < type))
			break;
		stamp->types[n] = stamp->types[n - 1];
		stamp->versions[n] = stamp->versions[n - 1];
	}
	stamp->types[n] = type;
	stamp->versions[n] = version;
	return true;
}

bool
version_stamps_equal(const struct stamp *a, const struct stamp *b)
{
	return a->count == b->count &&
	       memcmp(a->types, b->types, a->count * sizeof(*a->types)) == 0 &&
	       memcmp(a->versions, b->versions,
		   a->count * sizeof(*a->versions)) == 0;
}

/*
 * Rule 1 (Version). Each RRset has a version: the one in its name's stamp, or
 * else the lower of the marker's SYNCED and the floor.
 */
struct stamp
version_held(const struct stamp *stored, uint64_t synced, uint64_t floor)
{
	struct stamp held = *stored;

	(void)version_raise(&held, TYPE_ANY, version_min(synced, floor));
	return held;
}

bool
version_max_stamps(
    const struct stamp *stamps, target_set targets, struct stamp *best)
{
	bool fits = true;
	size_t t, i;

	*best = (struct stamp){.count = 0};
	/* ANY comes first, because it may make other entries unnecessary. */
	TARGETS_FOREACH (t, targets)
		(void)version_raise(
		    best, TYPE_ANY, version_of(&stamps[t], TYPE_ANY));
	TARGETS_FOREACH (t, targets) {
		for (i = 0; i < stamps[t].count; i++)
			fits &= version_raise(
			    best, stamps[t].types[i], stamps[t].versions[i]);
	}
	return fits;
}
