/* SPDX-License-Identifier: ISC */
/* Tests how addresses and prefixes are parsed, printed and compared. */
#include "lib/base/addr.h"

#include "check.h"

static void
parses_and_formats_addresses(void **state)
{
	/* text is NULL for invalid input. */
	static const struct {
		const char *in;
		uint16_t port;
		const char *text;
	} rows[] = {
	    {"192.0.2.1:53", 0, "192.0.2.1:53"},
	    {"192.0.2.1:53", 54, "192.0.2.1:53"},
	    {"192.0.2.1", 53, "192.0.2.1:53"},
	    {"192.0.2.1:0", 53, "192.0.2.1:0"},
	    {"0.0.0.0:65535", 0, "0.0.0.0:65535"},
	    {"[::]:53", 0, "[::]:53"},
	    {"[2001:DB8:0:0:0::1]:53", 0, "[2001:db8::1]:53"},
	    {"[2001:db8::1]", 53, "[2001:db8::1]:53"},
	    {"[::ffff:192.0.2.1]:53", 0, "[::ffff:192.0.2.1]:53"},
	    {"[ffff:ffff:ffff:ffff:ffff:ffff:255.255.255.255]:65535", 0,
		"[ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff]:65535"},
	    {"[fe80::1%2]:53", 0, "[fe80::1%2]:53"},
	    {"[fe80::1%0]:53", 0, NULL},
	    {"[fe80::1%+2]:53", 0, NULL},
	    {"192.0.2.1", 0, NULL},
	    {"[::1]", 0, NULL},
	    {"::1", 53, NULL},
	    {"::1:53", 53, NULL},
	    {"[192.0.2.1]:53", 0, NULL},
	    {"[::1:53", 53, NULL},
	    {"[::1]53", 53, NULL},
	    {"[]:53", 53, NULL},
	    {"[::1%no-such-interface]:53", 0, NULL},
	    {"[::1%]:53", 0, NULL},
	    {"192.0.2.1%lo:53", 0, NULL},
	    {"192.0.2.1:", 53, NULL},
	    {"192.0.2.1:65536", 53, NULL},
	    {"192.0.2.1:-1", 53, NULL},
	    {"192.0.2.1:+1", 53, NULL},
	    {"192.0.2.1: 1", 53, NULL},
	    {"192.0.2.1:1x", 53, NULL},
	    {"192.0.2.1:53:53", 53, NULL},
	    {"192.0.2", 53, NULL},
	    {"192.0.2.256", 53, NULL},
	    {"localhost", 53, NULL},
	    {"", 53, NULL},
	    {":53", 53, NULL},
	    {"1111111111111111111111111111111111111111111111111111111111111111"
	     "111111111111111",
		53, NULL},
	};
	char buf[ADDR_TEXT_MAX];
	struct addr a;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		if (addr_parse(rows[i].in, rows[i].port, &a) !=
		    (rows[i].text != NULL))
			fail_msg("\"%s\"", rows[i].in);
		if (rows[i].text != NULL)
			assert_string_equal(addr_text(&a, buf), rows[i].text);
	}
}

static void
failed_address_writes_nothing(void **state)
{
	struct addr a, before;

	(void)state;
	memset(&a, 0x5a, sizeof(a));
	before = a;
	assert_false(addr_parse("[2001:db8::1]:99999", 0, &a));
	assert_false(addr_parse("192.0.2.1", 0, &a));
	assert_memory_equal(&a, &before, sizeof(a));
}

static void
formats_unknown_family(void **state)
{
	struct addr a;
	char buf[ADDR_TEXT_MAX];

	(void)state;
	memset(&a, 0, sizeof(a));
	assert_int_equal(strncmp(addr_text(&a, buf), "unknown", 7), 0);
}

static void
compares_addresses(void **state)
{
	static const struct {
		const char *a, *b;
		bool is_same_host, is_equal;
	} rows[] = {
	    {"192.0.2.1:53", "192.0.2.1:53", true, true},
	    {"192.0.2.1:53", "192.0.2.1:54", true, false},
	    {"192.0.2.1:53", "192.0.2.2:53", false, false},
	    {"[::1]:53", "[::1]:53", true, true},
	    {"[::1]:53", "[::1]:54", true, false},
	    {"[::1]:53", "[::2]:53", false, false},
	    {"[fe80::1%1]:53", "[fe80::1%2]:53", false, false},
	    {"192.0.2.1:53", "[::ffff:192.0.2.1]:53", false, false},
	};
	struct addr a, b;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		assert_true(addr_parse(rows[i].a, 0, &a));
		assert_true(addr_parse(rows[i].b, 0, &b));
		if (addr_same_host(&a, &b) != rows[i].is_same_host ||
		    addr_eq(&a, &b) != rows[i].is_equal)
			fail_msg("row %zu", i);
	}
}

static void
detects_wildcard_addresses(void **state)
{
	static const struct {
		const char *text;
		bool expected;
	} rows[] = {
	    {"0.0.0.0:1", true},
	    {"0.0.0.1:1", false},
	    {"[::]:1", true},
	    {"[::1]:1", false},
	    {"[::ffff:0.0.0.0]:1", false},
	};
	struct addr a;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		assert_true(addr_parse(rows[i].text, 0, &a));
		assert_int_equal(addr_is_wildcard(&a), rows[i].expected);
	}
}

