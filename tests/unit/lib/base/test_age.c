/* SPDX-License-Identifier: ISC */
/* Tests the formatting of durations. */
#include "lib/base/age.h"
#include "check.h"

static void
test_largest_unit_is_used(void **state)
{
	static const struct {
		uint64_t seconds;
		const char *text;
	} rows[] = {
	    {0, "0 seconds"},
	    {1, "1 second"},
	    {59, "59 seconds"},
	    {60, "1 minute"},
	    {7199, "1 hour"},
	    {7200, "2 hours"},
	    {UINT64_MAX, "213503982334601 days"},
	};
	char text[AGE_TEXT_MAX];
	size_t i;

	(void)state;
	for (i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		assert_string_equal(age_text(rows[i].seconds, text),
		    rows[i].text);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_largest_unit_is_used),
	};

	return cmocka_run_group_tests_name("age", tests, NULL, NULL);
}
