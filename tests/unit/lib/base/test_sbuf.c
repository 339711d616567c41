/* SPDX-License-Identifier: ISC */
/* Tests the string buffer of fixed size. */
#include "lib/base/sbuf.h"

#include "check.h"

static void
sbuf_appends_until_full(void **state)
{
	char buf[8];
	struct sbuf s;

	(void)state;
	memset(buf, 'x', sizeof(buf));
	sbuf_init(&s, buf, 7);
	assert_string_equal(s.text, "");
	sbuf_add(&s, "abc");
	sbuf_addf(&s, "%d%s", 12, "");
	assert_string_equal(buf, "abc12");
	assert_int_equal(s.len, 5);
	sbuf_add(&s, "6");
	assert_false(s.truncated);
	assert_string_equal(buf, "abc126");
	sbuf_add(&s, "");
	assert_false(s.truncated);
	sbuf_add(&s, "7");
	assert_true(s.truncated);
	sbuf_add(&s, "");
	assert_true(s.truncated);
	assert_string_equal(buf, "abc126");
	assert_int_equal(s.len, 6);
	assert_int_equal(buf[7], 'x');
}

static void
sbuf_truncates(void **state)
{
	char buf[4];
	struct sbuf s;

	(void)state;
	sbuf_init(&s, buf, sizeof(buf));
	sbuf_add(&s, "%s%n");
	assert_true(s.truncated);
	assert_string_equal(buf, "%s%");
	sbuf_init(&s, buf, 1);
	sbuf_add(&s, "a");
	assert_true(s.truncated);
	assert_string_equal(buf, "");
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(sbuf_appends_until_full),
	    cmocka_unit_test(sbuf_truncates),
	};

	return cmocka_run_group_tests_name("sbuf", tests, NULL, NULL);
}
