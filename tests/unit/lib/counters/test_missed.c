/* SPDX-License-Identifier: ISC */
/* Tests the list of updates that targets have missed in zones without sync. */
#include "lib/counters/missed.h"

#include <inttypes.h>

#include "lib/base/sbuf.h"
#include "stats_build.h"

static struct missed_list list;

static int
set_up(void **state)
{
	(void)state;
	memset(&list, 0, sizeof(list));
	return 0;
}

static struct name
name_of(const char *text)
{
	struct name name;

	assert_true(name_from_text(text, &name));
	return name;
}

static void
add(const char *target, const char *zone, uint64_t count, uint64_t now_us)
{
	struct missed_updates updates = {count, name_of(zone)};

	missed_add(&list, target, &updates, now_us);
}

static void
settle(const char *zone, uint64_t start_us)
{
	struct name name = name_of(zone);

	missed_settle(&list, &name, start_us);
}

/* Each entry is expected as "target zone count;". */
static void
assert_entries(const char *expected)
{
	char text[256] = "", zone[NAME_TEXT_MAX];
	const struct missed_entry *entry;
	struct sbuf out;

	sbuf_init(&out, text, sizeof(text));
	for (entry = list.entries; entry < list.entries + list.count; entry++)
		sbuf_addf(&out, "%s %s %" PRIu64 ";", entry->target,
		    name_text(&entry->updates.zone, zone),
		    entry->updates.count);
	assert_string_equal(text, expected);
}

static void
assert_sum(const char *target, uint64_t count, const char *last_zone)
{
	struct missed_updates sum = missed_sum(&list, target);
	char zone[NAME_TEXT_MAX];

	assert_int_equal(sum.count, count);
	assert_string_equal(name_text(&sum.zone, zone), last_zone);
}

static void
test_entry_is_for_one_target_and_zone(void **state)
{
	(void)state;
	add("t0", "A", 1, 10);
	add("t1", "a", 2, 10);
	add("t0", "b", 4, 10);
	add("T0", "a", 8, 10);
	assert_entries("t0 a. 9;t1 a. 2;t0 b. 4;");
	assert_int_equal(list.nadditions, 4);
	assert_int_equal(list.nchanges, 3);
}

static void
test_sum_names_the_last_zone(void **state)
{
	(void)state;
	add("t0", "a", 1, 0); /* as loaded from the file */
	assert_sum("t0", 1, "a.");
	add("t0", "b", 2, 20);
	add("t0", "a", 4, 30);
	add("t1", "c", 8, 40);
	assert_sum("T0", 7, "a.");
	assert_int_equal(missed_sum(&list, "t2").count, 0);
}

static void
test_comparison_settles_only_earlier_updates(void **state)
{
	(void)state;
	add("t0", "a", 1, 10);
	add("t1", "a", 1, 10);
	add("t0", "sub.a", 1, 10);
	add("t2", "a", 1, 19);
	add("t1", "a", 1, 20);
	settle("A", 20);
	assert_entries("t1 a. 2;t0 sub.a. 1;");
	assert_int_equal(list.nchanges, 4 + 2);
	settle("b", 30);
	assert_int_equal(list.nchanges, 4 + 2);
	settle("a", 21);
	assert_entries("t0 sub.a. 1;");
}

/* t0 gets a and b, and t1 only b. */
static void
test_configuration_ends_entries(void **state)
{
	struct name zones[] = {name_of("a"), name_of("b")};
	struct build *b = build_new(2, 1);

	(void)state;
	b->conf.targets[0].zones = (struct zone_set){zones, 2};
	b->conf.targets[1].zones = (struct zone_set){zones + 1, 1};
	add("removed", "a", 1, 10);
	add("t0", "a", 1, 10);
	add("t1", "a", 1, 10);
	add("T1", "b", 1, 10);
	add("t1", "sub.b", 1, 10);
	add("t1", ".", 1, 10);
	missed_prune(&list, &b->conf);
	assert_entries("t0 a. 1;T1 b. 1;t1 sub.b. 1;t1 . 1;");
	b->conf.sync_zones = (struct zone_set){zones + 1, 1};
	missed_prune(&list, &b->conf);
	assert_entries("t0 a. 1;t1 sub.b. 1;t1 . 1;");
	build_free(b);
}

