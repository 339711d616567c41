/* SPDX-License-Identifier: ISC */
/* Tests which reports the parent accepts from a compromised worker. */
#include "worker/frontend/report.h"

#include "check.h"
#include "parent/supervisor/child.h"
#include "stats_build.h"

#define TARGETS 3
#define KEYS 4
#define LAST_PART ((STAT_COUNT - 1) / REPORT_PART_LEN)
#define LAST_STEP .health.result.steps[PROBE_STEPS - 1]
#define CLOCK(s) .target.gauge[TGAUGE_CLOCK_OFFSET_S] = (uint64_t)(s)
/* The NUL of the string is the root label. */
#define NAME(labels) \
	{ \
		sizeof(labels), labels \
	}
#define PROBLEM(why) \
	REPORT_PROBLEM, .problem.cause = (why), .problem.name = NAME("\1x")
#define TAKEN PROBLEM(STAT_NAME_TAKEN)

struct row {
	const char *name;
	struct report report;
};

static const struct row valid[] = {
    {"ready", {.type = REPORT_READY}},
    {"last part", {REPORT_COUNTERS, .index = LAST_PART}},
    {"clients", {.type = REPORT_CLIENTS}},
    {"last target", {REPORT_TARGET, .index = TARGETS - 1}},
    {"clock ahead", {REPORT_TARGET, CLOCK(STATS_OFFSET_MAX_S)}},
    {"clock behind", {REPORT_TARGET, CLOCK(-STATS_OFFSET_MAX_S)}},
    {"responses", {REPORT_TARGET_RESPONSES, .index = TARGETS - 1}},
    {"last key", {REPORT_KEY, .index = KEYS - 1}},
    {"key: last cause", {REPORT_KEY, .key.error.cause = STAT_COUNT - 1}},
    {"missed", {REPORT_MISSED, TARGETS - 1, .missed = {1, NAME("\1x")}}},
    {"health: last state", {REPORT_HEALTH, .health.state = PROBE_DOWN}},
    {"health: last target",
	{REPORT_HEALTH, .health.result.target = TARGETS - 1}},
    {"health: last cause", {REPORT_HEALTH, LAST_STEP.cause = TSTAT_COUNT - 1}},
    {"health: ahead", {REPORT_HEALTH, LAST_STEP.offset_s = STATS_OFFSET_MAX_S}},
    {"health: behind",
	{REPORT_HEALTH, LAST_STEP.offset_s = -STATS_OFFSET_MAX_S}},
    {"zone", {REPORT_ZONE, .zone.zone = NAME("\1x")}},
    {"zone: root", {REPORT_ZONE, .zone.zone = NAME("")}},
    {"problem: last key", {TAKEN, .problem.key = KEYS - 1}},
    {"problem: no key", {TAKEN, .problem.key = PROBLEM_NO_KEY}},
    {"problem: all targets", {TAKEN, .problem.targets = (1 << TARGETS) - 1}},
    {"problem: IPv4", {TAKEN, .problem.address.sa.sa_family = AF_INET}},
    {"problem: IPv6", {TAKEN, .problem.address.sa.sa_family = AF_INET6}},
};

