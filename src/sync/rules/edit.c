/* SPDX-License-Identifier: ISC */
#include "sync/rules/edit.h"

#include <assert.h>

#include "lib/base/siphash.h"

static size_t
source_of(const struct edit_view *v)
{
	assert(targets_count(v->source) == 1);
	return targets_next(v->source, 0);
}

/* Returns the targets that have the source's version of an RRset but other
 * records, or none if the source is behind. */
static uint32_t
find_edited(const struct diff_versions *versions,
    const struct diff_record *rrset, size_t source)
{
	uint32_t newest = diff_find_newest(versions, rrset->type);

	if (!targets_contain(newest, source))
		return 0;
	return newest & diff_rrset_differing(rrset, source);
}

/* The right to edit */

/* Returns whether the source lacks an RRset, and no version of its own says
 * that it was deleted. */
static bool
is_lacking(const struct diff_versions *versions,
    const struct diff_record *rrset, size_t source)
{
	uint32_t have = diff_rrset_targets(rrset);

	return !targets_contain(have, source) &&
	       (have & diff_find_newest(versions, rrset->type)) != 0;
}

/*
 * Returns whether edits delete RRsets while the source lacks too many. Those
 * that it lacks together with their stamps count too: they are no edits, but
 * may belong to the same loss.
 */
static bool
is_mass_deletion(const struct edit_view *v, const struct diff *d)
{
	size_t i, t, source = source_of(v), nlacking = 0, nowners = 0;
	const struct diff_record *rrset;
	struct diff_versions versions;
	bool has_deletion = false;

	for (i = 0; i < d->count; i++) {
		bool has_lacking = false;

		diff_read_versions(
		    d, &d->names[i], v->read, v->top.purged, &versions);
		for (rrset = d->names[i].records; rrset != NULL;
		     rrset = diff_next_rrset(rrset)) {
			if (!is_lacking(&versions, rrset, source))
				continue;
			has_lacking = true;
			if (find_edited(&versions, rrset, source) != 0)
				has_deletion = true;
		}
		if (has_lacking)
			nlacking++;
	}
	TARGETS_FOREACH (t, v->read) {
		if (d->nowners[t] > nowners)
			nowners = d->nowners[t];
	}
	return has_deletion && nlacking > EDIT_DELETIONS_ALLOWED &&
	       nlacking > nowners / EDIT_DELETIONS_DIVISOR;
}

/*
 * Rule 7 (Right to edit). A complete pass without conflicts grants it
 * (edit_plan_flags). It is lost with the marker, by a mass deletion, or to
 * another source.
 *
 * A flag on another target is left from an earlier sync_edits_from, or from a
 * backup, and is removed. But if it has appeared on a verified target, another
 * daemon has written it. Then both flags stay, and neither counts.
 */
static enum edit_right
judge_right(
    struct edit_state *e, const struct edit_view *v, const struct diff *d)
{
	uint32_t others = v->flagged & ~v->source;

	if ((v->source & v->read & ~v->flagged) != 0)
		e->must_revoke = false;
	if ((others & v->verified) != 0)
		return RIGHT_CONTESTED;
	if (e->right == RIGHT_CONTESTED && (others != 0 || !v->is_complete))
		return RIGHT_CONTESTED;
	if (others != 0) {
		/* The copies may have diverged while both had a flag. */
		if ((v->source & v->verified) == 0)
			e->must_revoke = true;
		e->delayed_until_us = v->now_us + EDIT_DELAY_US;
		return RIGHT_REVOKED;
	}
	if ((v->source & v->flagged & v->current) == 0)
		return RIGHT_NONE;
	if (e->must_revoke || is_mass_deletion(v, d)) {
		e->must_revoke = true;
		return RIGHT_REVOKED;
	}
	return v->now_us < e->delayed_until_us ? RIGHT_DELAYED : RIGHT_HELD;
}

