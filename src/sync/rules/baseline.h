/* SPDX-License-Identifier: ISC */
/*
 * Tells where a name was edited (doc/design/SYNC.md 2, rule 6): compares each
 * target's copy with the baseline, or else with the summary (summary.h). All
 * functions take a comparison after diff_end_second(); diff_end_first() has
 * renewed its baseline. No I/O.
 */
#ifndef SYNC_RULES_BASELINE_H
#define SYNC_RULES_BASELINE_H

#include "sync/rules/diff.h"

/* What has happened to a target's copy of a name since all were last equal. */
enum baseline_change {
	CHANGE_UNKNOWN,
	CHANGE_NONE,
	CHANGE_BY_HAND, /* its records have changed, but not its stamp */
	CHANGE_STAMPED /* a mux has written it; there may be an edit too */
};

/* Returns how a target's copy of a name differs from the baseline. */
enum baseline_change baseline_find_change(const struct diff *diff,
    const struct diff_name *name, size_t target);
/* Returns whether a target's copy of a name is known to be as it was when the
 * copies were last equal. Where the baseline knows nothing, goes by the
 * summary. That copy must have no DHCID, since the summary leaves those out. */
bool baseline_is_unchanged(const struct diff *diff,
    const struct diff_name *name, size_t target);
/*
 * Corrects diff->summaries of the targets in read, as if each had the source's
 * copy of the pinned names. An open conflict then affects no other name of its
 * group. Call it once, after diff_end_second(). read includes the source.
 */
void baseline_discount_pins(struct diff *diff, size_t source, target_set read);

#endif
