/* SPDX-License-Identifier: ISC */
#include "sync/rules/plan.h"

#include <assert.h>

void
plan_classify(
    struct plan *plan, const struct marker *markers, target_set transferred)
{
	const struct marker *top = &plan->copies.top;
	bool is_same_lineage;

	assert(targets_contain_all(plan->targets, transferred));
	plan->copies =
	    marker_classify(markers, transferred, plan->enabled, &plan->known);
	plan->read = plan->copies.current | plan->copies.joining;
	/* Restored targets wait for one that has everything up to the floor. */
	plan->is_comparable =
	    targets_overlap(plan->copies.writable, plan->read);

	/* Only all targets together can lower the floor or change the
	 * lineage. */
	is_same_lineage = !marker_is_final(&plan->known) ||
			  top->lineage == plan->known.lineage;
	if (plan->read == plan->targets ||
	    (is_same_lineage && top->purged > plan->known.purged))
		plan->known = *top;
}

bool
plan_is_outdated(const struct plan *plan, size_t target)
{
	target_set transferred = plan->read | plan->copies.unrelated;

	return targets_contain(
	    targets_without(transferred, plan->copies.writable), target);
}

bool
plan_is_complete(const struct plan *plan)
{
	return plan->is_comparable && plan->read == plan->targets;
}

bool
plan_serial(uint32_t serial, uint32_t highest, uint64_t now_s, uint32_t *raised)
{
	bool is_current_time =
	    serial + TSIG_FUDGE_S >= now_s && serial <= now_s + TSIG_FUDGE_S;

	if (dns_serial_is_lower(highest, serial))
		highest = serial;
	*raised = highest + PLAN_SERIAL_MARGIN;
	/* A server that takes serials from its clock would lower it again. */
	return !is_current_time;
}

/* Returns whether name replaces a finding's example, which may be NULL. */
static bool
is_better_example(const struct diff_name *name, const struct diff_name *example)
{
	return example == NULL ||
	       memcmp(&name->hash, &example->hash, sizeof(name->hash)) < 0;
}

/* Returns the targets whose records of a name differ from those of target. */
static target_set
find_differing(const struct diff_name *name, size_t target)
{
	const struct diff_record *rrset;
	target_set differing = TARGETS_EMPTY;

	for (rrset = name->records; rrset != NULL;
	     rrset = diff_next_rrset(rrset))
		differing |= diff_rrset_differing(rrset, target);
	return differing;
}

/* Counts a name at which target t is in conflict with these opponents. */
static void
add_conflict(struct plan *plan, size_t t, const struct diff_name *name,
    target_set opponents)
{
	struct finding *finding = &plan->findings[t];
	const struct diff_record *record;
	target_set having = TARGETS_EMPTY;
	size_t other;

	finding->conflicts++;
	if (is_better_example(name, finding->conflict)) {
		finding->conflict = name;
		finding->opponents = opponents;
	}
	for (record = name->records; record != NULL; record = record->next)
		having |= record->targets;
	if (!targets_contain(having, t))
		return;
	TARGETS_FOREACH (other, opponents) {
		if (targets_contain(having, other))
			finding->ndifferent[other]++;
		else
			finding->nextra[other]++;
	}
}

/* Returns the targets that a later pass repairs because of an edit. */
static target_set
find_awaiting_edit(const struct plan *plan, const struct diff_name *name)
{
	const struct diff_record *record;
	target_set targets = TARGETS_EMPTY;

	if (name->verdict == NAME_EDITED_AGAIN)
		return plan->read & find_differing(name, plan->edit_source);
	for (record = name->records; record != NULL; record = record->next)
		targets |= record->edited;
	return targets;
}

static void
add_behind(struct plan *plan, const struct diff_name *name,
    const struct merge_result *merged)
{
	size_t t;

	TARGETS_FOREACH (t, targets_without(find_awaiting_edit(plan, name),
				name->repair.targets)) {
		plan->findings[t].behind++;
		plan->findings[t].overdue++;
	}
	TARGETS_FOREACH (t, name->repair.targets) {
		struct finding *finding = &plan->findings[t];

		finding->behind++;
		if (is_better_example(name, finding->sample))
			finding->sample = name;
		if (merged->oldest_missing > plan->in_flight_above[t])
			continue;
		finding->overdue++;
		if (name->is_persistent)
			finding->has_persistent_miss = true;
	}
}

/* Keeps a name without a version on these targets: they get neither its stamp
 * nor the marker. */
static void
postpone_join(struct plan *plan, struct diff_name *name, target_set targets)
{
	if (targets_is_empty(targets))
		return;
	name->repair.targets = targets_without(name->repair.targets, targets);
	plan->unfilled |= targets;
	plan->oldest_missing = 0;
}

