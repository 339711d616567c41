/* SPDX-License-Identifier: ISC */
/*
 * Tests the send window with simulated targets: the size that it converges to
 * under overload, and the resulting latency.
 */
#include "lib/forward/window.h"

#include "check.h"

#define TICK_US 1000
#define SECONDS 60
#define RING_SIZE (2 * WINDOW_MAX)

/* Each target completes up to batch requests every batch_us, oldest first. */
static const struct {
	const char *name;
	unsigned max, batch_us, batch;
	unsigned limit, limit_max; /* range of the final window */
	unsigned rtt_max_us;
} rows[] = {
    {"fast", 64, 1000, 50, 64, 64, 5000},
    {"commits all every 10 ms", 64, 10000, 1000, 64, 64, 11000},
    {"commits all every 150 ms", 64, 150000, 1000, 64, 64, 151000},
    {"200 a second", 64, 5000, 1, 38, 42, 215000},
    {"50 a second", 64, 20000, 1, 9, 11, 240000},
    {"2 a second", 64, 500000, 1, WINDOW_MIN, WINDOW_MIN, 2500000},
    {"share of many workers", 2, 1000, 50, 2, 2, 5000},
};

static void
check_target(size_t row)
{
	uint64_t now_us = 1, sent_us[RING_SIZE], rtt_us = 0;
	unsigned first = 0, next = 0, n;
	struct window p;

	window_init(&p, rows[row].max);
	for (; now_us < SECONDS * 1000000; now_us += TICK_US) {
		n = now_us % rows[row].batch_us == 1 ? rows[row].batch : 0;
		for (; n > 0 && first != next; n--) {
			rtt_us = now_us - sent_us[first++ % RING_SIZE];
			window_add_sample(&p, rtt_us);
		}
		window_adjust(&p, now_us);
		while (next - first < p.limit)
			sent_us[next++ % RING_SIZE] = now_us;
	}
	check_row(rows[row].name, p.limit >= rows[row].limit);
	check_row(rows[row].name, p.limit <= rows[row].limit_max);
	check_row(rows[row].name, rtt_us <= rows[row].rtt_max_us);
}

static void
test_window_converges_under_overload(void **state)
{
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++)
		check_target(i);
}

/*
 * A distant target has a high RTT at any load. At 100 requests per second, none
 * may have to wait for the window.
 */
static void
test_high_rtt_does_not_throttle(void **state)
{
	uint64_t now_us, sent_us[RING_SIZE], rtt_us = 230000;
	unsigned first = 0, next = 0, waiting = 0;
	struct window p;

	(void)state;
	window_init(&p, WINDOW_MAX);
	for (now_us = 1; now_us < SECONDS * 1000000; now_us += TICK_US) {
		while (first != next &&
		       now_us >= sent_us[first % RING_SIZE] + rtt_us) {
			first++;
			window_add_sample(&p, rtt_us);
		}
		window_adjust(&p, now_us);
		waiting += now_us % 10000 == 1;
		for (; waiting > 0 && next - first < p.limit; waiting--)
			sent_us[next++ % RING_SIZE] = now_us;
		assert_true(waiting <= 1);
	}
}

/* Returns a window that late responses have reduced to the minimum. */
static struct window
smallest_window(uint64_t until_us)
{
	uint64_t now_us;
	struct window p;

	window_init(&p, WINDOW_MAX);
	window_add_sample(&p, 1);
	for (now_us = 0; now_us <= until_us; now_us += WINDOW_LATE_US) {
		window_add_sample(&p, WINDOW_LATE_US + 1);
		window_adjust(&p, now_us);
	}
	assert_int_equal(p.limit, WINDOW_MIN);
	return p;
}

/* At low load, few responses are counted however fast the target is. */
static void
test_one_late_response_halves_the_window(void **state)
{
	struct window p;

	(void)state;
	window_init(&p, WINDOW_MAX);
	window_add_sample(&p, 1);
	window_add_sample(&p, 1000000);
	window_adjust(&p, 1000000);
	assert_int_equal(p.limit, WINDOW_MAX / 2);
}

/* The target's RTT exceeds WINDOW_LATE_US, and its responses are evenly spread.
 * One response per second is late during the first half of the run. */
static void
test_window_of_a_distant_target_recovers_under_load(void **state)
{
	const uint64_t rtt_us = 300000, end_us = SECONDS * 1000000;
	uint64_t now_us, next_response_us = 0;
	struct window p;

	(void)state;
	window_init(&p, WINDOW_MAX);
	for (now_us = 0; now_us < end_us; now_us += TICK_US) {
		if (now_us >= next_response_us) {
			window_add_sample(&p, rtt_us);
			next_response_us += rtt_us / p.limit;
		}
		if (now_us < end_us / 2 && now_us % 1000000 == 0)
			window_add_sample(&p, rtt_us + WINDOW_LATE_US);
		window_adjust(&p, now_us);
	}
	assert_int_equal(p.limit, WINDOW_MAX);
}

/* The window grows when a slow target recovers, and stays open at low load. */
static void
test_window_recovers(void **state)
{
	struct window p = smallest_window(1000000);
	uint64_t now_us;

	(void)state;
	for (now_us = 1000000; now_us < 1500000; now_us += 10000) {
		unsigned n = p.limit;

		while (n-- > 0)
			window_add_sample(&p, 10000);
		window_adjust(&p, now_us);
	}
	assert_int_equal(p.limit, WINDOW_MAX);
	for (; now_us < 3000000; now_us += 100000) {
		window_add_sample(&p, 1000);
		window_adjust(&p, now_us);
	}
	assert_int_equal(p.limit, WINDOW_MAX);
}

static void
test_idle_target_resets_a_window_that_is_not_used(void **state)
{
	const uint64_t full_us = 5000000;
	struct window p = smallest_window(full_us);

	(void)state;
	window_note_full(&p, full_us);
	window_note_idle(&p, full_us + WINDOW_KEEP_US - 1);
	assert_int_equal(p.limit, WINDOW_MIN);
	window_note_idle(&p, full_us + WINDOW_KEEP_US);
	assert_int_equal(p.limit, WINDOW_MAX);

	/* The route may have become longer, so this RTT is not late. */
	window_add_sample(&p, WINDOW_LATE_US + 1);
	window_adjust(&p, full_us + 2 * WINDOW_KEEP_US);
	assert_int_equal(p.limit, WINDOW_MAX);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_window_converges_under_overload),
	    cmocka_unit_test(test_high_rtt_does_not_throttle),
	    cmocka_unit_test(test_one_late_response_halves_the_window),
	    cmocka_unit_test(
		test_window_of_a_distant_target_recovers_under_load),
	    cmocka_unit_test(test_window_recovers),
	    cmocka_unit_test(test_idle_target_resets_a_window_that_is_not_used),
	};

	return cmocka_run_group_tests_name("window", tests, NULL, NULL);
}
