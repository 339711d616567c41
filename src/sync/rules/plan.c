/* SPDX-License-Identifier: ISC */
#include "sync/rules/plan.h"

#include <assert.h>

void
plan_classify(
    struct plan *p, const struct marker *markers, uint32_t transferred)
{
	const struct marker *top = &p->copies.top;
	bool is_same_lineage;

	assert((transferred & ~p->targets) == 0);
	p->copies =
	    marker_classify(markers, transferred, p->enabled, &p->known);
	p->read = p->copies.current | p->copies.joining;
	/* Restored targets wait for one that has everything up to the floor. */
	p->is_comparable = (p->copies.writable & p->read) != 0;

	/* Only all targets together can lower the floor or change the lineage.
	 */
	is_same_lineage =
	    !marker_is_final(&p->known) || top->lineage == p->known.lineage;
	if (p->read == p->targets ||
	    (is_same_lineage && top->purged > p->known.purged))
		p->known = *top;
}

bool
plan_is_outdated(const struct plan *p, size_t target)
{
	uint32_t transferred = p->read | p->copies.unrelated;

	return targets_contain(transferred & ~p->copies.writable, target);
}

bool
plan_is_complete(const struct plan *p)
{
	return p->is_comparable && p->read == p->targets;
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

/* Returns whether n replaces a finding's example, which may be NULL. */
static bool
is_better_example(const struct diff_name *n, const struct diff_name *example)
{
	return example == NULL ||
	       memcmp(&n->hash, &example->hash, sizeof(n->hash)) < 0;
}

/* Returns the targets whose records of a name differ from those of target. */
static uint32_t
find_differing(const struct diff_name *n, size_t target)
{
	const struct diff_record *rrset;
	uint32_t differing = 0;

	for (rrset = n->records; rrset != NULL; rrset = diff_next_rrset(rrset))
		differing |= diff_rrset_differing(rrset, target);
	return differing;
}

/* Counts a name at which target t is in conflict with these opponents. */
static void
add_conflict(
    struct plan *p, size_t t, const struct diff_name *n, uint32_t opponents)
{
	struct finding *f = &p->findings[t];
	const struct diff_record *r;
	uint32_t having = 0;
	size_t other;

	f->conflicts++;
	if (is_better_example(n, f->conflict)) {
		f->conflict = n;
		f->opponents = opponents;
	}
	for (r = n->records; r != NULL; r = r->next)
		having |= r->targets;
	if (!targets_contain(having, t))
		return;
	TARGETS_FOREACH (other, opponents) {
		if (targets_contain(having, other))
			f->ndifferent[other]++;
		else
			f->nextra[other]++;
	}
}

/* Returns the targets that a later pass repairs because of an edit. */
static uint32_t
find_awaiting_edit(const struct plan *p, const struct diff_name *n)
{
	const struct diff_record *r;
	uint32_t targets = 0;

	if (n->verdict == NAME_EDITED_AGAIN)
		return p->read &
		       find_differing(n, targets_next(p->edit_source, 0));
	for (r = n->records; r != NULL; r = r->next)
		targets |= r->edited;
	return targets;
}

static void
add_behind(
    struct plan *p, const struct diff_name *n, const struct merge_result *m)
{
	size_t t;

	TARGETS_FOREACH (t, find_awaiting_edit(p, n) & ~n->repair.targets) {
		p->findings[t].behind++;
		p->findings[t].overdue++;
	}
	TARGETS_FOREACH (t, n->repair.targets) {
		struct finding *f = &p->findings[t];

		f->behind++;
		if (is_better_example(n, f->sample))
			f->sample = n;
		if (m->oldest_missing > p->in_flight_above[t])
			continue;
		f->overdue++;
		if (n->is_persistent)
			f->has_persistent_miss = true;
	}
}

static void
plan_name(struct plan *p, const struct diff *d, struct diff_name *n)
{
	struct merge_result m;
	size_t t;

	n->verdict = edit_judge_name(p->edits, &p->edit_view, d, n, &m);
	assert((n->repair.targets & ~p->read) == 0);
	p->oldest_missing = version_min(p->oldest_missing, m.oldest_missing);
	if (m.oldest_missing <= p->copies.top.synced)
		p->unfilled |= n->repair.targets;
	add_behind(p, n, &m);
	TARGETS_FOREACH (t, m.malformed)
		add_conflict(p, t, n, 0);
	/* The next pass shows whether more than the edit differs. */
	if (n->verdict == NAME_EDITED || n->verdict == NAME_EDITED_AGAIN)
		return;
	TARGETS_FOREACH (t, m.conflicts)
		add_conflict(p, t, n, find_differing(n, t) & m.conflicts);
}

void
plan_repairs(struct plan *p, struct diff *d)
{
	size_t i, t;

	assert(p->is_comparable);
	p->edit_view = (struct edit_view){.source = p->edit_source,
	    .read = p->read,
	    .current = p->copies.current,
	    .verified = p->verified,
	    .is_complete = plan_is_complete(p),
	    .top = p->copies.top,
	    .now_us = p->start_us};
	TARGETS_FOREACH (t, p->read) {
		if (d->markers[t].has_edit_right)
			p->edit_view.flagged |= target_bit(t);
	}
	edit_begin_pass(p->edits, &p->edit_view, d);

	p->oldest_missing = UINT64_MAX;
	for (i = 0; i < d->count; i++)
		plan_name(p, d, &d->names[i]);
	TARGETS_FOREACH (t, p->read) {
		if (p->findings[t].conflicts > 0)
			p->witnesses[t] |= p->read;
		else if (!plan_has_earlier_conflict(p, t))
			p->witnesses[t] = 0;
	}
}

uint32_t
plan_verified(const struct plan *p)
{
	bool has_other_flag = (p->edit_view.flagged & ~p->edit_source) != 0;
	uint32_t verified = 0;
	size_t t;

	/* A flag that is still being removed must not pass for a new one. */
	if (!plan_is_complete(p) || has_other_flag)
		return 0;
	TARGETS_FOREACH (t, p->copies.current) {
		if (p->findings[t].overdue == 0)
			verified |= target_bit(t);
	}
	return verified;
}

/* Joining copies */

/*
 * Rule 8 (Join). Write a nonce, fill the copy, and raise the version of what it
 * refuses (raise_refused). Then it gets the marker (find_filled), and is an
 * ordinary copy. Until then it keeps its own SYNCED, so the ordinary repair
 * fills it.
 */
struct marker
plan_join(const struct plan *p, const struct marker *own, uint64_t nonce)
{
	struct marker filling = p->copies.top;

	filling.synced = own->synced;
	filling.nonce = nonce;
	return filling;
}

/* Returns the targets that have the highest version of every type of a name. */
static uint32_t
find_holders(
    const struct plan *p, const struct diff *d, const struct diff_name *n)
{
	struct diff_versions versions;
	uint32_t holders = 0;
	size_t t;

	diff_read_versions(d, n, p->read, p->copies.top.purged, &versions);
	TARGETS_FOREACH (t, versions.valid) {
		if (version_stamps_equal(&versions.held[t], &n->repair.stamp))
			holders |= target_bit(t);
	}
	return holders;
}

/*
 * Plans a version above SYNCED for the RRsets that joining copies have refused,
 * on the holders. Such a copy can then get the marker, and stays behind on
 * them. If the holders differ, a version that reached only some of them would
 * decide their conflict, so none is planned.
 */
static void
raise_refused(const struct plan *p, const struct diff *d, struct diff_name *n)
{
	uint32_t refusing = n->repair.refused & p->copies.joining, holders;
	uint64_t synced = p->copies.top.synced;
	struct stamp stamp = n->repair.stamp;
	const struct diff_record *rrset;
	bool fits = true;
	size_t first;

	if (refusing == 0 || (holders = find_holders(p, d, n)) == 0)
		return;
	first = targets_next(holders, 0);
	for (rrset = n->records; rrset != NULL;
	     rrset = diff_next_rrset(rrset)) {
		if ((diff_rrset_changes(rrset) & refusing) == 0 ||
		    version_of(&stamp, rrset->type) > synced)
			continue;
		if ((diff_rrset_differing(rrset, first) & holders) != 0)
			return;
		fits &=
		    version_raise(&stamp, rrset->type, version_after(synced));
	}
	if (!fits && (find_differing(n, first) & holders) != 0)
		return;
	if (!fits)
		(void)version_raise(&stamp, TYPE_ANY,
		    version_after(version_max(version_newest(&stamp), synced)));
	if (version_stamps_equal(&stamp, &n->repair.stamp))
		return;
	n->raise.targets = holders;
	n->raise.stamp = stamp;
}

uint32_t
plan_versions(const struct plan *p, struct diff *d)
{
	uint32_t targets = 0;
	size_t i;

	for (i = 0; i < d->count; i++) {
		struct diff_name *n = &d->names[i];

		/* A target that was not read may have other records at the
		 * holders' version. */
		if (n->raise.targets == 0 && plan_is_complete(p))
			raise_refused(p, d, n);
		targets |= n->raise.targets;
	}
	return targets;
}

/* Returns the copies that have been filled. They get the marker of the current
 * ones. That advances nothing, so it need not wait for the other targets. */
static uint32_t
find_filled(const struct plan *p)
{
	return p->copies.current != 0 ? p->copies.joining & ~p->unfilled : 0;
}

/* Markers and results */

/* Returns the targets whose marker is to have the right to edit. */
static uint32_t
find_entitled(const struct plan *p)
{
	bool is_in_sync = true;
	size_t t;

	TARGETS_FOREACH (t, p->read) {
		if (p->findings[t].conflicts > 0)
			is_in_sync = false;
	}
	/* If its holder were restored, an RRset that the source refuses would
	 * look like one that it has deleted. */
	TARGETS_FOREACH (t, p->edit_source) {
		if (p->findings[t].has_persistent_miss)
			is_in_sync = false;
	}
	return edit_plan_flags(p->edits, &p->edit_view, is_in_sync);
}

struct marker_plan
plan_markers(const struct plan *p, const struct marker *markers,
    uint64_t start_ms, uint64_t random)
{
	struct marker next =
	    marker_checkpoint(markers, p->targets, start_ms, random);
	uint32_t filled = find_filled(p), entitled = find_entitled(p);
	struct marker_plan plan = {.targets = 0};
	size_t t;

	assert(p->is_comparable);
	plan.is_checkpoint =
	    plan_is_complete(p) && p->oldest_missing > next.synced;
	TARGETS_FOREACH (t, p->read) {
		struct marker *new = &plan.markers[t];

		if (plan.is_checkpoint)
			*new = next;
		else if (targets_contain(filled, t))
			*new = p->copies.top;
		else
			*new = markers[t];
		new->has_edit_right =
		    targets_contain(entitled, t) && marker_exists(new);
		if (!marker_equal(new, &markers[t]))
			plan.targets |= target_bit(t);
	}
	plan.may_purge = plan.is_checkpoint && plan.targets == 0;
	return plan;
}

bool
plan_is_conclusive(const struct plan *p, uint32_t compared)
{
	if (!p->is_comparable || !marker_is_final(&p->copies.top))
		return false;
	return plan_is_complete(p) || (p->read & compared) != 0;
}

bool
plan_has_earlier_conflict(const struct plan *p, size_t target)
{
	uint32_t compared = p->is_comparable ? p->read : 0;

	return (p->witnesses[target] & ~compared) != 0;
}

enum sync_state
plan_result(const struct plan *p, size_t target, const struct marker *marker,
    bool is_conclusive)
{
	const struct finding *f = &p->findings[target];

	if (f->behind > 0 || !marker_covers(marker, p->known.purged))
		return SYNC_BEHIND;
	if (plan_has_earlier_conflict(p, target))
		return SYNC_CONFLICT;
	if (!is_conclusive)
		return SYNC_UNVERIFIED;
	if (f->conflicts > 0)
		return SYNC_CONFLICT;
	/* An edit that follows a successful "wait" must be replicated. */
	if (targets_contain(p->edit_source, target) &&
	    p->edits->right != RIGHT_HELD)
		return SYNC_UNVERIFIED;
	return SYNC_IN_SYNC;
}

bool
plan_is_catching_up(const struct plan *p, size_t target)
{
	const struct finding *f = &p->findings[target];

	return f->behind > 0 && f->overdue == 0 && f->conflicts == 0;
}