static void
plan_name(struct plan *plan, const struct diff *diff, struct diff_name *name)
{
	struct merge_result merged;
	size_t t;

	name->verdict =
	    edit_judge_name(plan->edits, &plan->edit_view, diff, name, &merged);
	assert(targets_contain_all(plan->read, name->repair.targets));
	postpone_join(
	    plan, name, edit_find_endangered(&plan->edit_view, diff, name));
	plan->oldest_missing =
	    version_min(plan->oldest_missing, merged.oldest_missing);
	if (merged.oldest_missing <= plan->copies.top.synced)
		plan->unfilled |= name->repair.targets;
	add_behind(plan, name, &merged);
	TARGETS_FOREACH (t, merged.malformed)
		add_conflict(plan, t, name, 0);
	/* The next pass shows whether more than the edit differs. */
	if (name->verdict == NAME_EDITED || name->verdict == NAME_EDITED_AGAIN)
		return;
	TARGETS_FOREACH (t, merged.conflicts)
		add_conflict(
		    plan, t, name, find_differing(name, t) & merged.conflicts);
}

void
plan_repairs(struct plan *plan, struct diff *diff)
{
	size_t i, t;

	assert(plan->is_comparable);
	plan->edit_view = (struct edit_view){.source = plan->edit_source,
	    .read = plan->read,
	    .current = plan->copies.current,
	    .uninterrupted = plan->uninterrupted,
	    .is_complete = plan_is_complete(plan),
	    .top = plan->copies.top,
	    .now_us = plan->start_us};
	TARGETS_FOREACH (t, plan->read) {
		if (diff->markers[t].has_edit_right)
			targets_add(&plan->edit_view.flagged, t);
	}
	edit_begin_pass(plan->edits, &plan->edit_view, diff);

	plan->oldest_missing = UINT64_MAX;
	for (i = 0; i < diff->count; i++)
		plan_name(plan, diff, &diff->names[i]);
	TARGETS_FOREACH (t, plan->read) {
		if (plan->findings[t].conflicts > 0)
			plan->witnesses[t] |= plan->read;
		else if (!plan_has_earlier_conflict(plan, t))
			plan->witnesses[t] = 0;
	}
}

target_set
plan_uninterrupted(const struct plan *plan)
{
	bool has_other_flag = !targets_contain_all(
	    targets_only(plan->edit_source), plan->edit_view.flagged);
	target_set uninterrupted = TARGETS_EMPTY;
	size_t t;

	/* A flag that is still being removed must not pass for a new one. */
	if (!plan_is_complete(plan) || has_other_flag)
		return TARGETS_EMPTY;
	TARGETS_FOREACH (t, plan->copies.current) {
		if (plan->findings[t].overdue == 0)
			targets_add(&uninterrupted, t);
	}
	return uninterrupted;
}

/* Joining copies */

/*
 * Rule 8 (Join). Write a nonce, fill the copy, and raise the version of what it
 * refuses (raise_refused). Then it gets the marker (find_filled), and is an
 * ordinary copy. Until then it keeps its own SYNCED, so the ordinary repair
 * fills it.
 */
struct marker
plan_join(const struct plan *plan, const struct marker *own, uint64_t nonce)
{
	struct marker filling = plan->copies.top;

	filling.synced = own->synced;
	filling.nonce = nonce;
	return filling;
}

/* Returns the targets that have the highest version of every type of a name. */
static target_set
find_holders(const struct plan *plan, const struct diff *diff,
    const struct diff_name *name)
{
	struct diff_versions versions;
	target_set holders = TARGETS_EMPTY;
	size_t t;

	diff_read_versions(
	    diff, name, plan->read, plan->copies.top.purged, &versions);
	TARGETS_FOREACH (t, versions.valid) {
		if (version_stamps_equal(
			&versions.held[t], &name->repair.stamp))
			targets_add(&holders, t);
	}
	return holders;
}

/*
 * Plans a version above SYNCED for the RRsets that joining copies have refused,
 * on the holders. Such a copy can then get the marker, and stays behind on
 * them. A version would decide a conflict, so none is planned while a target
 * keeps other records.
 */
static void
raise_refused(
    const struct plan *plan, const struct diff *diff, struct diff_name *name)
{
	target_set refusing = name->repair.refused & plan->copies.joining,
		   holders;
	uint64_t synced = plan->copies.top.synced;
	struct stamp stamp = name->repair.stamp;
	const struct diff_record *rrset;
	bool fits = true;
	size_t first;

	if (targets_is_empty(refusing) ||
	    (holders = find_holders(plan, diff, name)) == 0)
		return;
	first = targets_first(holders);
	for (rrset = name->records; rrset != NULL;
	     rrset = diff_next_rrset(rrset)) {
		target_set changing = diff_rrset_changes(rrset);
		target_set keeping =
		    holders | (targets_without(plan->read, changing));

		if (!targets_overlap(changing, refusing) ||
		    version_of(&stamp, rrset->type) > synced)
			continue;
		if (targets_overlap(
			diff_rrset_differing(rrset, first), keeping))
			return;
		fits &=
		    version_raise(&stamp, rrset->type, version_after(synced));
	}
	if (!fits && name->verdict != NAME_BEHIND)
		return;
	if (!fits)
		(void)version_raise(&stamp, TYPE_ANY,
		    version_after(version_max(version_newest(&stamp), synced)));
	if (version_stamps_equal(&stamp, &name->repair.stamp))
		return;
	name->raise.targets = holders;
	name->raise.stamp = stamp;
}

