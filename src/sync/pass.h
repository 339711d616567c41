/* SPDX-License-Identifier: ISC */
/*
 * One anti-entropy pass over a zone: compare the targets, repair those that are
 * behind, advance the markers, purge old stamps, and publish the result. Any
 * number of muxes may run passes at the same time. sync/version.h defines
 * markers, stamps and lineage.
 * Threads: the sync thread. A pass blocks.
 */
#ifndef SYNC_PASS_H
#define SYNC_PASS_H

#include "sync/session.h"
#include "sync/sync_status.h"

/* The caller sets the parameters and zeroes the rest. */
struct pass {
	/* Parameters. */
	struct session *session; /* begun, with the targets that are up */
	uint32_t targets; /* bit i: target i serves the zone */
	struct sync_status *status; /* by target */
	uint64_t start_us;
	struct marker known; /* the pass updates .lineage and .purged */
	uint64_t previous_samples[CONF_TARGETS_MAX];

	/* Results. */
	uint64_t samples[CONF_TARGETS_MAX]; /* digest of a sent repair, or 0 */
	uint64_t marker_sum; /* changes when a transferred marker has */
	bool needs_retry; /* repairs have to be verified, or something failed */
	bool is_complete; /* all targets were compared */
	uint64_t transfer_us; /* time spent in zone transfers */
	struct name_hash *conflicts; /* not TTL-only ones; the caller frees */
	size_t nconflicts;
};

/* Runs the pass. Failures appear in the status and in the log. */
void pass_run(struct pass *p);

#endif
