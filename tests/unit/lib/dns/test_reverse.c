/* SPDX-License-Identifier: ISC */
#include "lib/dns/reverse.h"

#include "check.h"

/* From the example in RFC 3596 2.5, without its first label. */
#define NIBBLES "a.9.8.7.6.5.0.4.0.0.0.3.0.0.0.2.0.0.0.1.0.0.0.0.0.0.0.1.2.3.4"

static void
test_only_the_reverse_name_of_an_address_is_parsed(void **state)
{
	static const struct {
		const char *name, *address; /* NULL: none */
	} rows[] = {
	    {"255.2.0.192.in-addr.arpa", "192.0.2.255"},
	    {"b." NIBBLES ".ip6.arpa", "4321:0:1:2:3:4:567:89ab"},
	    {"g." NIBBLES ".ip6.arpa", NULL},
	    {NIBBLES ".ip6.arpa", NULL},
	    {"256.2.0.192.in-addr.arpa", NULL},
	    {"01.2.0.192.in-addr.arpa", NULL},
	    {"1.0/25.2.0.192.in-addr.arpa", NULL},
	    {"1.2.0.192.example.org", NULL},
	    {".", NULL},
	};
	char text[ADDR_TEXT_MAX];
	struct addr address;
	struct name name;
	size_t i;

	(void)state;
	for (i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		assert_true(name_from_text(rows[i].name, &name));
		check_row_int(rows[i].name, reverse_parse(&name, &address),
		    rows[i].address != NULL);
		if (rows[i].address != NULL)
			assert_string_equal(addr_host_text(&address, text),
			    rows[i].address);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(
		test_only_the_reverse_name_of_an_address_is_parsed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