target_set
plan_versions(const struct plan *plan, struct diff *diff)
{
	target_set targets = TARGETS_EMPTY;
	size_t i;

	for (i = 0; i < diff->count; i++) {
		struct diff_name *name = &diff->names[i];

		/* A target that was not read may have other records at the
		 * holders' version. */
		if (targets_is_empty(name->raise.targets) &&
		    plan_is_complete(plan))
			raise_refused(plan, diff, name);
		targets |= name->raise.targets;
	}
	return targets;
}

/* Returns the copies that have been filled. They get the marker of the current
 * ones. That advances nothing, so it need not wait for the other targets. */
static target_set
find_filled(const struct plan *plan)
{
	return !targets_is_empty(plan->copies.current)
		   ? plan->copies.joining & ~plan->unfilled
		   : 0;
}

/* Markers and results */

/* Returns the targets whose marker is to have the right to edit. */
static target_set
find_entitled(const struct plan *plan)
{
	bool is_in_sync = true;
	size_t t;

	TARGETS_FOREACH (t, plan->read) {
		if (plan->findings[t].conflicts > 0)
			is_in_sync = false;
	}
	/* If its holder were restored, an RRset that the source refuses would
	 * look like one that it has deleted. */
	TARGETS_FOREACH (t, targets_only(plan->edit_source)) {
		if (plan->findings[t].has_persistent_miss)
			is_in_sync = false;
	}
	return edit_plan_flags(plan->edits, &plan->edit_view, is_in_sync);
}

/* Returns whether a copy keeps its nonce after the fill. That protects the
 * records which it has brought from a right to edit that was granted while the
 * copy was not configured as a target. */
static bool
is_unresolved(const struct plan *plan, size_t t, const struct marker *own)
{
	bool has_conflict = plan->findings[t].conflicts > 0;

	if (marker_is_unresolved(own))
		return has_conflict || !plan_is_complete(plan);
	return has_conflict && marker_is_unversioned(own) &&
	       plan->edit_source != TARGET_NONE && plan->edit_view.flagged == 0;
}

struct marker_plan
plan_markers(const struct plan *plan, const struct marker *markers,
    uint64_t start_ms, uint64_t random)
{
	struct marker next =
	    marker_checkpoint(markers, plan->targets, start_ms, random);
	target_set filled = find_filled(plan), entitled = find_entitled(plan);
	struct marker_plan planned = {.targets = 0};
	size_t t;

	assert(plan->is_comparable);
	planned.is_checkpoint =
	    plan_is_complete(plan) && plan->oldest_missing > next.synced;
	TARGETS_FOREACH (t, plan->read) {
		struct marker *new = &planned.markers[t];

		if (planned.is_checkpoint)
			*new = next;
		else if (targets_contain(filled, t))
			*new = plan->copies.top;
		else
			*new = markers[t];
		if (targets_contain(plan->copies.current | filled, t))
			new->nonce = is_unresolved(plan, t, &markers[t])
					 ? markers[t].nonce
					 : 0;
		new->has_edit_right =
		    targets_contain(entitled, t) && marker_exists(new);
		if (!marker_equal(new, &markers[t]))
			targets_add(&planned.targets, t);
	}
	planned.may_purge = planned.is_checkpoint && planned.targets == 0;
	return planned;
}

bool
plan_is_conclusive(const struct plan *plan, target_set compared)
{
	if (!plan->is_comparable || !marker_is_final(&plan->copies.top))
		return false;
	return plan_is_complete(plan) || targets_overlap(plan->read, compared);
}

bool
plan_has_earlier_conflict(const struct plan *plan, size_t target)
{
	target_set compared = plan->is_comparable ? plan->read : 0;

	return (plan->witnesses[target] & ~compared) != 0;
}

enum sync_state
plan_result(const struct plan *plan, size_t target, const struct marker *marker,
    bool is_conclusive)
{
	const struct finding *finding = &plan->findings[target];

	if (finding->behind > 0 || !marker_covers(marker, plan->known.purged))
		return SYNC_BEHIND;
	if (plan_has_earlier_conflict(plan, target))
		return SYNC_CONFLICT;
	if (!is_conclusive)
		return SYNC_UNVERIFIED;
	if (finding->conflicts > 0)
		return SYNC_CONFLICT;
	/* An edit that follows a successful "wait" must be replicated. */
	if (target == plan->edit_source && plan->edits->right != RIGHT_HELD)
		return SYNC_UNVERIFIED;
	return SYNC_IN_SYNC;
}

bool
plan_is_catching_up(const struct plan *plan, size_t target)
{
	const struct finding *finding = &plan->findings[target];

	return finding->behind > 0 && finding->overdue == 0 &&
	       finding->conflicts == 0;
}
