/* SPDX-License-Identifier: ISC */
/*
 * Aggregates the counters of all past and present workers. Targets and keys are
 * matched by name against the configuration of the current generation
 * (generation.h).
 * Ownership: the parent. Threads: one.
 */
#ifndef PARENT_SUPERVISOR_PARENT_STATS_H
#define PARENT_SUPERVISOR_PARENT_STATS_H

#include "parent/supervisor/supervisor.h"

/* Returns the sums of the counters of all past and present workers, and the
 * targets' states. They are in the current generation, which must exist, until
 * the next call. */
const struct totals *parent_stats_collect(const struct supervisor *supervisor);

/* Rereads the states of the synced zones, and prints all metrics, for
 * Prometheus or as plain text. The current generation must exist. */
void parent_stats_print(FILE *out, const struct supervisor *supervisor,
    bool is_prometheus);

/* Logs the sums of all workers' counters at level notice, unless there is no
 * current generation. */
void parent_stats_log(const struct supervisor *supervisor);
/*
 * Writes the Prometheus metrics to stats_file (ddns-mux.conf(5)), if that is
 * set. Keeps the previous file after a file error, which is logged.
 */
void parent_stats_write_file(struct supervisor *supervisor);
/* Writes stats_file when it is due. Returns the next deadline (mono_us). */
uint64_t parent_stats_tick(struct supervisor *supervisor);

#endif
