/* SPDX-License-Identifier: ISC */
#include "sync/rules/marker.h"

bool
marker_equal(const struct marker *a, const struct marker *b)
{
	return a->lineage == b->lineage && a->synced == b->synced &&
	       a->purged == b->purged && a->nonce == b->nonce &&
	       a->has_edit_right == b->has_edit_right;
}

bool
marker_exists(const struct marker *marker)
{
	return marker->lineage != 0;
}

bool
marker_is_final(const struct marker *marker)
{
	return marker->purged != 0;
}

bool
marker_covers(const struct marker *marker, uint64_t version)
{
	return marker->synced >= version;
}

bool
marker_is_unversioned(const struct marker *marker)
{
	return marker->synced == 0;
}

bool
marker_is_filling(const struct marker *marker, uint64_t floor)
{
	return !marker_covers(marker, floor) && marker->purged >= floor;
}

bool
marker_is_unresolved(const struct marker *marker)
{
	return marker->nonce != 0 && marker_covers(marker, marker->purged);
}

bool
marker_max(const struct marker *markers, target_set targets, struct marker *top)
{
	bool is_related = true;
	size_t t;

	*top = (struct marker){.lineage = 0};
	TARGETS_FOREACH (t, targets) {
		const struct marker *marker = &markers[t];

		if (marker_is_final(marker) && marker_is_final(top))
			is_related &= marker->lineage == top->lineage;
		else if (marker_is_final(marker) ||
			 (!marker_is_final(top) &&
			     marker->lineage > top->lineage))
			top->lineage = marker->lineage;
		top->synced = version_max(top->synced, marker->synced);
		top->purged = version_max(top->purged, marker->purged);
	}
	return is_related;
}

/*
 * Rule 2 (Copy). A copy is current, joining or unrelated. Only current copies
 * take clients' updates.
 *
 * If all enabled targets were read and have one lineage, then they are the zone
 * now, whatever earlier passes saw. The operator has restored all of them, or
 * has disabled the others, and the best of them count as current for updates.
 */
struct copies
marker_classify(const struct marker *markers, target_set read,
    target_set enabled, const struct marker *known)
{
	struct copies copies = {.current = 0};
	bool is_one_lineage = marker_max(markers, read, &copies.top);
	bool is_unanimous =
	    is_one_lineage && targets_contain_all(read, enabled);
	uint64_t required;
	size_t t;

	TARGETS_FOREACH (t, read) {
		bool is_related = is_one_lineage;

		if (!is_unanimous && marker_is_final(known))
			is_related = markers[t].lineage == known->lineage;
		if (marker_is_final(&markers[t]) && !is_related)
			targets_add(&copies.unrelated, t);
	}
	(void)marker_max(
	    markers, targets_without(read, copies.unrelated), &copies.top);

	if (is_unanimous)
		required = version_min(copies.top.purged, copies.top.synced);
	else
		required = version_max(copies.top.purged, known->purged);
	TARGETS_FOREACH (t, targets_without(read, copies.unrelated)) {
		if (marker_covers(&markers[t], copies.top.purged))
			targets_add(&copies.current, t);
		else
			targets_add(&copies.joining, t);
		/* A reinstalled copy looks like a zone that was never synced,
		 * until all others have been read. */
		if (marker_covers(&markers[t], required) &&
		    (is_unanimous || !marker_is_unversioned(&markers[t])))
			targets_add(&copies.writable, t);
	}
	/* Nothing says which of several lineages is the zone's. */
	if (!marker_is_final(known))
		copies.writable |= copies.unrelated;
	return copies;
}

/*
 * Rule 9 (Checkpoint). PURGED becomes SYNCED, and SYNCED becomes the time one
 * day ago. The next pass then deletes the stamps up to PURGED.
 */
struct marker
marker_checkpoint(const struct marker *markers, target_set targets,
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
	(void)marker_max(markers, targets, &next);
	TARGETS_FOREACH (t, targets) {
		struct marker own = markers[t];

		own.has_edit_right = false;
		if (marker_is_unresolved(&own))
			own.nonce = 0;
		if (!marker_equal(&own, &next))
			return next;
	}
	/* Targets that lost their source while being filled start a lineage of
	 * their own, so that they do not overwrite it if it returns. */
	if (!marker_exists(&next) || !marker_covers(&next, next.purged))
		next = (struct marker){.lineage = random | 1};
	if (horizon >= next.synced + VERSION_OF_MS(SYNC_KEEP_MS)) {
		next.purged = next.synced;
		next.synced = horizon;
	} else if (!marker_is_final(&next)) {
		next.purged = next.synced;
	}
	return next;
}
