/* SPDX-License-Identifier: ISC */
/* Who is away, who refuses a zone, and when each is asked again. */
#include "mux/reach.h"

#include "hex.h"

#define MS 1000

static struct reach reach;
static struct name zone, other;

static int
setup(void **state)
{
	(void)state;
	memset(&reach, 0, sizeof(reach));
	assert_true(name_from_text("example.test.", &zone));
	assert_true(name_from_text("other.test.", &other));
	return 0;
}

/* Silence begins with the first question that has no answer. */
static void
test_silence(void **state)
{
	(void)state;
	assert_int_equal(reach_due_us(&reach, 2), UINT64_MAX);
	reach_asked(&reach, 1, &zone, 100 * MS);
	reach_asked(&reach, 1, &zone, 200 * MS);
	assert_int_equal(reach_due_us(&reach, 2), 350 * MS);
	assert_false(reach_is_slow(&reach, 1, 350 * MS - 1));
	assert_true(reach_is_slow(&reach, 1, 350 * MS));
	assert_false(reach_is_slow(&reach, 0, 350 * MS));
	assert_false(reach_heard(&reach, 1, 200 * MS));
	assert_false(reach_is_slow(&reach, 1, 900 * MS));
	assert_int_equal(reach_there(&reach, 3, REACH_THERE), 3);
}

static void
test_away_and_back(void **state)
{
	(void)state;
	reach_asked(&reach, 1, &zone, 100 * MS);
	assert_true(reach_lost(&reach, 1, 350 * MS));
	assert_false(reach_lost(&reach, 1, 360 * MS));
	assert_false(reach_is_slow(&reach, 1, 900 * MS));
	assert_int_equal(reach_there(&reach, 3, REACH_THERE), 1);
	assert_int_equal(reach_there(&reach, 3, REACH_SLOW), 1);
	assert_true(reach_heard(&reach, 1, 700 * MS));
	assert_false(reach_heard(&reach, 1, 1 * MS));
	assert_int_equal(reach_there(&reach, 3, REACH_THERE), 3);
}

static void
test_silent_zone(void **state)
{
	(void)state;
	reach_asked(&reach, 1, &zone, 100 * MS);
	assert_true(reach_lost(&reach, 1, 350 * MS));
	reach_missed(&reach, 1, &other);
	assert_null(reach_silent_zone(&reach, 1, &zone));
	assert_true(name_eq(reach_silent_zone(&reach, 1, &other), &zone));
	assert_true(reach_heard(&reach, 1, 1 * MS));
	assert_null(reach_silent_zone(&reach, 1, &other));
	/* A connection that is refused says nothing of a zone. */
	reach_asked(&reach, 1, &zone, 900 * MS);
	assert_true(reach_lost(&reach, 1, 901 * MS));
	assert_null(reach_silent_zone(&reach, 1, &other));
}

/* A single late answer is forgotten soon; who is always late is slow, but not
 * away, until its answers come sooner again. */
static void
test_slow(void **state)
{
	unsigned i;

	(void)state;
	assert_false(reach_heard(&reach, 1, 3000 * MS));
	assert_int_equal(reach_there(&reach, 3, REACH_THERE), 3);
	for (i = 0; i < 3; i++)
		assert_false(reach_heard(&reach, 1, 300 * MS));
	assert_int_equal(reach_there(&reach, 3, REACH_THERE), 3);
	for (i = 0; i < 9; i++)
		assert_false(reach_heard(&reach, 1, 300 * MS));
	assert_int_equal(reach_there(&reach, 3, REACH_THERE), 1);
	assert_int_equal(reach_there(&reach, 3, REACH_SLOW), 3);
	/* It is asked whether it is quick again, unless another answer says so.
	 */
	reach_asked(&reach, 1, &zone, 0);
	assert_false(reach_heard(&reach, 1, 300 * MS));
	assert_int_equal(reach_next_probe(&reach, 2, 0)->target, 1);
	reach_probed(&reach, 1);
	reach_asked(&reach, 1, &zone, 5000 * MS);
	assert_null(reach_next_probe(&reach, 2, 5000 * MS));
	for (i = 0; i < 3; i++)
		assert_false(reach_heard(&reach, 1, 200 * MS));
	assert_int_equal(reach_there(&reach, 3, REACH_THERE), 1);
	for (i = 0; i < 3; i++)
		assert_false(reach_heard(&reach, 1, 1 * MS));
	assert_int_equal(reach_there(&reach, 3, REACH_THERE), 3);
}

/* If it is silent about one zone alone, another one tells. */
static void
test_other_zone(void **state)
{
	const struct reach_probe *probe;

	(void)state;
	reach_asked(&reach, 1, &zone, 100 * MS);
	(void)reach_lost(&reach, 1, 350 * MS);
	(void)reach_next_probe(&reach, 2, 350 * MS);
	reach_missed(&reach, 1, &zone);
	reach_missed(&reach, 1, &other);
	reach_missed(&reach, 1, &zone);
	assert_null(reach_next_probe(&reach, 2, 850 * MS));
	reach_probed(&reach, 1);
	probe = reach_next_probe(&reach, 2, 850 * MS);
	assert_non_null(probe);
	assert_true(name_eq(&probe->zone, &other));
	/* Of a zone that is known to be refused, silence says nothing. */
	(void)reach_heard(&reach, 1, 1 * MS);
	(void)reach_refused(&reach, 1, &zone, 900 * MS);
	reach_asked(&reach, 1, &zone, 900 * MS);
	assert_false(reach_is_slow(&reach, 1, 9000 * MS));
}

