/* SPDX-License-Identifier: ISC */
/*
 * The decisions of "ddns-muxctl sync", which makes all copies of a zone equal
 * to that of a source. Unlike a pass (sync/rules/plan.h), it lets the operator
 * decide the direction, and then gives the source's records a higher version.
 * doc/design/SYNC.md 1 defines marker, stamp and lineage. No I/O.
 */
#ifndef SYNC_RULES_RECONCILE_H
#define SYNC_RULES_RECONCILE_H

#include "sync/rules/diff.h"

/* The plan for one comparison. The caller sets the parameters and zeroes the
 * rest. targets contains source and wrong_markers. */
struct reconcile {
	/* Parameters. */
	target_set targets; /* of the zone; all have been transferred */
	size_t source;
	bool is_synced; /* the zone has markers and stamps */
	const struct name_hash *only_name; /* NULL: the whole zone */
	uint64_t start_version; /* higher ones are newer than the command */

	/* Results. */
	struct marker marker; /* the correct one; zeroed if there is none */
	target_set wrong_markers; /* targets whose marker must be replaced */
	size_t nnames; /* names that differ, or have invalid metadata */
	size_t nlost[CONF_TARGETS_MAX]; /* names that each target loses */
	size_t nreverted; /* RRsets with a higher version than the source's */
};

/* Whether a plan removes so much that its source may be the wrong one. */
enum reconcile_risk {
	RISK_NONE,
	RISK_MASS_DELETION,
	RISK_EMPTY_ZONE,
	RISK_UNDONE_UPDATE /* the source has missed an update */
};

/* Raises start_version to the versions that are ahead of now_ms (Unix time).
 * Call it for the command's first comparison only. */
void reconcile_skip_future(struct reconcile *reconcile, const struct diff *diff,
    uint64_t now_ms);
/*
 * Sets reconcile->marker to the source's marker, or to another target's if the
 * source has no final one. Sets reconcile->wrong_markers to the targets whose
 * marker is malformed or of another lineage (doc/design/SYNC.md 2, rule 2).
 * Does nothing if the zone is not synced.
 */
void reconcile_markers(struct reconcile *reconcile, const struct diff *diff);
/*
 * Plans a name, after reconcile_markers(): sets name->is_selected,
 * name->repair, and "wanted" in its records and its metadata. A new version is
 * made from now_ms (Unix time) and random.
 */
void reconcile_name(struct reconcile *reconcile, const struct diff *diff,
    struct diff_name *name, uint64_t now_ms, uint32_t random);
/* Returns the risk of a plan for a whole zone, after reconcile_name(). A mass
 * deletion is as in doc/design/SYNC.md 2, rule 7, or affects most names. */
enum reconcile_risk reconcile_find_risk(const struct reconcile *reconcile,
    const struct diff *diff);

#endif
