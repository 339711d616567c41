/* SPDX-License-Identifier: ISC */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "conf_build.h"
#include "lib/forward/resolve.h"

static struct addr
parse(const char *text)
{
	struct addr a;

	assert_true(addr_parse(text, 53, &a));
	return a;
}

/* A name server may rotate the records in step with the attempts. */
static void
failures_visit_all_addresses_in_any_order(void **state)
{
	const struct addr all[] = {
	    parse("192.0.2.2"), parse("[2001:db8::1]"), parse("192.0.2.1")};
	struct resolve_result l = {.count = 3};
	size_t step, attempt, i;

	(void)state;
	for (step = 0; step < 3; step++) {
		struct addr current = all[0];

		for (attempt = 1; attempt <= 6; attempt++) {
			for (i = 0; i < 3; i++)
				l.addrs[i] = all[(i + step * attempt) % 3];
			current = *resolve_choose(&l, &current, true);
			assert_true(addr_eq(&current, &all[attempt % 3]));
		}
	}
}

static void
working_address_is_kept_while_listed(void **state)
{
	const struct resolve_result l = {
	    .count = 2, .addrs = {parse("192.0.2.3"), parse("192.0.2.1")}};
	struct addr listed = parse("192.0.2.1"), gone = parse("192.0.2.2");

	(void)state;
	assert_true(addr_eq(resolve_choose(&l, &listed, false), &listed));
	assert_true(addr_eq(resolve_choose(&l, &gone, false), &l.addrs[0]));
}

static void
filter_distrusts_the_result(void **state)
{
	static struct conf conf;
	struct resolve_result l = {.count = UINT32_MAX,
	    .addrs = {parse("0.0.0.0"), parse("[::ffff:192.0.2.1]:22")}};
	struct addr expected = parse("192.0.2.1:5300");

	(void)state;
	conf_build(&conf, 1, NULL, 0);
	l.addrs[2].sa.sa_family = AF_UNIX;
	addr_set_port(&conf.targets[0].addr, 5300);
	assert_null(resolve_filter(&l, &conf, &conf.targets[0].addr, 0));
	assert_int_equal(l.count, 1);
	assert_true(addr_eq(&l.addrs[0], &expected));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(failures_visit_all_addresses_in_any_order),
	    cmocka_unit_test(working_address_is_kept_while_listed),
	    cmocka_unit_test(filter_distrusts_the_result),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
