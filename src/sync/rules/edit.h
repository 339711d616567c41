/* SPDX-License-Identifier: ISC */
/*
 * Direct edits (sync_edits_from). An RRset that differs at equal versions has
 * been edited on some target. It gets a higher version on the zone's "source",
 * and the ordinary repair then copies it to the others.
 *
 * Lost data looks like an edit. So the source needs the "right to edit", a flag
 * in its marker that is lost together with the marker.
 *
 * No I/O, but allocates. Sets of targets are bit masks; times are those of
 * mono_us(). Ownership: the caller, who zeroes struct edit_state and calls
 * edit_free().
 */
#ifndef SYNC_RULES_EDIT_H
#define SYNC_RULES_EDIT_H

#include "sync/rules/merge.h"

/* The source may delete RRsets of this many names at once, or of a tenth. */
#define EDIT_DELETIONS_ALLOWED 10
#define EDIT_DELETIONS_DIVISOR 10
/* Versions that one edit gets before it is a conflict: some server cannot store
 * it. More than one, because that server may just have been edited again. */
#define EDIT_ATTEMPTS_MAX 3
/* A right that was taken from another target is not used for this long, so that
 * a daemon which still names that target can contest it: two rounds of
 * polls. */
#define EDIT_DELAY_US 10000000

/* Whether the source has the right to edit, or else why it does not. */
enum edit_right {
	RIGHT_NONE, /* not granted yet, or lost */
	RIGHT_HELD,
	RIGHT_DELAYED, /* granted, but see EDIT_DELAY_US */
	RIGHT_REVOKED, /* this pass removes the flag from some target */
	RIGHT_CONTESTED /* another daemon has given it to another target */
};

/* What passes remember of one zone's edits. */
struct edit_state {
	enum edit_right right; /* as of the last pass */
	bool must_revoke; /* the source's flag has yet to be removed */
	uint64_t delayed_until_us;
	/* By digest of the source's RRset: the versions that it has got. */
	struct name_sums attempts;
};

/* What a pass has read. */
struct edit_view {
	size_t source; /* TARGET_NONE without sync_edits_from */
	target_set read;
	target_set current; /* those of them with a current copy */
	target_set flagged; /* those of them with the right in their marker */
	/* A pass has found them in sync, and they have since neither lost a
	 * connection nor lowered their serial. So they were not restored. */
	target_set uninterrupted;
	bool is_complete; /* all targets were read */
	struct marker top; /* see struct copies */
	uint64_t now_us;
};

/* Sets edits->right for a new comparison. Call before the functions below. */
void edit_begin_pass(struct edit_state *edits, const struct edit_view *view,
    const struct diff *diff);
/* Plans the repair of a name (sync/rules/merge.h), and a new version for its
 * edited RRsets. Sets *merged, and returns the verdict. */
enum name_verdict edit_judge_name(const struct edit_state *edits,
    const struct edit_view *view, const struct diff *diff,
    struct diff_name *name, struct merge_result *merged);
/*
 * Returns the targets that came without a marker, and have brought a record of
 * this name that the source lacks. With a version, that record would count as
 * an edit, and be removed. Returns the empty set once the source is known to be
 * without the right to edit.
 */
target_set edit_find_endangered(const struct edit_view *view,
    const struct diff *diff, const struct diff_name *name);
/* Counts that the source has accepted name->raise. */
void edit_count_attempt(struct edit_state *edits, const struct edit_view *view,
    const struct diff_name *name);
/* Returns the targets whose marker is to have the flag after the pass.
 * is_in_sync: there is no conflict, and the source is missing nothing. */
target_set edit_plan_flags(const struct edit_state *edits,
    const struct edit_view *view, bool is_in_sync);
/* Notes that the source has accepted a marker without the flag. A flag that a
 * later pass finds there is a new grant, by another daemon. */
void edit_note_revoked(struct edit_state *edits);
/* Frees what edits points to. */
void edit_free(struct edit_state *edits);

#endif