/* Each row has one invalid field. */
static const struct row invalid[] = {
    {"no type", {.type = 0}},
    {"unknown type", {.type = REPORT_MISSED + 1}},
    {"counters: index", {REPORT_COUNTERS, LAST_PART + 1, .counters = {1}}},
    {"clients: index", {REPORT_CLIENTS, 1, .clients.gauge = {1}}},
    {"target: index", {REPORT_TARGET, .index = TARGETS}},
    {"target: largest index", {REPORT_TARGET, .index = UINT32_MAX}},
    {"clock ahead", {REPORT_TARGET, CLOCK(STATS_OFFSET_MAX_S + 1)}},
    {"clock behind", {REPORT_TARGET, CLOCK(-STATS_OFFSET_MAX_S - 1)}},
    {"clock far ahead", {REPORT_TARGET, CLOCK(INT64_MAX)}},
    {"clock far behind", {REPORT_TARGET, CLOCK(INT64_MIN)}},
    {"responses: index", {REPORT_TARGET_RESPONSES, .index = TARGETS}},
    {"key: index", {REPORT_KEY, .index = KEYS}},
    {"key: cause", {REPORT_KEY, .key.error.cause = STAT_COUNT}},
    {"missed: index", {REPORT_MISSED, TARGETS, .missed = {1, NAME("\1x")}}},
    {"missed: none", {REPORT_MISSED, .missed = {0, NAME("\1x")}}},
    {"missed: no name", {REPORT_MISSED, .missed.count = 1}},
    {"missed: no root label", {REPORT_MISSED, .missed = {1, NAME("\2x")}}},
    {"missed: trailing octet", {REPORT_MISSED, .missed = {1, NAME("\1x\0")}}},
    {"missed: pointer", {REPORT_MISSED, .missed = {1, NAME("\1x\300")}}},
    {"health: state", {REPORT_HEALTH, .health.state = PROBE_DOWN + 1}},
    {"health: target", {REPORT_HEALTH, .health.result.target = TARGETS}},
    {"health: name", {REPORT_HEALTH, .health.result.zone = NAME("\7x")}},
    {"health: cause", {REPORT_HEALTH, LAST_STEP.cause = TSTAT_COUNT}},
    {"health: ahead",
	{REPORT_HEALTH, LAST_STEP.offset_s = STATS_OFFSET_MAX_S + 1}},
    {"health: behind",
	{REPORT_HEALTH, .health.result.steps[0].offset_s = INT64_MIN}},
    {"zone: no name", {.type = REPORT_ZONE}},
    {"zone: name", {REPORT_ZONE, .zone.zone = NAME("\7x")}},
    {"zone: target",
	{REPORT_ZONE, .zone.target = TARGETS, .zone.zone = NAME("\1x")}},
    {"problem: cause", {PROBLEM(STAT_COUNT)}},
    {"problem: no message", {PROBLEM(STAT_NO_CAUSE)}},
    {"problem: key", {TAKEN, .problem.key = KEYS}},
    {"problem: targets", {TAKEN, .problem.targets = 1 << TARGETS}},
    {"problem: family", {TAKEN, .problem.address.sa.sa_family = AF_UNIX}},
    {"problem: name", {REPORT_PROBLEM, .problem.cause = STAT_NAME_TAKEN,
			  .problem.name = NAME("\7x")}},
};

static struct child child;

static int
set_up(void **state)
{
	static struct missed_list missed;
	static struct problem_list problems;
	struct build *b = build_new(TARGETS, KEYS);

	*state = b;
	missed.count = 0;
	problems.count = 0;
	child = (struct child){.conf = &b->conf,
	    .totals = totals_new(&b->conf),
	    .missed = &missed,
	    .problems = &problems};
	assert_non_null(child.totals);
	assert_true(zone_health_init(&child.zones, child.conf, 0));
	return 0;
}

static int
tear_down(void **state)
{
	zone_health_free(&child.zones);
	totals_free(child.totals);
	build_free(*state);
	return 0;
}

static void
test_valid_reports_are_accepted(void **state)
{
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(valid); i++)
		check_row(valid[i].name, child_store(&child, &valid[i].report));
}

static void
test_invalid_reports_change_nothing(void **state)
{
	struct totals *untouched = totals_new(child.conf);
	const struct row *row;
	struct child before;

	(void)state;
	memcpy(&before, &child, sizeof(before));
	for (row = invalid; row < invalid + NELEM(invalid); row++) {
		check_row(row->name, !child_store(&child, &row->report));
		check_row_octets(row->name, &child, sizeof(child), &before,
		    sizeof(before));
		check_row(row->name, build_same(child.totals, untouched));
		check_row_int(row->name, child.problems->count, 0);
		check_row_int(row->name, child.missed->count, 0);
	}
	totals_free(untouched);
}

static void
test_parts_cover_exactly_the_counters(void **state)
{
	struct report report = {.type = REPORT_COUNTERS};
	struct stats expected = {0};

	(void)state;
	for (; report.index <= LAST_PART; report.index++) {
		build_row(report.counters, REPORT_PART_LEN,
		    1 + report.index * REPORT_PART_LEN);
		assert_true(child_store(&child, &report));
	}
	build_row(expected.count, STAT_COUNT, 1);
	assert_memory_equal(&child.totals->worker, &expected, sizeof(expected));
}

static void
test_number_of_zones_is_limited(void **state)
{
	struct report report = {.type = REPORT_ZONE};
	char name[NAME_TEXT_MAX];
	unsigned i;

	(void)state;
	for (i = 0; i <= ZONE_HEALTH_LEARNED_MAX; i++) {
		snprintf(name, sizeof(name), "zone%u", i);
		assert_true(name_from_text(name, &report.zone.zone));
		check_row_int(name, child_store(&child, &report),
		    i < ZONE_HEALTH_LEARNED_MAX);
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    TEST(test_valid_reports_are_accepted),
	    TEST(test_invalid_reports_change_nothing),
	    TEST(test_parts_cover_exactly_the_counters),
	    TEST(test_number_of_zones_is_limited),
	};

	return cmocka_run_group_tests_name("report", tests, NULL, NULL);
}
