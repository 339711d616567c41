/* SPDX-License-Identifier: ISC */
/* Declarations private to updater*.c. Threads: the worker's main thread. */
#ifndef WORKER_UPDATE_UPDATER_INTERNAL_H
#define WORKER_UPDATE_UPDATER_INTERNAL_H

#include "worker/update/name_table.h"
#include "worker/update/subrequest.h"

#define RECENT_WRITES 1021 /* a prime, since versions are even */

/* The updates in flight of one worker. */
struct updater {
	struct updater_setup setup;
	uint64_t timeout_us; /* the longest of any target */
	uint64_t now_us;
	target_set enabled, usable; /* enabled contains usable */
	target_set stalled; /* no response since a request was cancelled */
	TAILQ_HEAD(, update) updates; /* oldest first */
	size_t ndecided;
	uint64_t last_round;
	struct name_table names;
	struct subrequest_pool pool;
	/* A hash table, by version. A collision can cost a pass. */
	struct recent_write {
		uint64_t version, at_us;
		target_set applied;
	} recent[RECENT_WRITES];
};

/* Returns the targets at which an update's state has this progress. */
static inline target_set
updater_find_at(const struct update *update, enum update_progress progress)
{
	target_set targets = TARGETS_EMPTY;
	size_t t;

	TARGETS_FOREACH (t, update->req->targets) {
		if (update->targets[t].progress == progress)
			targets_add(&targets, t);
	}
	return targets;
}

/* Returns the targets that a decided update may still change. */
static inline target_set
updater_find_unfinished(const struct update *update)
{
	return updater_find_at(update, PROGRESS_TO_SEND) | update->writing;
}

/* updater_read.c: when the read of a synced zone ends. */

/* Returns the targets that have responded to all queries of an update's read,
 * with or without its dry run. */
target_set updater_read_targets(const struct update *update);
/* Returns when a read ends. Once enough targets have been read, the slower ones
 * get a grace period, and are then left to a hint or a pass. */
uint64_t updater_read_due_us(
    const struct updater *updater, struct update *update);
/* Returns whether a read has too few responses, and a target that was down
 * during the read has returned. */
bool updater_read_should_restart(
    const struct updater *updater, const struct update *update);

/* updater_miss.c: the targets that miss an update. */

/* Requests a pass for the targets of a synced zone that may differ because of
 * the update, and that get no hint. */
void updater_miss_report(const struct update *update);
/* Requests a pass for the targets that a read has not found to be holders. */
void updater_miss_report_read(const struct updater *updater,
    const struct update *update, target_set read);
/* Notes which targets have applied an update. For a moment, a read that lacks
 * it there is no miss. */
void updater_miss_note_write(
    struct updater *updater, const struct update *update);
/* Remembers the versions of an acknowledged update that some target lacks; see
 * txn_view.is_stale. */
void updater_miss_remember(
    struct updater *updater, const struct update *update);
/* Compares a finished read with the remembered versions, and sets
 * view->is_stale and view->may_lag. */
void updater_miss_recall(const struct updater *updater,
    const struct update *update, struct txn_view *view);
/* Returns whether a decided update can be released: all its targets have
 * finished, and any hint would be in the order of its names. */
bool updater_miss_is_settled(const struct update *update);
/*
 * Queues a hint for each target that has missed the write (doc/design/SYNC.md
 * 2, rule 4). If one does not fit, requests a pass, and sets
 * update->is_hint_dropped.
 */
void updater_miss_hand_off(struct updater *updater, struct update *update);

#endif
