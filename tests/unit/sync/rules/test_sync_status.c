/* SPDX-License-Identifier: ISC */
/* When "in sync" is withdrawn, and which targets serve queries. */
#include "sync/rules/sync_status.h"

#include "conf_build.h"
#include "check.h"
#include "sync_build.h"

static void
test_miss_withdraws_the_result(void **state)
{
	static const struct {
		uint32_t stored;
		uint64_t missed_us; /* the pass began at 10 */
		enum sync_state state;
	} rows[] = {
	    {SYNC_IN_SYNC, 9, SYNC_IN_SYNC},
	    {SYNC_IN_SYNC, 10, SYNC_UNVERIFIED},
	    {SYNC_CONFLICT, 9, SYNC_CONFLICT},
	    {SYNC_CONFLICT, 11, SYNC_UNVERIFIED},
	    {SYNC_BEHIND, 11, SYNC_BEHIND},
	    {SYNC_FAILED, 11, SYNC_FAILED},
	    {SYNC_FAILED + 1, 9, SYNC_UNVERIFIED},
	};
	static struct sync_status s;
	size_t i;

	(void)state;
	s.pass_us = 10;
	for (i = 0; i < NELEM(rows); i++) {
		s.state = rows[i].stored;
		s.missed_us = rows[i].missed_us;
		assert_int_equal(sync_status_state(&s), rows[i].state);
	}
}

static void
test_best_targets_of_innermost_zone(void **state)
{
	/* The second zone's targets, the worst first. */
	static struct sync_status table[12] = {
	    [6] = {.state = SYNC_BEHIND, .verified_s = 1},
	    {.missed_us = 1},
	    {.state = SYNC_IN_SYNC, .missed_us = 9, .verified_s = 1},
	    {.state = SYNC_IN_SYNC, .missed_us = 5, .verified_s = 1},
	    {.state = SYNC_CONFLICT, .pass_us = 1},
	    {.state = SYNC_IN_SYNC, .pass_us = 1},
	};
	struct name zones[] = {name_of("test"), sync_zone},
		    other = name_of("org");
	struct conf conf;
	size_t t;

	(void)state;
	conf_build(&conf, NELEM(table) / NELEM(zones), NULL, 0);
	conf.sync_zones = (struct zone_set){zones, NELEM(zones)};
	for (t = 0; t < conf.ntargets; t++)
		assert_int_equal(sync_status_best(table, &conf, &sync_host,
				     targets_only(t + 1) - 1),
		    targets_only(t));
	assert_int_equal(sync_status_best(table, &conf, zones, 7), 7);
	assert_int_equal(sync_status_best(table, &conf, &other, 7), 7);
}

static void
test_target_with_hints_is_second_best(void **state)
{
	static struct sync_status table[] = {
	    {.state = SYNC_IN_SYNC, .pass_us = 1, .hints = 1},
	    {.state = SYNC_IN_SYNC, .pass_us = 1},
	};
	struct name zone = sync_zone;
	struct conf conf;

	(void)state;
	conf_build(&conf, NELEM(table), NULL, 0);
	conf.sync_zones = (struct zone_set){&zone, 1};
	assert_int_equal(sync_status_best(table, &conf, &sync_host, 3), 2);
}

static void
test_target_without_a_stored_marker_is_writable(void **state)
{
	const struct marker marker = {.lineage = 1, .synced = 30, .purged = 20};
	static struct sync_status table[2];
	struct name zone = sync_zone;
	struct conf conf;

	(void)state;
	conf_build(&conf, NELEM(table), NULL, 0);
	conf.sync_zones = (struct zone_set){&zone, 1};
	sync_status_set_marker(&table[0], &marker, &marker);
	assert_int_equal(sync_status_writable(table, &conf, &zone, 3, 3), 3);
	assert_int_equal(sync_status_writable(table, &conf, &zone, 2, 3), 2);
}

static void
test_target_with_a_bad_marker_counts_as_unread(void **state)
{
	static const struct marker current = {1, 30, 20, 0, false},
				   restored = {1, 10, 5, 0, false}, unmarked;
	static const struct {
		const char *name;
		const struct marker *other; /* NULL: no pass has read it */
		target_set writable;
	} rows[] = {
	    {"current", &current, 2},
	    {"restored", &restored, 0},
	    {"empty", &unmarked, 0},
	    {"not transferred", NULL, 2},
	};
	static struct sync_status table[2];
	struct name zone = sync_zone;
	struct conf conf;
	size_t i;

	(void)state;
	conf_build(&conf, NELEM(table), NULL, 0);
	conf.sync_zones = (struct zone_set){&zone, 1};
	for (i = 0; i < NELEM(rows); i++) {
		memset(table, 0, sizeof(table));
		sync_status_set_marker(&table[0], NULL, &current);
		if (rows[i].other != NULL)
			sync_status_set_marker(&table[1], rows[i].other,
			    &current);
		check_row_int(rows[i].name,
		    sync_status_writable(table, &conf, &zone, 3, 3),
		    rows[i].writable);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_miss_withdraws_the_result),
	    cmocka_unit_test(test_best_targets_of_innermost_zone),
	    cmocka_unit_test(test_target_with_hints_is_second_best),
	    cmocka_unit_test(test_target_without_a_stored_marker_is_writable),
	    cmocka_unit_test(test_target_with_a_bad_marker_counts_as_unread),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