/* At once, after 0.5 s, 1 s, and then each 2 s; of the first zone that it was
 * asked for, and not of the root. */
static void
test_probes(void **state)
{
	static const uint64_t due_ms[] = {350, 850, 1850, 3850, 5850, 7850};
	static const struct name root = {.len = 1};
	const struct reach_probe *probe;
	size_t i;

	(void)state;
	reach_asked(&reach, 1, &root, 100 * MS);
	reach_asked(&reach, 1, &zone, 200 * MS);
	reach_asked(&reach, 1, &other, 300 * MS);
	(void)reach_lost(&reach, 1, 350 * MS);
	for (i = 0; i < NELEM(due_ms); i++) {
		assert_int_equal(reach_due_us(&reach, 2), due_ms[i] * MS);
		assert_null(reach_next_probe(&reach, 2, due_ms[i] * MS - 1));
		probe = reach_next_probe(&reach, 2, due_ms[i] * MS);
		assert_non_null(probe);
		assert_int_equal(probe->target, 1);
		assert_true(name_eq(&probe->zone, &zone));
		/* Not before this one is over, or lost. */
		assert_null(
		    reach_next_probe(&reach, 2, (due_ms[i] + 1999) * MS));
		reach_probed(&reach, 1);
	}
	(void)reach_heard(&reach, 1, 1 * MS);
	assert_null(reach_next_probe(&reach, 2, 99999 * MS));
}

/* A zone that is refused says nothing of others, nor of other targets. */
static void
test_refusals(void **state)
{
	const struct reach_probe *probe;

	(void)state;
	assert_true(reach_refused(&reach, 0, &zone, 100 * MS));
	assert_false(reach_refused(&reach, 0, &zone, 200 * MS));
	assert_int_equal(reach_willing(&reach, 3, &zone), 2);
	assert_int_equal(reach_willing(&reach, 3, &other), 3);
	assert_int_equal(reach_there(&reach, 3, REACH_THERE), 3);
	probe = reach_next_probe(&reach, 2, 100 * MS);
	assert_non_null(probe);
	assert_true(name_eq(&probe->zone, &zone));
	reach_probed(&reach, 0);
	/* Who is away is asked only whether he is back. */
	(void)reach_lost(&reach, 0, 150 * MS);
	(void)reach_next_probe(&reach, 2, 150 * MS);
	reach_probed(&reach, 0);
	assert_int_equal(reach_due_us(&reach, 2), 650 * MS);
	assert_false(reach_accepted(&reach, 1, &zone));
	assert_true(reach_accepted(&reach, 0, &zone));
	assert_false(reach_accepted(&reach, 0, &zone));
	assert_int_equal(reach.nrefusals, 0);
}

/* Of more zones than there is room for, each name is refused for itself. */
static void
test_many_refusals(void **state)
{
	char text[32];
	size_t i;

	(void)state;
	for (i = 0; i <= REACH_REFUSALS_MAX; i++) {
		snprintf(text, sizeof(text), "z%zu.test.", i);
		assert_true(name_from_text(text, &zone));
		assert_int_equal(reach_refused(&reach, 31, &zone, 0),
		    i < REACH_REFUSALS_MAX);
	}
	assert_int_equal(reach_willing(&reach, UINT32_MAX, &zone), UINT32_MAX);
	assert_true(name_from_text("z0.test.", &zone));
	assert_int_equal(reach_willing(&reach, UINT32_MAX, &zone), INT32_MAX);
}

/* Who answers what changes nothing, and nothing else, is asked at once for the
 * first refusal only. */
static void
test_refused_in_turns(void **state)
{
	static const struct {
		unsigned refused_ms, asked_ms;
	} turns[] = {{100, 100}, {200, 700}, {900, 1400}, {6000, 6000}};
	size_t i;

	(void)state;
	for (i = 0; i < sizeof(turns) / sizeof(turns[0]); i++) {
		(void)reach_refused(&reach, 0, &zone, turns[i].refused_ms * MS);
		assert_int_equal(
		    reach_due_us(&reach, 2), turns[i].asked_ms * MS);
		assert_non_null(
		    reach_next_probe(&reach, 2, turns[i].asked_ms * MS));
		reach_probed(&reach, 0);
		assert_true(reach_accepted(&reach, 0, &zone));
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(test_silence, setup),
	    cmocka_unit_test_setup(test_refused_in_turns, setup),
	    cmocka_unit_test_setup(test_away_and_back, setup),
	    cmocka_unit_test_setup(test_silent_zone, setup),
	    cmocka_unit_test_setup(test_slow, setup),
	    cmocka_unit_test_setup(test_other_zone, setup),
	    cmocka_unit_test_setup(test_probes, setup),
	    cmocka_unit_test_setup(test_refusals, setup),
	    cmocka_unit_test_setup(test_many_refusals, setup),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
