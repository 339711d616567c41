/* SPDX-License-Identifier: ISC */
/* The arithmetic of versions, stamps and markers. */
#include "sync/rules/marker.h"

#include "check.h"
#include "sync_build.h"

#define KEEP(n) (VERSION_OF_MS(SYNC_KEEP_MS) * (n))

static void
test_next_is_above_clock_and_seen(void **state)
{
	(void)state;
	assert_int_equal(version_next(9, VERSION_OF_MS(5), 4),
	    VERSION_OF_MS(9) + 4);
	assert_int_equal(version_next(9, VERSION_OF_MS(9) + 7, 3),
	    VERSION_OF_MS(10) + 2);
	assert_int_equal(version_next(2, VERSION_OF_MS(9), 0),
	    VERSION_OF_MS(10));
	assert_int_equal(version_next(8, 0, UINT32_MAX), VERSION_OF_MS(9) - 2);
	assert_true(version_after(6) == 8 && version_after(7) == 8);
	assert_int_equal(version_next_edit(0x12344), 0x1ffff);
	assert_int_equal(version_next_edit(0x1ffff), 0x2ffff);
	assert_true(version_is_edit(0x2ffff) && !version_is_edit(0x27fff));
}

static void
test_raise_keeps_stamps_canonical(void **state)
{
	static const struct {
		const char *name, *before, *entry, *after; /* NULL: full */
	} rows[] = {
	    {"first", "", "a5", "a5"},
	    {"zero", "", "*0", ""},
	    {"higher", "t6 a5", "a7", "a7 t6"},
	    {"lower", "a5", "a4", "a5"},
	    {"sorted by version", "a7 *2", "t5", "a7 t5 *2"},
	    {"then by type", "a5 t5", "c5", "a5 c5 t5"},
	    {"covered by ANY", "*5", "a5", "*5"},
	    {"ANY supersedes", "a7 t5 c4 *2", "*5", "a7 *5"},
	    {"tenth type", NINE_TYPES, "a60", NULL},
	    {"tenth type and ANY", NINE_TYPES " *2", "a60", NULL},
	    {"ANY always fits", NINE_TYPES, "*2", NINE_TYPES " *2"},
	    {"one of nine", NINE_TYPES " *2", "l60",
		"l60 d50 e50 f50 g50 h50 i50 j50 k50 *2"},
	};
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		struct stamp s = stamp_of(rows[i].before),
			     e = stamp_of(rows[i].entry);
		bool fits = rows[i].after != NULL;

		check_row_int(rows[i].name,
		    version_raise(&s, e.types[0], e.versions[0]), fits);
		check_row(rows[i].name,
		    stamp_is(&s, fits ? rows[i].after : rows[i].before));
	}
}

static void
test_equality_covers_all_fields(void **state)
{
	static const struct marker none,
	    others[] = {{.lineage = 1}, {.synced = 1}, {.purged = 1},
		{.nonce = 1}, {.has_edit_right = true}};
	struct stamp s = stamp_of("a5");
	size_t i;

	(void)state;
	assert_false(stamp_is(&s, "a6") || stamp_is(&s, "t5") ||
		     stamp_is(&s, "a5 *1"));
	for (i = 0; i < NELEM(others); i++)
		assert_false(marker_equal(&none, &others[i]));
}

static void
test_marker_counts_up_to_the_floor(void **state)
{
	const struct marker m = {.synced = 30};
	struct stamp stored = stamp_of("a50 t25"), s;

	(void)state;
	s = version_held(&stored, m.synced, 20);
	assert_true(stamp_is(&s, "a50 t25 *20"));
	s = version_held(&stored, m.synced, 40);
	assert_true(stamp_is(&s, "a50 *30"));
}

static void
test_maximum_of_stamps(void **state)
{
	const struct stamp stamps[] = {
	    stamp_of(NINE_TYPES), stamp_of("a70 t60"), stamp_of("t80 *55")};
	struct stamp best;

	(void)state;
	assert_false(version_max_stamps(stamps, 3, &best));
	assert_true(version_max_stamps(stamps, 7, &best));
	assert_true(stamp_is(&best, "t80 a70 *55"));
}

