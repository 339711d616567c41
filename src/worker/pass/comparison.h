/* SPDX-License-Identifier: ISC */
/*
 * The comparison of a pass (pass.h): transfers the copies of the zone, and has
 * their repairs planned (doc/design/SYNC.md 3). It writes to no target. A
 * target that cannot be read, or whose marker is unusable, fails in the pass's
 * session.
 *
 * Ownership: the pass. Threads: the sync thread. Both functions block.
 */
#ifndef WORKER_PASS_COMPARISON_H
#define WORKER_PASS_COMPARISON_H

#include "worker/pass/pass.h"
#include "worker/pass/publish.h"

/* How a comparison ended. */
enum comparison_result {
	COMPARISON_PLANNED, /* the plan has the repairs */
	COMPARISON_IMPOSSIBLE, /* the targets cannot repair each other */
	COMPARISON_OBSOLETE /* markers have changed; the pass starts over */
};

/*
 * Makes the first transfer into diff, and classifies the copies in plan. The
 * caller has set the parameters of both. Publishes the markers, and warns of
 * missing ones and of different DNSSEC keys.
 */
void comparison_begin(struct pass *pass, struct plan *plan, struct diff *diff,
    const struct publish *publish);
/*
 * Makes the second transfer if any name has differed. With COMPARISON_PLANNED,
 * it has planned the repairs, published the targets that are behind, and set
 * pass->is_complete. Requires plan->is_comparable after comparison_begin() with
 * the same arguments. start_ms is the start of the pass (Unix time).
 */
enum comparison_result comparison_finish(struct pass *pass, struct plan *plan,
    struct diff *diff, const struct publish *publish, uint64_t start_ms);

#endif
