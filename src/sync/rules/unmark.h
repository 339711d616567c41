/* SPDX-License-Identifier: ISC */
/*
 * The decisions of "ddns-muxctl unmark": which records are markers and stamps
 * (doc/design/SYNC.md 4), and in which order they are deleted. No I/O.
 */
#ifndef SYNC_RULES_UNMARK_H
#define SYNC_RULES_UNMARK_H

#include "sync/rules/metadata.h"

/*
 * Each step ends on all targets before the next begins, because a daemon may be
 * started after an interruption. Suppose that the edit source has missed an
 * update. If the other target lost its stamp while the markers remained, the
 * update would be undone as an edit. If the source's older stamp were the last
 * one left, the older records would win.
 * Test: test_daemon_loses_no_update_after_an_interruption.
 */
enum unmark_step {
	UNMARK_MARKERS,
	UNMARK_OLDER_STAMPS, /* another target has a newer stamp of the name */
	UNMARK_NEWEST_STAMPS
};

/* A marker or a stamp on one target. */
struct unmark_record {
	size_t target;
	enum unmark_step step;
	struct marker marker; /* zeroed for a stamp */
	struct name_hash hash; /* zeroed for a marker */
	uint64_t version; /* the newest of a stamp */
};

/*
 * Fills *record from a target's record with a lower-case owner at or below
 * _ddns-mux.ZONE. Returns false unless the owner, the type and the data all are
 * those of a marker, or of a stamp.
 */
bool unmark_parse(const struct name *zone, size_t target, const struct rr *rr,
    struct unmark_record *record);
/* Compares two struct unmark_record for qsort(), to group the stamps of each
 * name with the newest first. */
int unmark_order_versions(const void *first, const void *second);
/* Moves each stamp that is not the newest of its name to UNMARK_OLDER_STAMPS.
 * The records must be sorted by unmark_order_versions(). */
void unmark_find_older(struct unmark_record *records, size_t count);
/* Compares two struct unmark_record for qsort(), in the order of their
 * deletion: by step, and then by target. */
int unmark_order_deletions(const void *first, const void *second);

#endif
