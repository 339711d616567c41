/* SPDX-License-Identifier: ISC */
/*
 * A worker's counters, and the reports with which its parent learns of them:
 * cumulative values, block by block; of the keys only those that have changed.
 * Where the pipe to the parent is full, the report goes on a little later.
 * Owner: the worker. Threads: its main thread.
 */
#ifndef FRONTEND_WORKER_STATS_H
#define FRONTEND_WORKER_STATS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/log.h"
#include "frontend/slot.h"
#include "probe/probe.h"
#include "probe/prober.h"
#include "request/response.h"
#include "stats/stats.h"
#include "target/target.h"

/* A part of a report. */
struct report_block {
	enum frame_block type;
	size_t index; /* of the target */
};

struct worker_stats {
	const struct conf *conf;
	struct target *const *targets;
	const struct prober *prober;
	const uint64_t *now_us; /* the worker's time */
	int fd; /* the pipe to the parent */

	struct stats worker;
	struct key_stats *keys; /* by index into conf->clients */
	struct log_rate rates[STAT_COUNT]; /* a line's, by its cause */
	struct log_rate clock_rate; /* all targets disagree with our clock */

	struct report_block blocks[4 + 2 * CONF_TARGETS_MAX];
	size_t nblocks;
	size_t next_block; /* to be sent, */
	size_t next_key; /* and of BLOCK_KEYS the next one to look at */
	bool *is_key_changed; /* since it was reported */
	uint64_t due_us; /* when to go on with the report, or to begin one */
};

/* false without memory. */
bool worker_stats_init(struct worker_stats *st, const struct conf *conf,
    struct target *const *targets, const struct prober *prober,
    const uint64_t *now_us, int fd);
void worker_stats_free(struct worker_stats *st);

/* Counts a cause. If it has a hint for operators, the log gets a line, too, but
 * not many of one cause. */
void worker_stats_count(struct worker_stats *st, enum counter cause,
    const struct addr *from, const struct request *req);
/* Counts for the key that m names, if we know it. */
void worker_stats_count_key(
    struct worker_stats *st, const struct request *req, enum key_counter k);
/*
 * A client's message has come to its end: counts that for the worker, for the
 * key, and in the log. cause: STAT_ACCEPTED, or why it was not accepted.
 * sent: the answer; NULL if the client gets none.
 */
void worker_stats_request_done(struct worker_stats *st, const struct slot *s,
    enum counter cause, const struct response *sent);

/* To the parent; false if the pipe has no room. */
bool worker_stats_write(
    const struct worker_stats *st, const struct stats_frame *f);
/* If the pipe is full, the result is lost: whoever waits for it knows that. */
void worker_stats_send_probe(
    const struct worker_stats *st, const struct probe_result *result);
/* As much of the report as the pipe takes; true if that was the rest of it. */
bool worker_stats_report(struct worker_stats *st);
/* The next call begins a new report. */
void worker_stats_restart(struct worker_stats *st);

#endif
