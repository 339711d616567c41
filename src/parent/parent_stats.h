/* SPDX-License-Identifier: ISC */
/*
 * What all workers of all generations have counted, those that are gone
 * included, by the names of the current configuration.
 * Owner: the parent. Threads: one. Errors: NULL without memory, which loses
 *   nothing that was counted.
 */
#ifndef PARENT_PARENT_STATS_H
#define PARENT_PARENT_STATS_H

#include "parent/supervisor.h"
#include "stats/report.h"

/* For totals_free. NULL without memory, and while nothing serves. */
struct totals *parent_stats_collect(const struct supervisor *s);
/* Only while there is a current generation. */
struct report_info parent_stats_facts(const struct supervisor *s);

/* Called before g becomes the current generation: it gets what the present one
 * has counted of workers that have ended. */
void parent_stats_inherit(struct supervisor *s, const struct generation *g);

void parent_stats_log(const struct supervisor *s);
/* Writes stats_file, if there is to be one. */
void parent_stats_write_file(struct supervisor *s);
/* Takes samples and writes stats_file when they are due; returns when to call
 * it again. */
uint64_t parent_stats_tick(struct supervisor *s);

#endif
