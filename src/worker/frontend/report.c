/* SPDX-License-Identifier: ISC */
#include "worker/frontend/report.h"

size_t
report_count_indexes(uint32_t type, const struct conf *conf)
{
	switch (type) {
	case REPORT_COUNTERS:
		return (STAT_COUNT + REPORT_PART_LEN - 1) / REPORT_PART_LEN;
	case REPORT_TARGET:
	case REPORT_TARGET_RESPONSES:
	case REPORT_MISSED:
		return conf->ntargets;
	case REPORT_KEY:
		return conf->nclients;
	default:
		return 1;
	}
}

size_t
report_part_size(size_t index)
{
	size_t rest = (STAT_COUNT - index * REPORT_PART_LEN) * sizeof(uint64_t);

	return rest < REPORT_BODY_SIZE ? rest : REPORT_BODY_SIZE;
}

/* A name at the start of a reader cannot contain a compression pointer. */
static bool
is_valid_name(const struct name *name)
{
	struct name parsed;
	struct rd reader;

	rd_init(&reader, name->data, name->len);
	name_read(&reader, &parsed);
	return rd_at_end(&reader);
}

static bool
is_valid_offset(int64_t seconds)
{
	return seconds >= -STATS_OFFSET_MAX_S && seconds <= STATS_OFFSET_MAX_S;
}

static bool
is_valid_probe(const struct probe_result *probe, const struct conf *conf)
{
	size_t i;

	for (i = 0; i < PROBE_STEPS; i++) {
		if (probe->steps[i].cause >= TSTAT_COUNT ||
		    !is_valid_offset(probe->steps[i].offset_s))
			return false;
	}
	return probe->target < conf->ntargets &&
	       (probe->zone.len == 0 || is_valid_name(&probe->zone));
}

static bool
is_valid_problem(const struct problem *problem, const struct conf *conf)
{
	sa_family_t family = problem->address.sa.sa_family;
	target_set configured = targets_below(conf->ntargets);
	bool has_message = problem->cause < STAT_COUNT &&
			   counters_message(problem->cause) != NULL;
	bool is_valid_key =
	    problem->key < conf->nclients || problem->key == PROBLEM_NO_KEY;

	return has_message && is_valid_key && is_valid_name(&problem->name) &&
	       targets_contain_all(configured, problem->targets) &&
	       (family == AF_UNSPEC || family == AF_INET || family == AF_INET6);
}

bool
report_is_valid(const struct report *report, const struct conf *conf)
{
	if (report->index >= report_count_indexes(report->type, conf))
		return false;
	switch (report->type) {
	case REPORT_READY:
	case REPORT_COUNTERS:
	case REPORT_CLIENTS:
	case REPORT_TARGET_RESPONSES:
		return true;
	case REPORT_HEALTH:
		return report->health.state <= PROBE_DOWN &&
		       is_valid_probe(&report->health.result, conf);
	case REPORT_ZONE:
		return report->zone.zone.len > 0 &&
		       is_valid_probe(&report->zone, conf);
	case REPORT_PROBLEM:
		return is_valid_problem(&report->problem, conf);
	case REPORT_TARGET:
		return is_valid_offset(
		    (int64_t)report->target.gauge[TGAUGE_CLOCK_OFFSET_S]);
	case REPORT_KEY:
		return report->key.error.cause < STAT_COUNT;
	case REPORT_MISSED:
		return report->missed.count > 0 &&
		       is_valid_name(&report->missed.zone);
	default:
		return false;
	}
}