uint32_t
edit_plan_flags(
    const struct edit_state *e, const struct edit_view *v, bool is_in_sync)
{
	bool is_granted =
	    e->right == RIGHT_NONE && v->is_complete && is_in_sync;

	if (e->right == RIGHT_REVOKED)
		return e->must_revoke ? 0 : v->flagged & v->source;
	/* A contest needs our flag, which stops the other daemon's edits. */
	if (is_granted || e->right == RIGHT_CONTESTED)
		return v->flagged | (v->source & v->current);
	return v->flagged;
}

void
edit_note_revoked(struct edit_state *e)
{
	e->must_revoke = false;
}

/* Attempts */

/* Returns a digest of the owner, the type, and the source's records. */
static uint64_t
digest_rrset(
    const struct diff_name *n, const struct diff_record *rrset, uint32_t source)
{
	const struct diff_record *end = diff_next_rrset(rrset);
	uint64_t key[2] = {0, rrset->type};

	key[0] = siphash(key, n->hash.label, sizeof(n->hash.label));
	for (; rrset != end; rrset = rrset->next) {
		if ((rrset->targets & source) == 0)
			continue;
		key[1] = rrset->ttl;
		key[0] = siphash(key, rrset->data, rrset->len);
	}
	return key[0];
}

/* Forgets the attempts of the RRsets that no longer differ. */
static void
expire_attempts(
    struct edit_state *e, const struct edit_view *v, const struct diff *d)
{
	struct name_sums kept = {.count = 0};
	const struct diff_record *rrset;
	size_t i;

	name_sums_finish(&e->attempts);
	for (i = 0; i < d->count; i++) {
		for (rrset = d->names[i].records; rrset != NULL;
		     rrset = diff_next_rrset(rrset)) {
			uint64_t digest =
			    digest_rrset(&d->names[i], rrset, v->source);
			uint64_t count = name_sums_get(&e->attempts, digest);
			uint32_t different =
			    diff_rrset_differing(rrset, source_of(v));

			if (count > 0 && (different & v->read) != 0)
				(void)name_sums_add(&kept, digest, count);
		}
	}
	name_sums_free(&e->attempts);
	name_sums_finish(&kept);
	e->attempts = kept;
}

void
edit_count_attempt(
    struct edit_state *e, const struct edit_view *v, const struct diff_name *n)
{
	const struct diff_record *rrset;

	/* Without memory, the edit merely gets another attempt. */
	for (rrset = n->records; rrset != NULL;
	     rrset = diff_next_rrset(rrset)) {
		if (rrset->edited != 0)
			(void)name_sums_add(
			    &e->attempts, digest_rrset(n, rrset, v->source), 1);
	}
}

void
edit_begin_pass(
    struct edit_state *e, const struct edit_view *v, const struct diff *d)
{
	assert((v->flagged & ~v->read) == 0);
	e->right = judge_right(e, v, d);
	if (e->right == RIGHT_HELD || e->right == RIGHT_DELAYED)
		expire_attempts(e, v, d);
}

void
edit_free(struct edit_state *e)
{
	name_sums_free(&e->attempts);
}

/* Edits */

/*
 * Gives the source, in *versions, each edit version that it lacks together with
 * the records. Returns whether there is one. Tools such as PowerDNS-Admin make
 * the zone equal to a copy that they have read earlier, and so delete stamps.
 */
static bool
claim_edit_versions(
    struct diff_versions *versions, const struct diff_name *n, size_t source)
{
	const struct diff_record *rrset;
	bool has_claimed = false;

	for (rrset = n->records; rrset != NULL;
	     rrset = diff_next_rrset(rrset)) {
		uint32_t newest = diff_find_newest(versions, rrset->type);
		uint64_t version = version_of(
		    &versions->held[targets_next(newest, 0)], rrset->type);

		if (targets_contain(newest, source) ||
		    !version_is_edit(version) ||
		    (newest & diff_rrset_differing(rrset, source)) == 0)
			continue;
		(void)version_raise(
		    &versions->held[source], rrset->type, version);
		has_claimed = true;
	}
	return has_claimed;
}

/* Returns whether a target has a CNAME beside other data, which no UPDATE can
 * reproduce (RFC 2136 3.4.2.2). */
