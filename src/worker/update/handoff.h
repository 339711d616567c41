/* SPDX-License-Identifier: ISC */
/*
 * Hinted handoff (DeCandia et al., "Dynamo", 2007). An update of a synced zone
 * that a target has missed is kept in memory as a "hint", and sent when the
 * target responds again. It is the guarded write that the holders got
 * (sync/rules/txn.h), so it has no effect unless the target is in the state
 * that they were in. A hint that fails or does not fit is left to a pass
 * (worker/pass/pass.h).
 *
 * Each target has one queue, which is sent in order, in batches. After a lost
 * connection, a zone's hints wait until its serial has shown that the target
 * was not restored: they would raise the serial, and so hide the restore from
 * the next pass.
 *
 *   IDLE -> SERIAL -> IDLE   that check
 *   IDLE -> HINTS -> IDLE    a batch
 *
 * Ownership: the worker. Threads: its main thread.
 */
#ifndef WORKER_UPDATE_HANDOFF_H
#define WORKER_UPDATE_HANDOFF_H

#include "lib/forward/target.h"
#include "sync/rules/txn.h"
#include "worker/pass/sync.h"

#define HANDOFF_JOBS 8 /* hints in flight to one target */

struct handoff;

/* The parameters of a handoff. Everything that they point to must outlive
 * it. */
struct handoff_setup {
	const struct conf *conf;
	struct target *const *targets;
	struct sync *sync;
	const char *id_prefix; /* of update IDs in the log */
};

/* Returns a new handoff, or NULL if memory allocation fails. */
struct handoff *handoff_new(const struct handoff_setup *setup);
/* Frees a handoff and its hints, after the targets have stopped. Accepts
 * NULL. */
void handoff_free(struct handoff *handoff);

/*
 * Queues the last write of txn, which holder has applied, for these targets
 * (doc/design/SYNC.md 2, rule 4). sent_us is the time of that write (mono_us).
 * Returns the targets for which the hint was dropped, because it is too large
 * or their queue is full.
 */
target_set handoff_add(struct handoff *handoff, struct sync_zone *zone,
    target_set targets, const struct txn *txn, size_t holder, uint64_t sent_us);
/* Processes the result of one of the handoff's jobs. */
void handoff_result(struct handoff *handoff, size_t target,
    const struct target_result *result);
/* Sends hints to the usable targets. Returns when (mono_us) to call it again if
 * no result arrives, or MONO_NEVER. */
uint64_t handoff_run(struct handoff *handoff, target_set usable,
    uint64_t now_us);

#endif
