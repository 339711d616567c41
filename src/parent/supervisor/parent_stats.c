/* SPDX-License-Identifier: ISC */
#include "parent/supervisor/parent_stats.h"

#include <stdlib.h>

#include "lib/base/mono.h"

#define WRITE_INTERVAL_US 5000000 /* for stats_file */

struct totals *
parent_stats_collect(const struct supervisor *supervisor)
{
	const struct generation *generation;
	struct totals *sum;

	if (supervisor->current == NULL ||
	    (sum = totals_new(supervisor->current->conf)) == NULL)
		return NULL;
	TAILQ_FOREACH (generation, &supervisor->env.list, link)
		generation_sum(generation, sum, supervisor->current->conf);
	return sum;
}

struct metrics_info
parent_stats_info(const struct supervisor *supervisor,
    const struct availability *availability)
{
	struct metrics_info info = {.version = PACKAGE_VERSION,
	    .start_time_s = supervisor->start_time_s,
	    .generation = supervisor->current->number,
	    .reload_time_s = supervisor->current->serving_since_s,
	    .now_us = mono_us(),
	    .is_down = availability_is_down(availability),
	    .is_key_blocked = availability->is_key_blocked,
	    .is_reload_ok = supervisor->reload.is_ok,
	    .is_repair_overdue =
		leases_assess(&supervisor->leases, mono_us()) != LEASES_ON_TIME,
	    .workers = generation_count_workers(supervisor->current),
	    .restarts = supervisor->restarts,
	    .log_dropped = log_dropped(),
	    .zones = supervisor->current->zones,
	    .nzones = supervisor->current->nzones};

	generation_read_zones(supervisor->current);
	return info;
}

void
parent_stats_inherit(struct supervisor *supervisor,
    const struct generation *generation)
{
	const struct generation *old = supervisor->current;

	totals_merge(generation->base, generation->conf, old->base, old->conf);
	totals_clear(old->base);
}

void
parent_stats_log(const struct supervisor *supervisor)
{
	struct totals *sum = parent_stats_collect(supervisor);

	if (sum != NULL)
		totals_log(sum, supervisor->current->conf);
	totals_free(sum);
}

static bool
has_file(const struct supervisor *supervisor)
{
	return supervisor->current != NULL &&
	       supervisor->current->conf->stats_file[0] != '\0';
}

void
parent_stats_write_file(struct supervisor *supervisor)
{
	struct availability *availability;
	struct metrics_info info;
	const struct conf *conf;
	struct totals *sum;
	FILE *out;

	if (!has_file(supervisor) ||
	    (sum = parent_stats_collect(supervisor)) == NULL)
		return;
	availability = availability_assess(supervisor->current);
	if (availability == NULL) {
		totals_free(sum);
		return;
	}
	info = parent_stats_info(supervisor, availability);
	conf = supervisor->current->conf;
	out = out_file_begin(conf->stats_file);
	if (out != NULL)
		metrics_prometheus(out, conf, sum, &info);
	out_file_end(&supervisor->stats_file, "stats_file", conf->stats_file,
	    out);
	free(availability);
	totals_free(sum);
}

uint64_t
parent_stats_tick(struct supervisor *supervisor)
{
	uint64_t now = mono_us();

	/* The status page needs a periodic tick even if no worker runs. */
	if (!has_file(supervisor))
		return now + WRITE_INTERVAL_US;
	if (now >= supervisor->stats_file.due_us) {
		supervisor->stats_file.due_us = now + WRITE_INTERVAL_US;
		parent_stats_write_file(supervisor);
	}
	return supervisor->stats_file.due_us;
}