static void
test_maximum_of_markers(void **state)
{
	static const struct {
		const char *name;
		struct marker a, b, top; /* top is zero if they are unrelated */
	} rows[] = {
	    {"restored", {7, 30, 20, 0, false}, {7, 10, 5, 9, false},
		{7, 30, 20, 0, false}},
	    {"empty", {7, 30, 20, 0, false}, {0}, {7, 30, 20, 0, false}},
	    {"both provisional", {7, 30, 0, 0, false}, {8, 20, 0, 0, false},
		{8, 30, 0, 0, false}},
	    {"one provisional", {7, 30, 20, 0, false}, {8, 20, 0, 0, false},
		{7, 30, 20, 0, false}},
	    {"unrelated", {7, 30, 20, 0, false}, {8, 30, 20, 0, false}, {0}},
	};
	struct marker top;
	size_t i, first;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		const struct marker m[] = {rows[i].a, rows[i].b, rows[i].a};

		for (first = 0; first < 2; first++) {
			if (!marker_max(m + first, 3, &top))
				top = (struct marker){0};
			check_row(rows[i].name,
			    marker_equal(&top, &rows[i].top));
		}
	}
}

/* The comparison begins at KEEP(10). */
static void
test_checkpoint_advances_markers(void **state)
{
	static const struct {
		const char *name;
		struct marker markers[2], next;
	} rows[] = {
	    {"first marker", {{0}, {0}}, {1, KEEP(9), 0, 0, false}},
	    {"lineage becomes final",
		{{7, KEEP(9), 0, 0, false}, {7, KEEP(9), 0, 0, false}},
		{7, KEEP(9), KEEP(9), 0, false}},
	    {"two founders",
		{{7, KEEP(9), 0, 0, false}, {8, KEEP(9), 0, 0, false}},
		{8, KEEP(9), 0, 0, false}},
	    {"not due",
		{{7, KEEP(8) + VERSION_OF_MS(1), 5, 0, false},
		    {7, KEEP(8) + VERSION_OF_MS(1), 5, 0, false}},
		{7, KEEP(8) + VERSION_OF_MS(1), 5, 0, false}},
	    {"one has joined",
		{{7, KEEP(9), 5, 0, false}, {7, KEEP(9) + 1, 5, 0, false}},
		{7, KEEP(9) + 1, 5, 0, false}},
	    {"the floor follows",
		{{7, KEEP(9) + 1, 5, 0, false}, {7, KEEP(9) + 1, 5, 0, false}},
		{7, KEEP(9) + 1, KEEP(9) + 1, 0, false}},
	    {"purged lags",
		{{7, KEEP(8), 5, 0, false}, {7, KEEP(8), 5, 0, false}},
		{7, KEEP(9), KEEP(8), 0, false}},
	    {"equal before advancing",
		{{7, 9, 5, 0, false}, {7, 2, 5, 44, false}},
		{7, 9, 5, 0, false}},
	    {"never filled", {{7, 0, 5, 0, false}, {7, 0, 5, 0, false}},
		{1, KEEP(9), 0, 0, false}},
	    {"clock set back",
		{{7, KEEP(11), 5, 0, false}, {7, KEEP(11), 5, 0, false}},
		{7, KEEP(11), 5, 0, false}},
	};
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		struct marker next = marker_checkpoint(rows[i].markers, 3,
		    UINT64_C(10) * SYNC_KEEP_MS, 0);

		check_row(rows[i].name, marker_equal(&next, &rows[i].next));
	}
}

/* A host without a real-time clock starts in 1970. */
static void
test_unset_clock_does_not_advance_markers(void **state)
{
	const struct marker m = {7, KEEP(9), 5, 0, false};
	struct marker next = marker_checkpoint(&m, 1, 1000, 0);

	(void)state;
	assert_true(marker_equal(&next, &m));
	next = marker_checkpoint(&(struct marker){0}, 1, 1000, 0);
	assert_int_equal(next.synced, 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_next_is_above_clock_and_seen),
	    cmocka_unit_test(test_raise_keeps_stamps_canonical),
	    cmocka_unit_test(test_equality_covers_all_fields),
	    cmocka_unit_test(test_marker_counts_up_to_the_floor),
	    cmocka_unit_test(test_maximum_of_stamps),
	    cmocka_unit_test(test_maximum_of_markers),
	    cmocka_unit_test(test_checkpoint_advances_markers),
	    cmocka_unit_test(test_unset_clock_does_not_advance_markers),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