/* The first key is that of "ddns-muxctl record", which covers all zones. */
static void
test_zone_that_has_left_the_configuration_is_forgotten(void **state)
{
	struct name zones[] = {name_of("a"), name_of("b"), name_of("sub.a")};
	struct build *b = build_new(2, 2), *previous = build_new(2, 1);

	(void)state;
	b->clients[0].tsig.name = name_of(CONF_RECORD_KEY);
	add("t0", "a", 1, 10);
	add("t0", "sub.a", 1, 10);
	add("t0", "B", 1, 10);
	add("t0", "c", 1, 10);
	add("t0", ".", 1, 10);
	/* Starts. At first, the second key may update all zones. */
	missed_forget_removed(&list, &b->conf, NULL);
	assert_entries("t0 a. 1;t0 sub.a. 1;t0 b. 1;t0 c. 1;t0 . 1;");
	b->clients[1].zones = (struct zone_set){zones, 1};
	b->conf.targets[1].zones = (struct zone_set){zones + 1, 1};
	missed_forget_removed(&list, &b->conf, NULL);
	assert_entries("t0 a. 1;t0 sub.a. 1;t0 b. 1;t0 . 1;");

	/* Reloads. A zone that was never listed stays. */
	add("t0", "c", 1, 10);
	previous->clients[0].zones = (struct zone_set){zones, 2};
	missed_forget_removed(&list, &b->conf, &previous->conf);
	assert_entries("t0 a. 1;t0 sub.a. 1;t0 b. 1;t0 . 1;t0 c. 1;");
	previous->clients[0].zones = (struct zone_set){zones + 2, 1};
	missed_forget_removed(&list, &b->conf, &previous->conf);
	assert_entries("t0 a. 1;t0 b. 1;t0 . 1;t0 c. 1;");
	build_free(previous);
	build_free(b);
}

static void
test_first_entries_are_removed(void **state)
{
	(void)state;
	add("t0", "a", 1, 10);
	add("t0", "b", 1, 10);
	add("t0", "c", 1, 10);
	missed_remove_first(&list, 0);
	missed_remove_first(&list, 2);
	assert_entries("t0 c. 1;");
}

static void
test_full_list_still_counts_for_each_target(void **state)
{
	char name[16];
	unsigned i;

	(void)state;
	for (i = 0; i < MISSED_ENTRIES_MAX + 2; i++) {
		snprintf(name, sizeof(name), "z%u", i);
		add("t0", name, 1, 10);
	}
	assert_int_equal(list.count, MISSED_ENTRIES_MAX + 1);
	assert_sum("t0", MISSED_ENTRIES_MAX + 2, ".");
	add("t0", "z0", 1, 20);
	assert_sum("t0", MISSED_ENTRIES_MAX + 3, "z0.");
	for (i = 1; i <= CONF_TARGETS_MAX; i++) {
		snprintf(name, sizeof(name), "t%u", i);
		add(name, "z0", 1, 20);
		assert_int_equal(missed_sum(&list, name).count,
		    i < CONF_TARGETS_MAX);
	}
}

#define TEST(function) cmocka_unit_test_setup(function, set_up)

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    TEST(test_entry_is_for_one_target_and_zone),
	    TEST(test_sum_names_the_last_zone),
	    TEST(test_comparison_settles_only_earlier_updates),
	    TEST(test_configuration_ends_entries),
	    TEST(test_zone_that_has_left_the_configuration_is_forgotten),
	    TEST(test_first_entries_are_removed),
	    TEST(test_full_list_still_counts_for_each_target),
	};

	return cmocka_run_group_tests_name("missed", tests, NULL, NULL);
}
