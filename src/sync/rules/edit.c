/* SPDX-License-Identifier: ISC */
#include "sync/rules/edit.h"

#include <assert.h>

#include "lib/base/siphash.h"

/* Returns the targets that have the source's version of an RRset but other
 * records, or none if the source is behind. */
static target_set
find_edited(const struct diff_versions *versions,
    const struct diff_record *rrset, size_t source)
{
	target_set newest = diff_find_newest(versions, rrset->type);

	if (!targets_contain(newest, source))
		return TARGETS_EMPTY;
	return newest & diff_rrset_differing(rrset, source);
}

/* The right to edit */

/* Returns whether the source lacks an RRset, and no version of its own says
 * that it was deleted. */
static bool
is_lacking(const struct diff_versions *versions,
    const struct diff_record *rrset, size_t source)
{
	target_set have = diff_rrset_targets(rrset);

	return !targets_contain(have, source) &&
	       targets_overlap(have, diff_find_newest(versions, rrset->type));
}

/*
 * Returns whether edits delete RRsets while the source lacks too many. Those
 * that it lacks together with their stamps count too: they are no edits, but
 * may belong to the same loss.
 */
static bool
is_mass_deletion(const struct edit_view *view, const struct diff *diff)
{
	size_t i, t, source = view->source, nlacking = 0, nowners = 0;
	const struct diff_record *rrset;
	struct diff_versions versions;
	bool has_deletion = false;

	for (i = 0; i < diff->count; i++) {
		bool has_lacking = false;

		diff_read_versions(diff, &diff->names[i], view->read,
		    view->top.purged, &versions);
		for (rrset = diff->names[i].records; rrset != NULL;
		     rrset = diff_next_rrset(rrset)) {
			if (!is_lacking(&versions, rrset, source))
				continue;
			has_lacking = true;
			if (!targets_is_empty(
				find_edited(&versions, rrset, source)))
				has_deletion = true;
		}
		if (has_lacking)
			nlacking++;
	}
	TARGETS_FOREACH (t, view->read) {
		if (diff->nowners[t] > nowners)
			nowners = diff->nowners[t];
	}
	return has_deletion && nlacking > EDIT_DELETIONS_ALLOWED &&
	       nlacking > nowners / EDIT_DELETIONS_DIVISOR;
}

target_set
edit_find_endangered(const struct edit_view *view, const struct diff *diff,
    const struct diff_name *name)
{
	bool may_be_flagged =
	    !targets_is_empty(view->flagged) ||
	    !targets_contain_all(view->read, targets_only(view->source));
	/* Until the lineage is final, the floor is still zero. */
	uint64_t floor =
	    marker_is_final(&view->top) ? view->top.purged : view->top.synced;
	target_set reference = view->current, endangered = TARGETS_EMPTY;
	const struct diff_record *record;
	struct diff_versions versions;
	size_t t;

	if (!may_be_flagged)
		return TARGETS_EMPTY;
	if (targets_contain(view->current, view->source))
		reference = targets_only(view->source);
	diff_read_versions(diff, name, view->read, view->top.purged, &versions);
	for (record = name->records; record != NULL; record = record->next) {
		if (targets_contain_all(record->targets, reference))
			continue;
		TARGETS_FOREACH (t, record->targets & versions.valid) {
			if (merge_is_unversioned(&diff->markers[t],
				version_of(&versions.held[t], record->type),
				floor))
				targets_add(&endangered, t);
		}
	}
	return endangered;
}

static bool
has_endangered_records(const struct edit_view *view, const struct diff *diff)
{
	size_t i, t;

	TARGETS_FOREACH (t, view->read) {
		if (marker_is_unresolved(&diff->markers[t]))
			return true;
	}
	for (i = 0; i < diff->count; i++) {
		if (!targets_is_empty(
			edit_find_endangered(view, diff, &diff->names[i])))
			return true;
	}
	return false;
}

/*
 * Rule 7 (Right to edit). A complete pass without conflicts grants it
 * (edit_plan_flags). It is lost with the marker, by a mass deletion, when a
 * copy brings records of its own, or to another source.
 *
 * A flag on another target is left from an earlier sync_edits_from, or from a
 * backup, and is removed. But if it has appeared on an uninterrupted target,
 * another daemon has written it. Then both flags stay, and neither counts.
 */
static enum edit_right
judge_right(struct edit_state *edits, const struct edit_view *view,
    const struct diff *diff)
{
	target_set others =
	    targets_without(view->flagged, targets_only(view->source));

	if ((targets_only(view->source) & view->read & ~view->flagged) != 0)
		edits->must_revoke = false;
	if (targets_overlap(others, view->uninterrupted))
		return RIGHT_CONTESTED;
	if (edits->right == RIGHT_CONTESTED &&
	    (!targets_is_empty(others) || !view->is_complete))
		return RIGHT_CONTESTED;
	if (!targets_is_empty(others)) {
		/* The copies may have diverged while both had a flag. */
		if (!targets_contain(view->uninterrupted, view->source))
			edits->must_revoke = true;
		edits->delayed_until_us = view->now_us + EDIT_DELAY_US;
		return RIGHT_REVOKED;
	}
	if ((targets_only(view->source) & view->flagged & view->current) == 0)
		return RIGHT_NONE;
	if (edits->must_revoke || is_mass_deletion(view, diff) ||
	    has_endangered_records(view, diff)) {
		edits->must_revoke = true;
		return RIGHT_REVOKED;
	}
	return view->now_us < edits->delayed_until_us ? RIGHT_DELAYED
						      : RIGHT_HELD;
}