static void
detects_loopback_addresses(void **state)
{
	static const struct {
		const char *text;
		bool expected;
	} rows[] = {
	    {"126.255.255.255:1", false},
	    {"127.0.0.0:1", true},
	    {"127.255.255.255:1", true},
	    {"128.0.0.0:1", false},
	    {"1.0.0.127:1", false},
	    {"[::1]:1", true},
	    {"[::]:1", false},
	    {"[7f00::1]:1", false},
	};
	struct addr a;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		assert_true(addr_parse(rows[i].text, 0, &a));
		assert_int_equal(addr_is_loopback(&a), rows[i].expected);
	}
}

static void
unmaps_ipv4_mapped_addresses(void **state)
{
	static const struct {
		const char *in, *out;
		size_t len;
	} rows[] = {
	    {"[::ffff:192.0.2.1]:53", "192.0.2.1:53",
		sizeof(struct sockaddr_in)},
	    {"[::fffe:192.0.2.1]:53", "[::fffe:c000:201]:53",
		sizeof(struct sockaddr_in6)},
	    {"[::192.0.2.1]:53", "[::192.0.2.1]:53",
		sizeof(struct sockaddr_in6)},
	    {"192.0.2.1:53", "192.0.2.1:53", sizeof(struct sockaddr_in)},
	};
	struct addr a, out;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		assert_true(addr_parse(rows[i].in, 0, &a));
		/* C libraries differ in how they write ::192.0.2.1. */
		assert_true(addr_parse(rows[i].out, 0, &out));
		addr_unmap(&a);
		assert_true(addr_eq(&a, &out));
		assert_int_equal(addr_len(&a), rows[i].len);
		assert_int_equal(addr_port(&a), 53);
	}
}

static void
parses_and_formats_prefixes(void **state)
{
	static const struct {
		const char *in, *text;
	} rows[] = {
	    {"192.0.2.0/24", "192.0.2.0/24"},
	    {"192.0.2.1", "192.0.2.1/32"},
	    {"0.0.0.0/0", "0.0.0.0/0"},
	    {"2001:DB8::/32", "2001:db8::/32"},
	    {"::1", "::1/128"},
	    {"::/0", "::/0"},
	    {"192.0.2.0/33", NULL},
	    {"::/129", NULL},
	    {"192.0.2.0/", NULL},
	    {"192.0.2.0/-1", NULL},
	    {"192.0.2.0/a", NULL},
	    {"192.0.2.0/24/24", NULL},
	    {"192.0.2.0/ 8", NULL},
	    {"192.0.2.0/+8", NULL},
	    {"192.0.2/24", NULL},
	    {"[::1]", NULL},
	    {"192.0.2.1:53", NULL},
	    {"/24", NULL},
	    {"", NULL},
	};
	char buf[ADDR_TEXT_MAX];
	struct prefix p;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		if (prefix_parse(rows[i].in, &p) != (rows[i].text != NULL))
			fail_msg("\"%s\"", rows[i].in);
		if (rows[i].text != NULL)
			assert_string_equal(prefix_text(&p, buf), rows[i].text);
	}
}

static void
matches_prefixes(void **state)
{
	static const struct {
		const char *prefix, *addr;
		bool expected;
	} rows[] = {
	    {"192.0.2.0/24", "192.0.2.0:1", true},
	    {"192.0.2.0/24", "192.0.2.255:1", true},
	    {"192.0.2.0/24", "192.0.3.0:1", false},
	    {"192.0.2.129/25", "192.0.2.128:1", true},
	    {"192.0.2.128/25", "192.0.2.127:1", false},
	    {"192.0.2.4/31", "192.0.2.5:1", true},
	    {"192.0.2.4/31", "192.0.2.6:1", false},
	    {"192.0.2.4", "192.0.2.4:9", true},
	    {"192.0.2.4", "192.0.2.5:9", false},
	    {"0.0.0.0/0", "255.255.255.255:1", true},
	    {"0.0.0.0/0", "[::]:1", false},
	    {"::/0", "0.0.0.0:1", false},
	    {"::/0", "[ffff::]:1", true},
	    {"2001:db8::/33", "[2001:db8:7fff::]:1", true},
	    {"2001:db8::/33", "[2001:db8:8000::]:1", false},
	    {"::1", "[::1]:1", true},
	    {"::1", "[::]:1", false},
	};
	struct prefix p;
	struct addr a;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		assert_true(prefix_parse(rows[i].prefix, &p));
		assert_true(addr_parse(rows[i].addr, 0, &a));
		if (prefix_contains(&p, &a) != rows[i].expected)
			fail_msg("%s in %s", rows[i].addr, rows[i].prefix);
	}
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(parses_and_formats_addresses),
	    cmocka_unit_test(failed_address_writes_nothing),
	    cmocka_unit_test(formats_unknown_family),
	    cmocka_unit_test(compares_addresses),
	    cmocka_unit_test(detects_wildcard_addresses),
	    cmocka_unit_test(detects_loopback_addresses),
	    cmocka_unit_test(unmaps_ipv4_mapped_addresses),
	    cmocka_unit_test(parses_and_formats_prefixes),
	    cmocka_unit_test(matches_prefixes),
	};

	return cmocka_run_group_tests_name("addr", tests, NULL, NULL);
}
