/* SPDX-License-Identifier: ISC */
/* Tests what the clocks require of the platform. */
#include "lib/base/mono.h"

#include <time.h>

#include "check.h"

/* TSIG's Time Signed has 48 bits. */
static void
time_t_has_64_bits(void **state)
{
	(void)state;
	assert_true(sizeof(time_t) >= sizeof(int64_t));
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(time_t_has_64_bits),
	};

	return cmocka_run_group_tests_name("mono", tests, NULL, NULL);
}
