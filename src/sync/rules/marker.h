/* SPDX-License-Identifier: ISC */
/*
 * A zone's marker, and what it says about a target's copy of the zone. No I/O.
 *
 * Copies that were synced together share a random ID, their "lineage". The
 * "floor" is the highest PURGED in their markers. Arrays of markers are indexed
 * by target, and sets of targets are bit masks.
 */
#ifndef SYNC_RULES_MARKER_H
#define SYNC_RULES_MARKER_H

#include "sync/rules/version.h"

/* Minimum lifetime of a stamp, and the interval of checkpoints. It exceeds the
 * TSIG fudge plus any clock skew, so that no delayed update arrives after the
 * stamp is deleted, and covers a nightly backup. Tests shorten it. */
#ifndef SYNC_KEEP_MS
#define SYNC_KEEP_MS 86400000
#endif

/* The state of a zone on one target. All zero: the zone is unmarked. */
struct marker {
	uint64_t lineage; /* provisional (may still change) while purged is 0 */
	uint64_t synced; /* the target has every update up to this version */
	uint64_t purged; /* stamps up to this version may have been deleted */
	/* Not 0 until the copy has been filled, and the conflicts that it has
	 * brought are resolved. If the target is restored again, the nonce is
	 * gone, and the guards of the fill fail. */
	uint64_t nonce;
	bool has_edit_right; /* see sync/rules/edit.h */
};

/* The copies of a zone that were read, by what their markers say. */
struct copies {
	target_set current; /* they have every version up to the floor */
	target_set joining; /* new, or restored from before the floor */
	target_set unrelated; /* of another lineage; sync leaves them alone */
	target_set writable; /* those that take clients' updates */
	/* The lineage and the highest values of the current and joining copies.
	 * top.purged is the floor. */
	struct marker top;
};

/* Returns whether two markers are equal in all fields. */
bool marker_equal(const struct marker *a, const struct marker *b);
/* Returns whether a target has a marker at all. */
bool marker_exists(const struct marker *marker);
/* Returns whether the lineage is final. That takes two passes. */
bool marker_is_final(const struct marker *marker);
/* Returns whether a copy has every version up to this one. */
bool marker_covers(const struct marker *marker, uint64_t version);
/* Returns whether a copy has no version for records without a stamp. It is new,
 * or it has lost its marker, so they may be of any age. */
bool marker_is_unversioned(const struct marker *marker);
/* Returns whether a joining copy has been given a nonce for this floor. */
bool marker_is_filling(const struct marker *marker, uint64_t floor);
/* Returns whether a copy has been filled, but has brought conflicts that no
 * pass has found resolved. */
bool marker_is_unresolved(const struct marker *marker);

/* Sets *top to the targets' lineage and their highest synced and purged.
 * Returns false if they have different lineages that are final. */
bool marker_max(
    const struct marker *markers, target_set targets, struct marker *top);
/*
 * Classifies the copies of the targets in read. enabled has the zone's targets
 * that are not disabled. known has the lineage and the floor that earlier
 * passes saw; they identify a restored target while the others are down.
 */
struct copies marker_classify(const struct marker *markers, target_set read,
    target_set enabled, const struct marker *known);
/*
 * Returns the marker, without a nonce or the right to edit, that all targets of
 * a zone should have after a comparison that began at start_ms (Unix time). It
 * may be written only if no target was missing a version up to its "synced". A
 * new lineage is taken from random.
 */
struct marker marker_checkpoint(const struct marker *markers,
    target_set targets, uint64_t start_ms, uint64_t random);

#endif
