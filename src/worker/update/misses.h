/* SPDX-License-Identifier: ISC */
/*
 * Decides what follows when a target of a synced zone misses an update: it gets
 * a hint (handoff.h), or else a pass (doc/design/SYNC.md 2, rule 4). Meanwhile
 * the update's versions are remembered. Functions that accept an update of a
 * plain zone do nothing for it. Times are those of mono_us().
 *
 * Ownership: the updater. Threads: the worker's main thread.
 */
#ifndef WORKER_UPDATE_MISSES_H
#define WORKER_UPDATE_MISSES_H

#include "worker/update/updater.h"

#define MISSES_RECENT 1021 /* a prime, since versions are even */

/* The state of one updater. The owner zeroes it, and sets setup. */
struct misses {
	const struct updater_setup *setup;
	/* Private: a hash table, by version. A collision can cost a pass. */
	struct misses_write {
		uint64_t version, at_us;
		target_set applied;
	} recent[MISSES_RECENT];
};

/* Requests a pass for the targets that may differ because of a decided update.
 * Spares those that get a hint, and those at which its write is unfinished. */
void misses_report(const struct update *update, target_set unfinished);
/*
 * Requests a pass for the targets that a read in a synced zone has not found to
 * be holders, unless they have hints or have only just applied the version.
 * read has the targets that have responded to all queries. Call it after
 * txn_find_holders().
 */
void misses_report_read(const struct misses *misses,
    const struct update *update, target_set read, uint64_t now_us);
/* Remembers the versions of an acknowledged update if some target lacks it; see
 * txn_view.is_stale. */
void misses_remember_versions(const struct misses *misses,
    const struct update *update);
/* Compares a read in a synced zone with the remembered versions, and sets
 * view->is_stale and view->may_lag. Call it after txn_find_holders(). */
void misses_recall_versions(const struct misses *misses,
    const struct update *update, target_set enabled, uint64_t now_us,
    struct txn_view *view);
/* Returns whether a decided update needs no hint, or its hint would follow
 * those of all earlier updates of its names. */
bool misses_may_hand_off(const struct update *update);
/*
 * Queues a hint, or requests a pass, for each target that has missed a decided
 * update, and counts the miss. If a hint does not fit, requests a pass, and
 * sets update->is_hint_dropped. Call it once, when all targets have finished
 * and misses_may_hand_off() is true.
 */
void misses_hand_off(struct misses *misses, struct update *update,
    uint64_t now_us);

#endif
