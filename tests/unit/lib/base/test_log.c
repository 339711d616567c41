/* SPDX-License-Identifier: ISC */
/* Tests the rate limit of the log. */
#include "lib/base/log.h"

#include "hex.h"

static void
log_rate_counts_suppressed_lines(void **state)
{
	struct log_rate rate = {0};
	unsigned suppressed = 99;

	(void)state;
	assert_true(log_rate_allow(&rate, 5, &suppressed));
	assert_int_equal(suppressed, 0);
	assert_false(log_rate_allow(&rate, 5, &suppressed));
	assert_false(log_rate_allow(&rate, 10000004, &suppressed));
	assert_true(log_rate_allow(&rate, 10000005, &suppressed));
	assert_int_equal(suppressed, 2);
	assert_false(log_rate_allow(&rate, 10000006, &suppressed));
	assert_true(log_rate_allow(&rate, 90000000, &suppressed));
	assert_int_equal(suppressed, 1);
	assert_true(log_rate_allow(&rate, 190000000, &suppressed));
	assert_int_equal(suppressed, 0);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(log_rate_counts_suppressed_lines),
	};

	return cmocka_run_group_tests_name("log", tests, NULL, NULL);
}
