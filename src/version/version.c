/* SPDX-License-Identifier: ISC */
#include "version/version.h"

#include "dns/dns.h"

uint64_t
version_next(uint64_t now_ms, uint64_t seen, uint32_t random)
{
	uint64_t seen_ms = seen >> VERSION_RANDOM_BITS;

	return VERSION_OF_MS(now_ms > seen_ms ? now_ms : seen_ms + 1) |
	       random % VERSION_OF_MS(1);
}

uint64_t
version_of(const struct stamp *s, uint16_t type)
{
	size_t i;

	for (i = 0; i < s->count; i++) {
		if (s->types[i] == type || s->types[i] == TYPE_ANY)
			return s->versions[i];
	}
	return 0;
}

uint64_t
version_newest(const struct stamp *s)
{
	return s->count > 0 ? s->versions[0] : 0;
}

bool
version_raise(struct stamp *s, uint16_t type, uint64_t version)
{
	size_t i, n = 0;

	if (version <= version_of(s, type))
		return true;
	/* Drop the entries that the new one supersedes. */
	for (i = 0; i < s->count; i++) {
		if (type == TYPE_ANY ? s->versions[i] <= version
				     : s->types[i] == type)
			continue;
		s->types[n] = s->types[i];
		s->versions[n++] = s->versions[i];
	}
	/* The last entry is reserved, so that ANY can always be raised. */
	if (type != TYPE_ANY &&
	    n - (n > 0 && s->types[n - 1] == TYPE_ANY) == STAMP_TYPES_MAX - 1)
		return false;
	s->count = (uint8_t)(n + 1);
	for (; n > 0; n--) {
		if (s->versions[n - 1] > version ||
		    (s->versions[n - 1] == version && s->types[n - 1] < type))
			break;
		s->types[n] = s->types[n - 1];
		s->versions[n] = s->versions[n - 1];
	}
	s->types[n] = type;
	s->versions[n] = version;
	return true;
}

bool
version_increment(struct stamp *s, uint16_t type, uint64_t synced)
{
	uint64_t own =
	    type == TYPE_ANY ? version_newest(s) : version_of(s, type);

	return version_raise(s, type, version_max(own, synced) + 1);
}

bool
version_stamps_equal(const struct stamp *a, const struct stamp *b)
{
	return a->count == b->count &&
	       memcmp(a->types, b->types, a->count * sizeof(*a->types)) == 0 &&
	       memcmp(a->versions, b->versions,
		   a->count * sizeof(*a->versions)) == 0;
}

bool
version_markers_equal(const struct marker *a, const struct marker *b)
{
	return a->lineage == b->lineage && a->synced == b->synced &&
	       a->purged == b->purged && a->nonce == b->nonce &&
	       a->has_edit_right == b->has_edit_right;
}

struct stamp
version_held(
    const struct stamp *stored, const struct marker *marker, uint64_t floor)
{
	struct stamp held = *stored;

	(void)version_raise(
	    &held, TYPE_ANY, version_min(marker->synced, floor));
	return held;
}

bool
version_join_stamps(
    const struct stamp *stamps, uint32_t targets, struct stamp *best)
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

bool
version_join_markers(
    const struct marker *markers, uint32_t targets, struct marker *top)
{
	bool is_related = true;
	size_t t;

	*top = (struct marker){.lineage = 0};
	TARGETS_FOREACH (t, targets) {
		const struct marker *m = &markers[t];

		if (m->purged != 0 && top->purged != 0)
			is_related &= m->lineage == top->lineage;
		else if (m->purged != 0 ||
			 (top->purged == 0 && m->lineage > top->lineage))
			top->lineage = m->lineage;
		if (m->synced > top->synced)
			top->synced = m->synced;
		if (m->purged > top->purged)
			top->purged = m->purged;
	}
	return is_related;
}

struct marker
version_checkpoint(const struct marker *markers, uint32_t targets,
    uint64_t start_ms, uint64_t random)
{
	uint64_t horizon = start_ms > SYNC_KEEP_MS
			       ? VERSION_OF_MS(start_ms - SYNC_KEEP_MS)
			       : 0;
	struct marker next;
	size_t t;

	/* Markers advance only when all are equal. So "purged" follows one
	 * comparison behind "synced", and two muxes that mark a zone at the
	 * same time agree on a lineage before it becomes final. */
	(void)version_join_markers(markers, targets, &next);
	TARGETS_FOREACH (t, targets) {
		struct marker own = markers[t];

		own.has_edit_right = false;
		if (!version_markers_equal(&own, &next))
			return next;
	}
	/* Targets that lost their source while being filled start a lineage of
	 * their own, so that they do not overwrite it if it returns. */
	if (next.lineage == 0 || next.synced < next.purged)
		next = (struct marker){.lineage = random | 1};
	if (horizon >= next.synced + VERSION_OF_MS(SYNC_KEEP_MS)) {
		next.purged = next.synced;
		next.synced = horizon;
	} else if (next.purged == 0) {
		next.purged = next.synced;
	}
	return next;
}
