/* SPDX-License-Identifier: ISC */
#include "sync/rules/merge.h"

struct merge {
	struct diff_name *name;
	uint32_t targets;
	const struct marker *markers;
	uint64_t floor;
	const struct diff_versions *versions;
	const struct stamp *held; /* versions->held */
	struct merge_result result;
};

/* Returns the targets whose copy of the RRset differs from that of source. */
static uint32_t
differing(const struct merge *m, const struct diff_record *rrset, size_t source)
{
	return diff_rrset_differing(rrset, source) & m->targets;
}

/* Returns the target with the highest version of the RRset. Among equals, one
 * that has records is preferred to one that has none. */
static size_t
find_source(const struct merge *m, const struct diff_record *rrset)
{
	uint32_t newest = diff_find_newest(m->versions, rrset->type);
	uint32_t having = newest & diff_rrset_targets(rrset);

	return targets_next(having != 0 ? having : newest, 0);
}

/*
 * Returns whether a joining copy has brought records without a version. They
 * may be newer than any version: it may only have lost its stamps. A stamp
 * below the floor says no more about them than none.
 */
static bool
has_unversioned_records(
    const struct merge *m, const struct diff_record *rrset, size_t target)
{
	return targets_contain(diff_rrset_targets(rrset), target) &&
	       marker_is_unversioned(&m->markers[target]) &&
	       version_of(&m->held[target], rrset->type) < m->floor;
}

static void
merge_rrset(struct merge *m, struct diff_record *rrset)
{
	size_t t, source = find_source(m, rrset);
	uint64_t highest = version_of(&m->held[source], rrset->type);
	uint32_t different = differing(m, rrset, source), behind = 0;

	TARGETS_FOREACH (t, different) {
		if (version_of(&m->held[t], rrset->type) == highest ||
		    has_unversioned_records(m, rrset, t))
			m->result.conflicts = m->targets;
		else
			behind |= target_bit(t);
	}
	diff_copy_rrset(rrset, source, behind);
}

/* Returns the targets on which the planned repair puts a CNAME beside other
 * data (RFC 1034 3.6.2). */
static uint32_t
find_cname_clashes(const struct merge *m)
{
	uint32_t cname = 0, other = 0, added = 0;
	const struct diff_record *r;

	for (r = m->name->records; r != NULL; r = r->next) {
		*(r->type == TYPE_CNAME ? &cname : &other) |= r->wanted;
		added |= r->wanted & ~r->targets;
	}
	return cname & other & added;
}

/*
 * Handles a name that cannot be merged type by type: the target with the newest
 * change supplies all of it, under a new version. Returns false, with no change
 * planned, if that would affect a record that no recent update has written.
 */
static bool
merge_whole_name(struct merge *m)
{
	size_t t, source = targets_next(m->targets, 0);
	bool is_safe = m->result.conflicts == 0;
	struct diff_record *r;

	TARGETS_FOREACH (t, m->targets) {
		if (version_newest(&m->held[t]) >
		    version_newest(&m->held[source]))
			source = t;
	}
	for (r = m->name->records; r != NULL; r = diff_next_rrset(r)) {
		if (differing(m, r, source) != 0 &&
		    version_of(&m->held[find_source(m, r)], r->type) <=
			m->floor)
			is_safe = false;
	}
	for (r = m->name->records; r != NULL; r = diff_next_rrset(r))
		diff_copy_rrset(r, source, is_safe ? m->targets : 0);
	if (is_safe)
		(void)version_raise(&m->name->repair.stamp, TYPE_ANY,
		    version_after(version_newest(&m->held[source])));
	return is_safe;
}

static void
add_missing(struct merge *m, uint32_t targets, uint64_t version)
{
	m->name->repair.targets |= targets;
	if (targets != 0 && version < m->result.oldest_missing)
		m->result.oldest_missing = version;
}

/* Finds the targets that the plan changes, and their missing versions. */
static void
find_behind(struct merge *m)
{
	struct diff_name *n = m->name;
	const struct diff_record *r;
	size_t t, i;

	for (r = n->records; r != NULL; r = r->next)
		add_missing(m, r->targets ^ r->wanted,
		    version_of(&n->repair.stamp, r->type));
	TARGETS_FOREACH (t, m->targets) {
		for (i = 0; i < n->repair.stamp.count; i++) {
			uint64_t version = n->repair.stamp.versions[i];

			if (version > m->floor &&
			    version > version_of(&m->held[t],
					  n->repair.stamp.types[i]))
				add_missing(m, target_bit(t), version);
		}
	}
}

/*
 * Rule 5 (Pass). Copy higher versions. Types that cannot coexist come whole
 * from the newest side. worker/pass/pass.c makes the two transfers, and
 * sync/io/repair.c writes under guards.
 */
struct merge_result
merge_name(const struct diff *d, struct diff_name *n,
    const struct diff_versions *versions, uint64_t floor)
{
	struct merge m = {.name = n,
	    .targets = versions->valid,
	    .markers = d->markers,
	    .floor = floor,
	    .versions = versions,
	    .held = versions->held,
	    .result.malformed = versions->malformed,
	    .result.oldest_missing = UINT64_MAX};
	uint32_t unmergeable;
	struct diff_record *r;
	bool fits;

	if (m.targets == 0)
		return m.result;
	fits = version_join_stamps(m.held, m.targets, &n->repair.stamp);
	for (r = n->records; r != NULL; r = diff_next_rrset(r))
		merge_rrset(&m, r);
	unmergeable = fits ? find_cname_clashes(&m) : m.targets;
	if (unmergeable != 0 && !merge_whole_name(&m))
		m.result.unmergeable = unmergeable;
	/* Also if there is no repair: a checkpoint past a missing update would
	 * make it look like an edit of the target that has it. */
	find_behind(&m);
	if (m.result.unmergeable != 0) {
		m.result.conflicts = m.targets;
		n->repair.targets = 0;
	}
	return m.result;
}
