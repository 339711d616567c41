/* SPDX-License-Identifier: ISC */
/*
 * Plans the repair of one name. An RRset is replaced by a higher version of it;
 * on a CNAME clash or a full stamp, the newest copy replaces the whole name.
 * Any other difference, or an unsafe overwrite, is a conflict and is left
 * alone. sync/rules/version.h defines stamps and markers. No I/O.
 */
#ifndef SYNC_RULES_MERGE_H
#define SYNC_RULES_MERGE_H

#include "sync/rules/diff.h"

/* What a merge found, as sets of targets. */
struct merge_result {
	target_set malformed; /* targets left out because of their stamp */
	/* Targets with a difference that may not be repaired. */
	target_set conflicts;
	/* Those of them on which the newest RRsets cannot coexist. If there is
	 * one, no part of the name is repaired. */
	target_set unmergeable;
	/* The lowest version that a target lacks, or UINT64_MAX. */
	uint64_t oldest_missing;
};

/* Returns whether the age of an RRset is unknown, given the marker of its copy
 * and its version there. It may be newer than any version: the copy may only
 * have lost its stamps. */
bool merge_is_unversioned(
    const struct marker *marker, uint64_t version, uint64_t floor);
/* Sets name->repair and each record's "wanted" from the name's versions.
 * sync/rules/marker.h defines the floor. */
struct merge_result merge_name(const struct diff *diff, struct diff_name *name,
    const struct diff_versions *versions, uint64_t floor);

#endif