target_set
edit_plan_flags(const struct edit_state *edits, const struct edit_view *view,
    bool is_in_sync)
{
	bool is_granted =
	    edits->right == RIGHT_NONE && view->is_complete && is_in_sync;

	if (edits->right == RIGHT_REVOKED)
		return edits->must_revoke
			   ? 0
			   : view->flagged & targets_only(view->source);
	/* A contest needs our flag, which stops the other daemon's edits. */
	if (is_granted || edits->right == RIGHT_CONTESTED)
		return view->flagged |
		       (targets_only(view->source) & view->current);
	return view->flagged;
}

void
edit_note_revoked(struct edit_state *edits)
{
	edits->must_revoke = false;
}

/* Attempts */

/* Returns a digest of the owner, the type, and the source's records. */
static uint64_t
digest_rrset(const struct diff_name *name, const struct diff_record *rrset,
    size_t source)
{
	const struct diff_record *end = diff_next_rrset(rrset);
	uint64_t key[2] = {0, rrset->type};

	key[0] = siphash(key, name->hash.label, sizeof(name->hash.label));
	for (; rrset != end; rrset = rrset->next) {
		if (!targets_contain(rrset->targets, source))
			continue;
		key[1] = rrset->ttl;
		key[0] = siphash(key, rrset->data, rrset->len);
	}
	return key[0];
}

/* Forgets the attempts of the RRsets that no longer differ. */
static void
expire_attempts(struct edit_state *edits, const struct edit_view *view,
    const struct diff *diff)
{
	struct name_sums kept = {.count = 0};
	const struct diff_record *rrset;
	size_t i;

	name_sums_finish(&edits->attempts);
	for (i = 0; i < diff->count; i++) {
		for (rrset = diff->names[i].records; rrset != NULL;
		     rrset = diff_next_rrset(rrset)) {
			uint64_t digest =
			    digest_rrset(&diff->names[i], rrset, view->source);
			uint64_t count =
			    name_sums_get(&edits->attempts, digest);
			target_set different =
			    diff_rrset_differing(rrset, view->source);

			if (count > 0 && targets_overlap(different, view->read))
				(void)name_sums_add(&kept, digest, count);
		}
	}
	name_sums_free(&edits->attempts);
	name_sums_finish(&kept);
	edits->attempts = kept;
}

void
edit_count_attempt(struct edit_state *edits, const struct edit_view *view,
    const struct diff_name *name)
{
	const struct diff_record *rrset;

	/* Without memory, the edit merely gets another attempt. */
	for (rrset = name->records; rrset != NULL;
	     rrset = diff_next_rrset(rrset)) {
		if (!targets_is_empty(rrset->edited))
			(void)name_sums_add(&edits->attempts,
			    digest_rrset(name, rrset, view->source), 1);
	}
}

void
edit_begin_pass(struct edit_state *edits, const struct edit_view *view,
    const struct diff *diff)
{
	assert(targets_contain_all(view->read, view->flagged));
	edits->right = judge_right(edits, view, diff);
	if (edits->right == RIGHT_HELD || edits->right == RIGHT_DELAYED)
		expire_attempts(edits, view, diff);
}

void
edit_free(struct edit_state *edits)
{
	name_sums_free(&edits->attempts);
}

/* Edits */

/*
 * Gives the source, in *versions, each edit version that it lacks together with
 * the records. Returns whether there is one. Tools such as PowerDNS-Admin make
 * the zone equal to a copy that they have read earlier, and so delete stamps.
 */
static bool
claim_edit_versions(
    struct diff_versions *versions, const struct diff_name *name, size_t source)
{
	const struct diff_record *rrset;
	bool has_claimed = false;

	for (rrset = name->records; rrset != NULL;
	     rrset = diff_next_rrset(rrset)) {
		target_set newest = diff_find_newest(versions, rrset->type);
		uint64_t version = version_of(
		    &versions->held[targets_first(newest)], rrset->type);

		if (targets_contain(newest, source) ||
		    !version_is_edit(version) ||
		    !targets_overlap(
			newest, diff_rrset_differing(rrset, source)))
			continue;
		(void)version_raise(
		    &versions->held[source], rrset->type, version);
		has_claimed = true;
	}
	return has_claimed;
}

/*
 * Returns whether the source's copy of a name cannot come from a restore. If
 * the source returns to a snapshot together with this daemon, it stays
 * uninterrupted and seems unchanged, but the connections to the other targets
 * break.
 */
