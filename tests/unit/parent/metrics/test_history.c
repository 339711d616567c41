/* SPDX-License-Identifier: ISC */
/*
 * Tests the history. Each point keeps the worst state of its interval.
 */
#include "parent/metrics/history.h"
#include "check.h"

#define INTERVAL_S (3600 / HISTORY_POINTS)
#define LAST (HISTORY_POINTS - 1)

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
	responses[RESPONSES_BUCKET + n % HISTOGRAM_BUCKETS] += n;
	responses[RESPONSES_SUM_US] += n * us;
}

static const struct history_point *
hour(unsigned i)
{
	return history_point(&history, HISTORY_HOUR, i);
}

static void
test_point_aggregates_samples(void **state)
{
	(void)state;
	add_responses(30, 1000); /* before the first sample */
	history_sample(&history, 1, 4, responses);
	assert_int_equal(hour(LAST)->responses, 30);
	add_responses(10, 5000);
	history_sample(&history, 20, 2, responses);
	assert_int_equal(hour(LAST)->state, 4);
	assert_int_equal(hour(LAST)->responses, 40);
	assert_int_equal(hour(LAST)->seconds, 20);
	assert_int_equal(hour(LAST)->sum_us, 80000);
	/* Nothing is lost between two intervals. */
	add_responses(5, 1000);
	history_sample(&history, INTERVAL_S, 1, responses);
	assert_int_equal(hour(LAST)->responses, 5);
	assert_int_equal(history_point(&history, HISTORY_DAY, LAST)->responses,
	    45);
	/* The counters of a re-added target restart at 0. */
	memset(responses, 0, sizeof(responses));
	history_sample(&history, INTERVAL_S + 10, 1, responses);
	assert_int_equal(hour(LAST)->responses, 5);
}

static void
test_ring_wraps_and_clears_gaps(void **state)
{
	uint64_t i;

	(void)state;
	for (i = 0; i < 3 * HISTORY_POINTS; i++)
		history_sample(&history, i * INTERVAL_S,
		    (uint8_t)(3 - i / HISTORY_POINTS), responses);
	for (i = 0; i < HISTORY_POINTS; i++)
		assert_int_equal(hour((unsigned)i)->state, 1);
	/* A suspended host leaves a gap. */
	history_sample(&history, 3 * 3600 + INTERVAL_S, 2, responses);
	assert_int_equal(hour(LAST)->state, 2);
	assert_int_equal(hour(LAST - 1)->state, 0);
	assert_int_equal(hour(LAST - 2)->state, 1);
	history_sample(&history, 9 * 3600, 2, responses);
	for (i = 0; i < LAST; i++)
		assert_int_equal(hour((unsigned)i)->state, 0);
	assert_int_equal(hour(LAST)->state, 2);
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
