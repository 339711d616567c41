/* SPDX-License-Identifier: ISC */
/*
 * Aggregates the counters of all past and present workers. Targets and keys are
 * matched by name against the configuration of the current generation
 * (generation.h).
 * Ownership: the parent. Threads: one.
 */
#ifndef PARENT_SUPERVISOR_PARENT_STATS_H
#define PARENT_SUPERVISOR_PARENT_STATS_H

#include "parent/metrics/metrics.h"
#include "parent/supervisor/availability.h"
#include "parent/supervisor/supervisor.h"

/*
 * Returns the sums of the counters of all past and present workers, which the
 * caller frees with totals_free(). Returns NULL if there is no current
 * generation, or after logging if out of memory.
 */
struct totals *parent_stats_collect(const struct supervisor *supervisor);
/*
 * Rereads the states of the synced zones, and returns the values that the
 * parent adds to the metrics. The result points into availability, and into the
 * current generation, which must exist.
 */
struct metrics_info parent_stats_info(const struct supervisor *supervisor,
    const struct availability *availability);

/* Moves the counters of exited workers from the current generation to its
 * successor. */
void parent_stats_inherit(struct supervisor *supervisor,
    const struct generation *generation);

/* Logs the sums of all workers' counters at level notice, unless
 * parent_stats_collect() fails. */
void parent_stats_log(const struct supervisor *supervisor);
/*
 * Writes the Prometheus metrics to stats_file (ddns-mux.conf(5)), if that is
 * set. Keeps the previous file if out of memory, or after a file error, which
 * is logged.
 */
void parent_stats_write_file(struct supervisor *supervisor);
/* Writes stats_file when it is due. Returns the next deadline (mono_us). */
uint64_t parent_stats_tick(struct supervisor *supervisor);

#endif
