/* SPDX-License-Identifier: ISC */
#include "sync/rules/merge.h"

struct merge {
	struct diff_name *name;
	target_set targets;
	const struct marker *markers;
	uint64_t floor;
	const struct diff_versions *versions;
	const struct stamp *held; /* versions->held */
	/* Targets that differ by records without a version. */
	target_set unversioned;
	struct merge_result result;
};

/* Returns the targets whose copy of the RRset differs from that of source. */
static target_set
differing(
    const struct merge *merge, const struct diff_record *rrset, size_t source)
{
	return diff_rrset_differing(rrset, source) & merge->targets;
}

/* Returns the target with the highest version of the RRset. Among equals, one
 * that has records is preferred to one that has none. */
static size_t
find_source(const struct merge *merge, const struct diff_record *rrset)
{
	target_set newest = diff_find_newest(merge->versions, rrset->type);
	target_set having = newest & diff_rrset_targets(rrset);

	return targets_first(!targets_is_empty(having) ? having : newest);
}

/* A stamp below the floor says no more about the records than none. */
bool
merge_is_unversioned(
    const struct marker *marker, uint64_t version, uint64_t floor)
{
	return marker_is_unversioned(marker) && version < floor;
}

/* Returns whether a joining copy has brought records without a version. */
static bool
has_unversioned_records(
    const struct merge *merge, const struct diff_record *rrset, size_t target)
{
	return targets_contain(diff_rrset_targets(rrset), target) &&
	       merge_is_unversioned(&merge->markers[target],
		   version_of(&merge->held[target], rrset->type), merge->floor);
}

static void
merge_rrset(struct merge *merge, struct diff_record *rrset)
{
	size_t t, source = find_source(merge, rrset);
	uint64_t highest = version_of(&merge->held[source], rrset->type);
	target_set different = differing(merge, rrset, source),
		   behind = TARGETS_EMPTY;

	TARGETS_FOREACH (t, different) {
		bool is_unversioned = has_unversioned_records(merge, rrset, t);

		if (is_unversioned)
			targets_add(&merge->unversioned, t);
		if (is_unversioned ||
		    version_of(&merge->held[t], rrset->type) == highest)
			merge->result.conflicts = merge->targets;
		else
			targets_add(&behind, t);
	}
	diff_copy_rrset(rrset, source, behind);
}

/* Returns the targets on which the planned repair puts a CNAME beside other
 * data (RFC 1034 3.6.2). */
static target_set
find_cname_clashes(const struct merge *merge)
{
	target_set cname = TARGETS_EMPTY, other = TARGETS_EMPTY,
		   added = TARGETS_EMPTY;
	const struct diff_record *record;

	for (record = merge->name->records; record != NULL;
	     record = record->next) {
		*(record->type == TYPE_CNAME ? &cname : &other) |=
		    record->wanted;
		added |= targets_without(record->wanted, record->targets);
	}
	return cname & other & added;
}

/*
 * Handles a name that cannot be merged type by type: the target with the newest
 * change supplies all of it, under a new version. Returns false, with no change
 * planned, if that would affect a record that no recent update has written.
 */
static bool
merge_whole_name(struct merge *merge)
{
	size_t t, source = targets_first(merge->targets);
	bool is_safe = targets_is_empty(merge->result.conflicts);
	struct diff_record *record;

	TARGETS_FOREACH (t, merge->targets) {
		if (version_newest(&merge->held[t]) >
		    version_newest(&merge->held[source]))
			source = t;
	}
	for (record = merge->name->records; record != NULL;
	     record = diff_next_rrset(record)) {
		if (!targets_is_empty(differing(merge, record, source)) &&
		    version_of(&merge->held[find_source(merge, record)],
			record->type) <= merge->floor)
			is_safe = false;
	}
	for (record = merge->name->records; record != NULL;
	     record = diff_next_rrset(record))
		diff_copy_rrset(record, source, is_safe ? merge->targets : 0);
	if (is_safe)
		(void)version_raise(&merge->name->repair.stamp, TYPE_ANY,
		    version_after(version_newest(&merge->held[source])));
	return is_safe;
}

/* Adds no DHCID beside the records that a joining copy has brought, because its
 * client could then replace or delete them (RFC 4703 5.3.2 and 5.5). The DHCID
 * becomes part of the name's conflict. */
static void
withhold_dhcid(struct merge *merge)
{
	struct diff_record *record;
	target_set lacking = merge->unversioned;

	for (record = merge->name->records; record != NULL;
	     record = record->next) {
		if (record->type == TYPE_DHCID)
			lacking = targets_without(lacking, record->targets);
	}
	for (record = merge->name->records; record != NULL;
	     record = record->next) {
		if (record->type == TYPE_DHCID)
			record->wanted =
			    targets_without(record->wanted, lacking);
	}
}

static void
add_missing(struct merge *merge, target_set targets, uint64_t version)
{
	merge->name->repair.targets |= targets;
	if (!targets_is_empty(targets) &&
	    version < merge->result.oldest_missing)
		merge->result.oldest_missing = version;
}

/* Finds the targets that the plan changes, and their missing versions. */
static void
find_behind(struct merge *merge)
{
	struct diff_name *name = merge->name;
	const struct diff_record *record;
	size_t t, i;

	for (record = name->records; record != NULL; record = record->next)
		add_missing(merge, record->targets ^ record->wanted,
		    version_of(&name->repair.stamp, record->type));
	TARGETS_FOREACH (t, merge->targets) {
		for (i = 0; i < name->repair.stamp.count; i++) {
			uint64_t version = name->repair.stamp.versions[i];

			if (version > merge->floor &&
			    version > version_of(&merge->held[t],
					  name->repair.stamp.types[i]))
				add_missing(merge, targets_only(t), version);
		}
	}
}

/*
 * Rule 5 (Pass). Copy higher versions. Types that cannot coexist come whole
 * from the newest side. worker/pass/pass.c makes the two transfers, and
 * sync/io/repair.c writes under guards.
 */
struct merge_result
merge_name(const struct diff *diff, struct diff_name *name,
    const struct diff_versions *versions, uint64_t floor)
{
	struct merge merge = {.name = name,
	    .targets = versions->valid,
	    .markers = diff->markers,
	    .floor = floor,
	    .versions = versions,
	    .held = versions->held,
	    .result.malformed = versions->malformed,
	    .result.oldest_missing = UINT64_MAX};
	target_set unmergeable;
	struct diff_record *record;
	bool fits;

	if (targets_is_empty(merge.targets))
		return merge.result;
	fits =
	    version_max_stamps(merge.held, merge.targets, &name->repair.stamp);
	for (record = name->records; record != NULL;
	     record = diff_next_rrset(record))
		merge_rrset(&merge, record);
	unmergeable = fits ? find_cname_clashes(&merge) : merge.targets;
	if (!targets_is_empty(unmergeable) && !merge_whole_name(&merge))
		merge.result.unmergeable = unmergeable;
	withhold_dhcid(&merge);
	/* Also if there is no repair: a checkpoint past a missing update would
	 * make it look like an edit of the target that has it. */
	find_behind(&merge);
	if (!targets_is_empty(merge.result.unmergeable)) {
		merge.result.conflicts = merge.targets;
		name->repair.targets = TARGETS_EMPTY;
	}
	return merge.result;
}
