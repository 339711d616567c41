/* SPDX-License-Identifier: ISC */
/* Declarations private to pass*.c. Threads: the sync thread. */
#ifndef WORKER_PASS_PASS_INTERNAL_H
#define WORKER_PASS_PASS_INTERNAL_H

#include "sync/io/change_log.h"
#include "worker/pass/pass.h"
#include "worker/pass/publish.h"

/* How a comparison ended. */
enum comparison {
	COMPARISON_PLANNED, /* the plan has the repairs */
	COMPARISON_IMPOSSIBLE, /* the targets cannot repair each other */
	COMPARISON_OBSOLETE /* markers have changed; the pass starts over */
};

/* The working state of one pass. */
struct run {
	struct pass *pass;
	struct session *session;
	uint64_t start_ms; /* Unix time */
	struct diff diff;
	struct plan plan;
	struct publish publish;
	struct change_log log;
	uint64_t samples[CONF_TARGETS_MAX]; /* see struct pass_memory */
	/* The first RRset that a target has refused, or "". */
	char refusals[CONF_TARGETS_MAX][SESSION_ERROR_SIZE];
	char zone[NAME_TEXT_MAX];
};

/*
 * Transfers the zone, begins the fill of joining copies, and plans the repairs
 * in run->plan (doc/design/SYNC.md 3). A target that cannot be read fails in
 * the session.
 */
enum comparison pass_compare(struct run *run);
/* Notes that the marker of target t, which has not failed, is out of date.
 * Fails the target if the previous pass has noted the same marker. */
void pass_marker_check_progress(struct run *run, size_t t);
/* Replaces the marker of target t. Returns false if its marker has changed
 * since the transfer, or if the target has failed. */
bool pass_marker_write(struct run *run, size_t t, const struct marker *new);

#endif
