/* SPDX-License-Identifier: ISC */
/*
 * Tests the 24-hour history. Each point keeps the worst state of its interval.
 */
#include "stats/history.h"
#include "hex.h"

#define START UINT64_C(7000000)

static struct history history;
static uint64_t responses[RESPONSES_COUNT];

static int
reset(void **state)
{
	(void)state;
	memset(&history, 0, sizeof(history));
	memset(responses, 0, sizeof(responses));
	return 0;
}

static void
add_responses(uint64_t n, uint64_t us)
{
	responses[RESPONSES_BUCKET + n % HIST_BUCKETS] += n;
	responses[RESPONSES_SUM_US] += n * us;
}

static const struct history_point *
newest(void)
{
	return history_point(&history, HISTORY_POINTS - 1);
}

static void
test_point_aggregates_samples(void **state)
{
	uint64_t at = START - START % HISTORY_INTERVAL_S + 100;

	(void)state;
	add_responses(1000, 7); /* before the first sample */
	history_sample(&history, at, 1, responses);
	assert_int_equal(newest()->responses, 0);
	add_responses(30, 1000);
	history_sample(&history, at + 10, 4, responses);
	add_responses(10, 5000);
	history_sample(&history, at + 20, 2, responses);
	assert_int_equal(newest()->state, 4);
	assert_int_equal(newest()->responses, 40);
	assert_int_equal(newest()->seconds, 20);
	assert_int_equal(newest()->mean_us, 2000);
	/* The counters of a re-added target restart at 0. */
	memset(responses, 0, sizeof(responses));
	history_sample(&history, at + 30, 1, responses);
	assert_int_equal(newest()->responses, 0);
	assert_int_equal(newest()->mean_us, 0);
}

static void
test_ring_wraps_and_clears_gaps(void **state)
{
	unsigned i;

	(void)state;
	for (i = 0; i < 3 * HISTORY_POINTS; i++)
		history_sample(&history, START + i * HISTORY_INTERVAL_S,
		    (uint8_t)(i / HISTORY_POINTS + 1), responses);
	for (i = 0; i < HISTORY_POINTS; i++)
		assert_int_equal(history_point(&history, i)->state, 3);
	/* A suspended host leaves a gap. */
	history_sample(&history,
	    START + (3 * HISTORY_POINTS + 1) * HISTORY_INTERVAL_S, 1,
	    responses);
	assert_int_equal(newest()->state, 1);
	assert_int_equal(history_point(&history, HISTORY_POINTS - 2)->state, 0);
	assert_int_equal(history_point(&history, HISTORY_POINTS - 3)->state, 3);
	history_sample(&history,
	    START + 9 * HISTORY_POINTS * HISTORY_INTERVAL_S, 2, responses);
	for (i = 0; i < HISTORY_POINTS - 1; i++)
		assert_int_equal(history_point(&history, i)->state, 0);
	assert_int_equal(newest()->state, 2);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(test_point_aggregates_samples, reset),
	    cmocka_unit_test_setup(test_ring_wraps_and_clears_gaps, reset),
	};

	return cmocka_run_group_tests_name("history", tests, NULL, NULL);
}
