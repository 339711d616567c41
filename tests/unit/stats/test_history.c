/* SPDX-License-Identifier: ISC */
/* 24 hours of points, of which each is as bad as its worst moment. */
#include "stats/history.h"
#include "hex.h"

#define START UINT64_C(7000000)

static struct day day;
static uint64_t answers[ANSWERS_COUNT];

static int
reset(void **state)
{
	(void)state;
	memset(&day, 0, sizeof(day));
	memset(answers, 0, sizeof(answers));
	return 0;
}

static void
add_answers(uint64_t n, uint64_t us)
{
	answers[ANSWERS_BUCKET + n % HIST_BUCKETS] += n;
	answers[ANSWERS_SUM_US] += n * us;
}

static const struct day_point *
newest(void)
{
	return day_point(&day, DAY_POINTS - 1);
}

static void
test_point(void **state)
{
	uint64_t at = START - START % DAY_POINT_S + 100;

	(void)state;
	add_answers(1000, 7); /* before anybody looked */
	day_note(&day, at, 1, answers);
	assert_int_equal(newest()->answers, 0);
	add_answers(30, 1000);
	day_note(&day, at + 10, 4, answers);
	add_answers(10, 5000);
	day_note(&day, at + 20, 2, answers);
	assert_int_equal(newest()->state, 4);
	assert_int_equal(newest()->answers, 40);
	assert_int_equal(newest()->seconds, 20);
	assert_int_equal(newest()->mean_us, 2000);
	/* A target that has come back counts from 0. */
	memset(answers, 0, sizeof(answers));
	day_note(&day, at + 30, 1, answers);
	assert_int_equal(newest()->answers, 0);
	assert_int_equal(newest()->mean_us, 0);
}

static void
test_ring(void **state)
{
	unsigned i;

	(void)state;
	for (i = 0; i < 3 * DAY_POINTS; i++)
		day_note(&day, START + i * DAY_POINT_S,
		    (uint8_t)(i / DAY_POINTS + 1), answers);
	for (i = 0; i < DAY_POINTS; i++)
		assert_int_equal(day_point(&day, i)->state, 3);
	/* The machine slept. */
	day_note(&day, START + (3 * DAY_POINTS + 1) * DAY_POINT_S, 1, answers);
	assert_int_equal(newest()->state, 1);
	assert_int_equal(day_point(&day, DAY_POINTS - 2)->state, 0);
	assert_int_equal(day_point(&day, DAY_POINTS - 3)->state, 3);
	day_note(&day, START + 9 * DAY_POINTS * DAY_POINT_S, 2, answers);
	for (i = 0; i < DAY_POINTS - 1; i++)
		assert_int_equal(day_point(&day, i)->state, 0);
	assert_int_equal(newest()->state, 2);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(test_point, reset),
	    cmocka_unit_test_setup(test_ring, reset),
	};

	return cmocka_run_group_tests_name("day", tests, NULL, NULL);
}
