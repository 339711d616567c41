/* SPDX-License-Identifier: ISC */
#include "parent/supervisor/parent_stats.h"

#include "lib/base/mono.h"

#define WRITE_INTERVAL_US 5000000 /* for stats_file */

struct totals *
parent_stats_collect(const struct supervisor *s)
{
	const struct generation *g;
	struct totals *sum;

	if (s->current == NULL || (sum = totals_new(s->current->conf)) == NULL)
		return NULL;
	TAILQ_FOREACH (g, &s->env.list, link)
		generation_sum(g, sum, s->current->conf);
	return sum;
}

struct metrics_info
parent_stats_info(const struct supervisor *s)
{
	struct metrics_info info = {.version = PACKAGE_VERSION,
	    .start_time_s = s->start_time_s,
	    .generation = s->current->number,
	    .reload_time_s = s->current->serving_since_s,
	    .loaded_us = s->current->created_us,
	    .is_reload_ok = s->reload.is_ok,
	    .restarts = s->restarts,
	    .log_dropped = log_dropped(),
	    .zones = s->current->zones,
	    .nzones = s->current->nzones};
	size_t i;

	generation_read_zones(s->current);
	for (i = 0; i < s->current->conf->workers; i++)
		info.workers += s->current->children[i].pid != 0;
	return info;
}

void
parent_stats_inherit(struct supervisor *s, const struct generation *g)
{
	const struct generation *old = s->current;

	totals_merge(g->base, g->conf, old->base, old->conf);
	totals_clear(old->base);
}

void
parent_stats_log(const struct supervisor *s)
{
	struct totals *sum = parent_stats_collect(s);

	if (sum != NULL)
		totals_log(sum, s->current->conf);
	totals_free(sum);
}

static bool
has_file(const struct supervisor *s)
{
	return s->current != NULL && s->current->conf->stats_file[0] != '\0';
}

void
parent_stats_write_file(struct supervisor *s)
{
	struct metrics_info info;
	const struct conf *conf;
	struct totals *sum;
	FILE *out;

	if (!has_file(s) || (sum = parent_stats_collect(s)) == NULL)
		return;
	info = parent_stats_info(s);
	conf = s->current->conf;
	out = out_file_begin(conf->stats_file);
	if (out != NULL)
		metrics_prometheus(out, conf, sum, &info);
	out_file_end(&s->stats_file, "stats_file", conf->stats_file, out);
	totals_free(sum);
}

uint64_t
parent_stats_tick(struct supervisor *s)
{
	uint64_t now = mono_us();

	/* The status page needs a periodic tick even if no worker runs. */
	if (!has_file(s))
		return now + WRITE_INTERVAL_US;
	if (now >= s->stats_file.due_us) {
		s->stats_file.due_us = now + WRITE_INTERVAL_US;
		parent_stats_write_file(s);
	}
	return s->stats_file.due_us;
}
