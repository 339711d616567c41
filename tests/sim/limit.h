/* SPDX-License-Identifier: ISC */
/*
 * The exceptions to the oracle's promises. Each needs a combination of faults:
 * in a run with ordinary faults (fault.h), only L13 is accepted.
 */
#ifndef SIM_LIMIT_H
#define SIM_LIMIT_H

#include <stdbool.h>

/* doc/design/SYNC.md refers to these IDs. */
#define LIMITS(X) \
	/* A write is lost if all its copies, or their stamps, are lost. */ \
	X(ONLY_COPY, "L1 only-copy") \
	/* If no current target responds, an update uses outdated records. */ \
	X(OUTDATED, "L2 outdated") \
	/* The clocks order two updates that reach no common target. */ \
	X(CLOCKS, "L3 clocks") \
	/* Types that cannot coexist, or fit no stamp, come from one side. */ \
	X(WHOLE_NAME, "L4 whole-name") \
	/* An edit is undone if its target has missed a write of the RRset. */ \
	X(EDIT_BEHIND, "L5 edit-behind") \
	/* An edit of another target may spread before it is pinned. */ \
	X(STRAY_EDIT, "L6 stray-edit") \
	/* An edit may be undone if the source changes before it is copied. */ \
	X(SOURCE_MOVED, "L7 source-moved") \
	/* Records that have lost their version are taken for an edit. */ \
	X(NO_VERSION, "L8 no-version") \
	/* A target that refuses an RRset stays behind, and stops markers. */ \
	X(REFUSED, "L9 refused") \
	/* A name that cannot be merged stops its updates, and markers. */ \
	X(CLASH, "L10 clash") \
	/* A target that has lost a write is in sync until it is compared. */ \
	X(UNNOTICED, "L11 unnoticed") \
	/* Over UDP, a slow target that loses datagrams stays unverified. */ \
	X(SLOW_UDP, "L12 slow-udp") \
	/* An edit of the source is pinned for lack of evidence. */ \
	X(NEEDLESS_PIN, "L13 needless-pin")

/* Whether a promise is kept. Between the two extremes are the limits. */
enum verdict {
	VERDICT_KEPT,
#define X(name, text) LIMIT_##name,
	LIMITS(X)
#undef X
	    VERDICT_BROKEN
};

/*
 * Applies a verdict. Returns true if the run has to fail: the promise is
 * broken, or the run's class excludes the limit. Counts a limit once for each
 * run.
 */
bool limit_is_failure(enum verdict verdict);
/* Returns the number of runs that have needed a limit. */
unsigned long long limit_count_runs(enum verdict limit);
/* Ends a run. */
void limit_end_run(void);
/* Prints the number of runs that needed each limit. */
void limit_print_totals(void);

#endif