static bool
has_cname_clash(const struct diff_name *n, uint32_t target)
{
	uint32_t cname = 0, other = 0;
	const struct diff_record *r;

	for (r = n->records; r != NULL; r = r->next) {
		if (r->type == TYPE_CNAME)
			cname |= r->targets;
		else
			other |= r->targets;
	}
	return (cname & other & target) != 0;
}

/* Sets diff_record.edited where an edit can be copied. Returns NAME_EDITED if
 * there is such an RRset, and otherwise why there is none. */
static enum name_verdict
mark_edited(const struct edit_state *e, const struct edit_view *v,
    const struct diff_versions *versions, struct diff_name *n)
{
	enum name_verdict verdict = NAME_CONFLICT;
	struct diff_record *rrset;

	for (rrset = n->records; rrset != NULL;
	     rrset = diff_next_rrset(rrset)) {
		uint32_t edited = find_edited(versions, rrset, source_of(v));
		uint64_t attempts = name_sums_get(
		    &e->attempts, digest_rrset(n, rrset, v->source));

		if (edited == 0)
			continue;
		if (attempts < EDIT_ATTEMPTS_MAX &&
		    !has_cname_clash(n, v->source)) {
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
plan_edit_version(
    const struct edit_view *v, const struct stamp *held, struct diff_name *n)
{
	const struct diff_record *rrset;
	struct stamp stamp = *held;
	bool fits = true;

	for (rrset = n->records; rrset != NULL && fits;
	     rrset = diff_next_rrset(rrset)) {
		uint64_t version =
		    version_max(version_of(held, rrset->type), v->top.synced);

		if (rrset->edited != 0)
			fits = version_raise(
			    &stamp, rrset->type, version_next_edit(version));
	}
	if (!fits) {
		/* One version for all types must not hide one that the source
		 * has missed. */
		if (!version_stamps_equal(held, &n->repair.stamp))
			return;
		stamp = *held;
		(void)version_raise(&stamp, TYPE_ANY,
		    version_next_edit(
			version_max(version_newest(held), v->top.synced)));
	}
	n->raise.targets = v->source;
	n->raise.stamp = stamp;
}

/*
 * Rule 6 (Edit). Different data at one version is a conflict, unless the source
 * has the right to edit. Then its RRset gets the next edit version.
 *
 * A verified source is never behind on an edit version: if it lacks one, it was
 * edited again. It gets that version without the records, and the next pass
 * finds an ordinary edit.
 *
 * What has appeared between the two transfers waits for the next pass. It may
 * be part of a larger loss, or of a restore.
 */
enum name_verdict
edit_judge_name(const struct edit_state *e, const struct edit_view *v,
    const struct diff *d, struct diff_name *n, struct merge_result *m)
{
	bool has_right = e->right == RIGHT_HELD || e->right == RIGHT_DELAYED;
	bool is_edited_again = false;
	struct diff_versions versions;
	enum name_verdict verdict;

	diff_read_versions(d, n, v->read, v->top.purged, &versions);
	if ((v->source & v->flagged & v->verified & versions.valid) != 0)
		is_edited_again =
		    claim_edit_versions(&versions, n, source_of(v));
	*m = merge_name(d, n, &versions, v->top.purged);

	if (m->conflicts == 0)
		return NAME_BEHIND;
	/* With a version, an edit that clashes with a client's update would
	 * pass for an earlier update, and be removed. */
	if ((m->unmergeable & v->source) != 0)
		return NAME_CLASH;
	if (is_edited_again && m->unmergeable == 0) {
		n->repair.targets &= ~v->source;
		if (n->is_persistent)
			n->repair.targets |= v->source;
		return NAME_EDITED_AGAIN;
	}
	if (!has_right || (v->source & versions.valid) == 0)
		return NAME_CONFLICT;
	verdict = mark_edited(e, v, &versions, n);
	if (verdict == NAME_EDITED && e->right == RIGHT_HELD &&
	    n->is_persistent)
		plan_edit_version(v, &versions.held[source_of(v)], n);
	return verdict;
}