static bool
is_restore_excluded(const struct edit_view *view, const struct diff *diff,
    const struct diff_name *name)
{
	if (!targets_contain(view->uninterrupted, view->source))
		return false;
	if (targets_contain_all(view->uninterrupted, view->read))
		return true;
	return diff_has_baseline(diff) &&
	       !diff_is_unchanged(diff, name, view->source);
}

/* Returns whether a target has a CNAME beside other data, which no UPDATE can
 * reproduce (RFC 2136 3.4.2.2). */
static bool
has_cname_clash(const struct diff_name *name, size_t target)
{
	target_set cname = TARGETS_EMPTY, other = TARGETS_EMPTY;
	const struct diff_record *record;

	for (record = name->records; record != NULL; record = record->next) {
		if (record->type == TYPE_CNAME)
			cname |= record->targets;
		else
			other |= record->targets;
	}
	return targets_contain(cname & other, target);
}

/* Sets diff_record.edited where an edit can be copied. Returns NAME_EDITED if
 * there is such an RRset, and otherwise why there is none. */
static enum name_verdict
mark_edited(const struct edit_state *edits, const struct edit_view *view,
    const struct diff_versions *versions, struct diff_name *name)
{
	enum name_verdict verdict = NAME_CONFLICT;
	struct diff_record *rrset;

	for (rrset = name->records; rrset != NULL;
	     rrset = diff_next_rrset(rrset)) {
		target_set edited = find_edited(versions, rrset, view->source);
		uint64_t attempts = name_sums_get(
		    &edits->attempts, digest_rrset(name, rrset, view->source));

		if (targets_is_empty(edited))
			continue;
		if (attempts < EDIT_ATTEMPTS_MAX &&
		    !has_cname_clash(name, view->source)) {
			rrset->edited = edited;
			verdict = NAME_EDITED;
		} else if (verdict != NAME_EDITED) {
			verdict = NAME_UNSTORABLE;
		}
	}
	return verdict;
}

/* Plans the source's stamp, held, with a new version for each edited RRset. */
static void
plan_edit_version(const struct edit_view *view, const struct stamp *held,
    struct diff_name *name)
{
	const struct diff_record *rrset;
	struct stamp stamp = *held;
	bool fits = true;

	for (rrset = name->records; rrset != NULL && fits;
	     rrset = diff_next_rrset(rrset)) {
		uint64_t version = version_max(
		    version_of(held, rrset->type), view->top.synced);

		if (!targets_is_empty(rrset->edited))
			fits = version_raise(
			    &stamp, rrset->type, version_next_edit(version));
	}
	if (!fits) {
		/* One version for all types must not hide one that the source
		 * has missed. */
		if (!version_stamps_equal(held, &name->repair.stamp))
			return;
		stamp = *held;
		(void)version_raise(&stamp, TYPE_ANY,
		    version_next_edit(
			version_max(version_newest(held), view->top.synced)));
	}
	name->raise.targets = targets_only(view->source);
	name->raise.stamp = stamp;
}

/*
 * Rule 6 (Edit). Different data at one version is a conflict, unless the source
 * has the right to edit. Then its RRset gets the next edit version.
 *
 * An uninterrupted source is never behind on an edit version: if it lacks one,
 * it was edited again. It gets that version without the records, and the next
 * pass finds an ordinary edit.
 *
 * What has appeared between the two transfers waits for the next pass. It may
 * be part of a larger loss, or of a restore.
 */
enum name_verdict
edit_judge_name(const struct edit_state *edits, const struct edit_view *view,
    const struct diff *diff, struct diff_name *name,
    struct merge_result *merged)
{
	bool has_right =
	    edits->right == RIGHT_HELD || edits->right == RIGHT_DELAYED;
	bool is_edited_again = false;
	struct diff_versions versions;
	enum name_verdict verdict;

	diff_read_versions(diff, name, view->read, view->top.purged, &versions);
	if ((targets_only(view->source) & view->flagged & versions.valid) !=
		0 &&
	    is_restore_excluded(view, diff, name))
		is_edited_again =
		    claim_edit_versions(&versions, name, view->source);
	*merged = merge_name(diff, name, &versions, view->top.purged);

	if (merged->conflicts == 0)
		return NAME_BEHIND;
	/* With a version, an edit that clashes with a client's update would
	 * pass for an earlier update, and be removed. */
	if (targets_contain(merged->unmergeable, view->source))
		return NAME_CLASH;
	if (is_edited_again && merged->unmergeable == 0) {
		targets_remove(&name->repair.targets, view->source);
		if (name->is_persistent)
			targets_add(&name->repair.targets, view->source);
		return NAME_EDITED_AGAIN;
	}
	if (!has_right || !targets_contain(versions.valid, view->source))
		return NAME_CONFLICT;
	verdict = mark_edited(edits, view, &versions, name);
	if (verdict == NAME_EDITED && edits->right == RIGHT_HELD &&
	    name->is_persistent)
		plan_edit_version(view, &versions.held[view->source], name);
	return verdict;
}
