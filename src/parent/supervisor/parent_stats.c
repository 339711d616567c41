/* SPDX-License-Identifier: ISC */
#include "parent/supervisor/parent_stats.h"

#include "lib/base/mono.h"
#include "parent/supervisor/availability.h"

#define WRITE_INTERVAL_US 5000000 /* for stats_file */

const struct totals *
parent_stats_collect(const struct supervisor *supervisor)
{
	const struct generation *current = supervisor->current, *generation;
	size_t i;

	totals_clear(current->sum);
	TAILQ_FOREACH (generation, &supervisor->env.list, link)
		generation_sum(generation, current->sum, current->conf);
	for (i = 0; i < current->conf->ntargets; i++)
		health_set_gauges(&supervisor->health.targets[i],
		    current->sum->targets[i].gauge);
	return current->sum;
}

void
parent_stats_print(FILE *out, const struct supervisor *supervisor,
    bool is_prometheus)
{
	const struct totals *sum = parent_stats_collect(supervisor);
	struct availability availability =
	    availability_assess(supervisor->current, NULL, NULL);
	struct metrics_info info = {.version = PACKAGE_VERSION,
	    .start_time_s = supervisor->start_time_s,
	    .generation = supervisor->current->number,
	    .reload_time_s = supervisor->current->serving_since_s,
	    .now_us = mono_us(),
	    .is_down = availability_is_down(&availability),
	    .is_key_blocked = availability.is_key_blocked,
	    .is_reload_ok = supervisor->reload.is_ok,
	    .is_repair_overdue =
		leases_assess(&supervisor->leases, mono_us()) != LEASES_ON_TIME,
	    .workers = generation_count_workers(supervisor->current),
	    .restarts = supervisor->restarts,
	    .log_dropped = log_dropped(),
	    .zones = supervisor->current->zones,
	    .nzones = supervisor->current->nzones};

	generation_read_zones(supervisor->current);
	if (is_prometheus)
		metrics_prometheus(out, supervisor->current->conf, sum, &info);
	else
		metrics_text(out, supervisor->current->conf, sum, &info);
}

void
parent_stats_log(const struct supervisor *supervisor)
{
	if (supervisor->current != NULL)
		totals_log(parent_stats_collect(supervisor),
		    supervisor->current->conf);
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
	const char *path;
	FILE *out;

	if (!has_file(supervisor))
		return;
	path = supervisor->current->conf->stats_file;
	out = out_file_begin(path);
	if (out != NULL)
		parent_stats_print(out, supervisor, true);
	out_file_end(&supervisor->stats_file, "stats_file", path, out);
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
