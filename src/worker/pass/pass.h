/* SPDX-License-Identifier: ISC */
/*
 * One anti-entropy pass over a zone: compare the targets, repair those that are
 * behind, advance the markers, purge old stamps, and publish the result. Any
 * number of daemons may run passes at the same time. sync/rules/version.h
 * defines markers, stamps and lineage. Threads: the sync thread. A pass blocks.
 */
#ifndef WORKER_PASS_PASS_H
#define WORKER_PASS_PASS_H

#include "lib/counters/problem.h"
#include "sync/io/session.h"
#include "sync/rules/edit.h"
#include "sync/rules/sync_status.h"
#include "worker/pass/schedule.h"

/* The repairs of one target in consecutive passes. */
struct pass_repairs {
	uint64_t start_us; /* of the first of those passes */
	size_t nnames, nremoved; /* names written; records removed */
};

/* What a pass leaves for the next one of its zone. Zeroed before the first;
 * then see pass_memory_init(). */
struct pass_memory {
	/* By target: the digest of an outdated marker, or of one name whose
	 * repair was sent, or 0. The same digest again means no progress. */
	uint64_t samples[CONF_TARGETS_MAX];
	uint64_t marker_sum; /* checksum of the markers, to detect a change */
	target_set witnesses[CONF_TARGETS_MAX]; /* see struct plan */
	/* Targets whose serial has decreased; the caller adds to this. */
	target_set rolled_back;
	/* By target: the start of the last pass that found it in sync, or 0. */
	uint64_t uninterrupted_us[CONF_TARGETS_MAX];
	target_set unmarked; /* targets whose missing marker has been logged */
	struct pass_repairs repairs[CONF_TARGETS_MAX]; /* not yet logged */
	struct edit_state edits;
	uint64_t key[2]; /* of the comparisons with the baseline */
	struct diff_baseline baseline; /* only with an edit source */
};

/* The caller sets the parameters and zeroes the rest. */
struct pass {
	/* Parameters. */
	/* After session_begin() with the targets that are up. */
	struct session *session;
	target_set targets; /* bit i: target i serves the zone */
	target_set enabled; /* those of them that are not disabled */
	struct sync_status *status; /* by target */
	struct pass_memory *memory;
	/* By target: when it may last have restarted. Another thread sets
	 * it. */
	const _Atomic uint64_t *reconnected_us;
	struct problem_sink problems; /* gets the undone edits */
	uint64_t start_us;
	struct marker known; /* the pass updates .lineage and .purged */

	/* Results. */
	struct schedule_result result;
	bool is_complete; /* all targets were compared, and are still up */
	struct marker markers[CONF_TARGETS_MAX]; /* as transferred */
};

/* Prepares zeroed memory for a zone with these targets. */
void pass_memory_init(struct pass_memory *memory, target_set targets);
/* Frees what it points to. */
void pass_memory_free(struct pass_memory *memory);
/* Runs the pass. Failures appear in the status and in the log. */
void pass_run(struct pass *pass);

#endif
