/* SPDX-License-Identifier: ISC */
/*
 * The decisions of an anti-entropy pass (worker/pass/pass.h), in the order in
 * which it needs them: the state of each copy of the zone, the repairs, the
 * markers to write, and the result. sync/rules/version.h defines markers,
 * lineage and the floor. No I/O. Sets of targets are bit masks; arrays are
 * indexed by target.
 */
#ifndef SYNC_RULES_PLAN_H
#define SYNC_RULES_PLAN_H

#include "sync/rules/edit.h"
#include "sync/rules/sync_status.h"

/* Covers the updates between the last SOA query and a target's failure. */
#define PLAN_SERIAL_MARGIN 10000

/* What the comparison found on one target. Counts are numbers of names. */
struct finding {
	size_t behind;
	size_t overdue; /* behind, and no update in flight can be the cause */
	size_t conflicts;
	bool has_persistent_miss; /* a name was overdue in both transfers */
	/* Examples, chosen by the lowest hash so that each pass has the
	 * same. */
	const struct diff_name *sample; /* behind */
	const struct diff_name *conflict;
	/* The targets that differ from this one at that conflict; the empty set
	 * if this one's stamp is malformed. */
	target_set opponents;
	/* By other target: the conflicts that have no records there, and those
	 * that have other records there. */
	uint32_t nextra[CONF_TARGETS_MAX], ndifferent[CONF_TARGETS_MAX];
};

/* The caller sets the parameters and zeroes the rest. */
struct plan {
	/* Parameters. */
	target_set targets; /* that serve the zone */
	target_set enabled; /* those of them that are not disabled */
	size_t edit_source; /* see conf_edit_source() */
	target_set uninterrupted; /* see struct edit_view */
	uint64_t start_us; /* of the pass, by mono_us() */
	struct edit_state *edits; /* updated by plan_repairs() */
	/* The lineage and the floor that earlier passes saw; updated. */
	struct marker known;
	/* The targets that were read when this one was found in conflict; the
	 * empty set if it is not. Updated by plan_repairs(). */
	target_set *witnesses;
	/* Higher versions may still be on their way to the target. */
	uint64_t in_flight_above[CONF_TARGETS_MAX];

	/* Results of plan_classify(). */
	struct copies copies;
	target_set read; /* the current and the joining copies */
	bool is_comparable; /* they can repair each other */

	/* Results of plan_repairs(). */
	struct edit_view edit_view;
	struct finding findings[CONF_TARGETS_MAX];
	uint64_t oldest_missing; /* lowest version to write, or UINT64_MAX */
	target_set unfilled; /* may be missing a version up to top.synced */
};

/* The markers to write after the repairs. */
struct marker_plan {
	target_set targets;
	struct marker markers[CONF_TARGETS_MAX]; /* for all that were read */
	bool is_checkpoint; /* they have the same versions for all targets */
	bool may_purge; /* no marker changes: stamps up to the floor can go */
};

/* Classifies the copies, given the targets that were transferred. */
void plan_classify(
    struct plan *plan, const struct marker *markers, target_set transferred);
/* Returns whether a target was transferred, and takes no clients' updates. */
bool plan_is_outdated(const struct plan *plan, size_t target);
/* Returns whether all targets of the zone were compared. */
bool plan_is_complete(const struct plan *plan);

/*
 * Returns whether to raise the serial of a target that has lost updates, so
 * that its secondaries transfer the zone again, and sets *raised. highest is
 * the highest serial seen there, and now_s is Unix time.
 */
bool plan_serial(
    uint32_t serial, uint32_t highest, uint64_t now_s, uint32_t *raised);
/* Plans the repair of each name in diff (sync/rules/merge.h), and fills the
 * findings. Requires plan->is_comparable. */
void plan_repairs(struct plan *plan, struct diff *diff);
/* After the repairs, completes the plan in diff_name.raise. Returns the targets
 * that get a new version of any name. */
target_set plan_versions(const struct plan *plan, struct diff *diff);
/* Returns the targets that this pass verifies; see struct edit_view. */
target_set plan_uninterrupted(const struct plan *plan);
/* Returns the marker with which a joining copy is filled. */
struct marker plan_join(
    const struct plan *plan, const struct marker *own, uint64_t nonce);
/* Plans the markers of a pass that began at start_ms (Unix time). A new lineage
 * is taken from random. */
struct marker_plan plan_markers(const struct plan *plan,
    const struct marker *markers, uint64_t start_ms, uint64_t random);

/* Returns whether the pass can verify targets: it compared all of them, or one
 * of those in "compared", which have missed nothing since they were. */
bool plan_is_conclusive(const struct plan *plan, target_set compared);
/* Returns whether an earlier conflict of the target stands, because this pass
 * has not compared it with all targets that could show it. */
bool plan_has_earlier_conflict(const struct plan *plan, size_t target);
/* Returns the state of a target that has not failed, and has this marker. */
enum sync_state plan_result(const struct plan *plan, size_t target,
    const struct marker *marker, bool is_conclusive);
/* Returns whether the target lacks only updates that may still be in flight.
 * Its previous state then stands. */
bool plan_is_catching_up(const struct plan *plan, size_t target);

#endif
