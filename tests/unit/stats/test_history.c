/* SPDX-License-Identifier: ISC */
/* 24 hours of points, of which each is as bad as its worst moment. */
#include "stats/history.h"
#include "hex.h"

#define START UINT64_C(7000000)

static struct history day;
static uint64_t responses[RESPONSES_COUNT];

static int
reset(void **state)
{
	(void)state;
	memset(&day, 0, sizeof(day));
	memset(responses, 0, sizeof(responses));
	return 0;
}

static void
add_answers(uint64_t n, uint64_t us)
{
	responses[RESPONSES_BUCKET + n % HIST_BUCKETS] += n;
	responses[RESPONSES_SUM_US] += n * us;
}

static const struct history_point *
newest(void)
{
	return history_point(&day, HISTORY_POINTS - 1);
}

static void
test_point(void **state)
{
	uint64_t at = START - START % HISTORY_INTERVAL_S + 100;

	(void)state;
	add_answers(1000, 7); /* before anybody looked */
	history_sample(&day, at, 1, responses);
	assert_int_equal(newest()->responses, 0);
	add_answers(30, 1000);
	history_sample(&day, at + 10, 4, responses);
	add_answers(10, 5000);
	history_sample(&day, at + 20, 2, responses);
	assert_int_equal(newest()->state, 4);
	assert_int_equal(newest()->responses, 40);
	assert_int_equal(newest()->seconds, 20);
	assert_int_equal(newest()->mean_us, 2000);
	/* A target that has come back counts from 0. */
	memset(responses, 0, sizeof(responses));
	history_sample(&day, at + 30, 1, responses);
	assert_int_equal(newest()->responses, 0);
	assert_int_equal(newest()->mean_us, 0);
}

static void
test_ring(void **state)
{
	unsigned i;

	(void)state;
	for (i = 0; i < 3 * HISTORY_POINTS; i++)
		history_sample(&day, START + i * HISTORY_INTERVAL_S,
		    (uint8_t)(i / HISTORY_POINTS + 1), responses);
	for (i = 0; i < HISTORY_POINTS; i++)
		assert_int_equal(history_point(&day, i)->state, 3);
	/* The machine slept. */
	history_sample(&day,
	    START + (3 * HISTORY_POINTS + 1) * HISTORY_INTERVAL_S, 1,
	    responses);
	assert_int_equal(newest()->state, 1);
	assert_int_equal(history_point(&day, HISTORY_POINTS - 2)->state, 0);
	assert_int_equal(history_point(&day, HISTORY_POINTS - 3)->state, 3);
	history_sample(&day, START + 9 * HISTORY_POINTS * HISTORY_INTERVAL_S, 2,
	    responses);
	for (i = 0; i < HISTORY_POINTS - 1; i++)
		assert_int_equal(history_point(&day, i)->state, 0);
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
