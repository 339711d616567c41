/* SPDX-License-Identifier: ISC */
#include "sync/rules/baseline.h"

enum baseline_change
baseline_find_change(const struct diff *diff, const struct diff_name *name,
    size_t target)
{
	uint64_t old, new;

	if (diff->baseline == NULL || !diff->baseline->is_set)
		return CHANGE_UNKNOWN;
	old = name_sums_get(&diff->baseline->sums, name->id);
	new = name_sums_get(&diff->sums[DIFF_SECOND][target], name->id);
	if (old == DIFF_SUM_UNKNOWN)
		return CHANGE_UNKNOWN;
	if (old == new)
		return CHANGE_NONE;
	return ((old ^ new) & DIFF_SUM_STAMP_BITS) == 0 ? CHANGE_BY_HAND
							: CHANGE_STAMPED;
}

/* Returns whether a target's copy of a name was the same in both transfers. */
static bool
is_steady(const struct diff *diff, const struct diff_name *name, size_t target)
{
	return name_sums_get(&diff->sums[DIFF_FIRST][target], name->id) ==
	       name_sums_get(&diff->sums[DIFF_SECOND][target], name->id);
}

/* Returns what the source's copy of a name adds to a summary, less what a
 * target's copy does. */
static uint32_t
find_correction(const struct diff_name *name, size_t target, size_t source)
{
	const struct diff_record *record;
	uint32_t correction = 0;
	struct rr rr;

	for (record = name->records; record != NULL; record = record->next) {
		diff_record_read(record, &rr);
		if (targets_contain(record->targets, source))
			correction += summary_digest_record(&rr);
		if (targets_contain(record->targets, target))
			correction -= summary_digest_record(&rr);
	}
	return correction;
}

void
baseline_discount_pins(struct diff *diff, size_t source, target_set read)
{
	size_t i, t;

	for (i = 0; i < diff->count; i++) {
		const struct diff_name *name = &diff->names[i];

		/* No sum has the records of a lease. */
		if (!diff_has_pin(diff, name) ||
		    !targets_is_empty(diff_find_leased(name)))
			continue;
		TARGETS_FOREACH (t, read)
			summary_correct(&diff->summaries[t], &name->hash,
			    find_correction(name, t, source));
	}
}

bool
baseline_is_unchanged(const struct diff *diff, const struct diff_name *name,
    size_t target)
{
	enum baseline_change change = baseline_find_change(diff, name, target);

	if (change != CHANGE_UNKNOWN || diff->summary == NULL)
		return change == CHANGE_NONE;
	/* The sums show neither a change since the first transfer, nor a
	 * target's own copy of a pinned name. */
	return is_steady(diff, name, target) && !diff_has_pin(diff, name) &&
	       summary_matches(diff->summary, &diff->summaries[target],
		   &name->hash);
}
