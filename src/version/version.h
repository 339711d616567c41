/* SPDX-License-Identifier: ISC */
/*
 * Versions, and the two kinds of metadata that hold them: a stamp for each
 * recently changed name, and a marker for each zone (doc/CONSISTENCY.md).
 * No I/O.
 *
 * A version is Unix time in milliseconds followed by 22 random bits; 0 means
 * none. It comes from a hybrid logical clock (Kulkarni et al., 2014): it is
 * above every version that its writer has seen, even one from the future. Each
 * RRset is a last-writer-wins register: the copy with the higher version wins.
 * Copies of a zone that were synced together share a random ID, their
 * "lineage". The "floor" is the highest "purged" in the markers of a zone's
 * targets. Arrays of stamps and markers are indexed by target.
 */
#ifndef VERSION_VERSION_H
#define VERSION_VERSION_H

#include "conf/conf.h"

/* Minimum lifetime of a stamp, and the interval of checkpoints. It exceeds the
 * TSIG fudge plus any clock skew, so that no delayed update arrives after the
 * stamp is deleted, and covers a nightly backup. Tests shorten it. */
#ifndef SYNC_KEEP_MS
#define SYNC_KEEP_MS 86400000
#endif

#define VERSION_RANDOM_BITS 22
#define VERSION_OF_MS(ms) ((uint64_t)(ms) << VERSION_RANDOM_BITS)
/* Higher versions are invalid, so that counting on from one cannot overflow. */
#define VERSION_MAX UINT64_C(0xffff000000000000)
#define STAMP_TYPES_MAX 10 /* nine types and ANY */

/* The versions of one name. TYPE_ANY covers all types that are not listed.
 * Entries are sorted newest first, then by type; all are newer than ANY. */
struct stamp {
	uint64_t versions[STAMP_TYPES_MAX];
	uint16_t types[STAMP_TYPES_MAX];
	uint8_t count; /* 0: the name has no stamp */
};

/* The state of a zone on one target. All zero: the zone is unmarked. */
struct marker {
	uint64_t lineage; /* provisional (may still change) while purged is 0 */
	uint64_t synced; /* the target has every update up to this version */
	uint64_t purged; /* stamps up to this version may have been deleted */
	/* While a new or restored target is being filled: a version from when
	 * that began. It also makes guards fail after another restore. */
	uint64_t nonce;
	bool has_edit_right; /* see sync/edit.h */
};

/* Returns the higher of two versions. */
static inline uint64_t
version_max(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

/* Returns the lower of two versions. */
static inline uint64_t
version_min(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

/* Returns a version for now_ms, or a later one if that is not above seen. */
uint64_t version_next(uint64_t now_ms, uint64_t seen, uint32_t random);
/* Returns the version of the RRset of this type. */
uint64_t version_of(const struct stamp *s, uint16_t type);
/* Returns the highest version in the stamp. */
uint64_t version_newest(const struct stamp *s);
/* Raises a type to this version, unless it is higher already. Returns false,
 * with s unchanged, if s is full. TYPE_ANY always fits. */
bool version_raise(struct stamp *s, uint16_t type, uint64_t version);
/*
 * Raises a type to the lowest version above both its own and synced, so that it
 * cannot supersede a client's update that an unreachable target has. Returns
 * false if s is full. TYPE_ANY raises all types, above the newest of them.
 */
bool version_increment(struct stamp *s, uint16_t type, uint64_t synced);
/* Returns whether two stamps give every type the same version. */
bool version_stamps_equal(const struct stamp *a, const struct stamp *b);
/* Returns whether two markers are equal in all fields. */
bool version_markers_equal(const struct marker *a, const struct marker *b);

/*
 * Returns a target's versions of a name. As stamps up to the floor may be gone,
 * every type is raised to min(marker->synced, floor).
 */
struct stamp version_held(
    const struct stamp *stored, const struct marker *marker, uint64_t floor);
/* Sets *best to the highest version of each type among the targets. Returns
 * false if the types do not fit in one stamp. */
bool version_join_stamps(
    const struct stamp *stamps, uint32_t targets, struct stamp *best);
/* Sets *top to the targets' lineage and their highest synced and purged.
 * Returns false if they have different lineages that are not provisional. */
bool version_join_markers(
    const struct marker *markers, uint32_t targets, struct marker *top);
/*
 * Returns the marker, without the right to edit, that all targets of a zone
 * should have after a comparison that began at start_ms. It may be written only
 * if no target was missing a version up to its "synced". A new lineage is taken
 * from random.
 */
struct marker version_checkpoint(const struct marker *markers, uint32_t targets,
    uint64_t start_ms, uint64_t random);

#endif
