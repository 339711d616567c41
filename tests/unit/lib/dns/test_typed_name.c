/* SPDX-License-Identifier: ISC */
/* Tests the check of the names that an operator types. */
#include "lib/dns/typed_name.h"

#include "check.h"

#define ROUNDS 20000
#define LABEL_LEN 4

static void
test_mistakes_are_told_apart(void **state)
{
	static const struct {
		const char *text;
		enum typed_name_error as_zone, as_owner;
	} rows[] = {
	    {".", TYPED_OK, TYPED_OK},
	    {"lan", TYPED_OK, TYPED_OK},
	    {"_tcp.Example.org.", TYPED_OK, TYPED_OK},
	    {"0/25.2.0.192.in-addr.arpa", TYPED_OK, TYPED_OK},
	    {"a\\ b\\044c.org", TYPED_OK, TYPED_OK},
	    {"a\\.*.org", TYPED_WILDCARD_ZONE, TYPED_PARTIAL_WILDCARD},
	    {"*", TYPED_WILDCARD_ZONE, TYPED_OK},
	    {"a.*.org", TYPED_WILDCARD_ZONE, TYPED_OK},
	    {"dhcp-*.a.org", TYPED_WILDCARD_ZONE, TYPED_PARTIAL_WILDCARD},
	    {"a.org,b.org", TYPED_LIST, TYPED_LIST},
	    {"a.org b.org", TYPED_LIST, TYPED_LIST},
	    {"a.org;", TYPED_LIST, TYPED_LIST},
	    {"a.org. ", TYPED_SPACE, TYPED_SPACE},
	    {"\ta.org", TYPED_SPACE, TYPED_SPACE},
	    {"b\xc3\xbcro.test", TYPED_NOT_ASCII, TYPED_NOT_ASCII},
	    {"192.0.2.1", TYPED_NETWORK, TYPED_NETWORK},
	    {"192.0.2.0/24.", TYPED_NETWORK, TYPED_NETWORK},
	    {"2001:db8::/32", TYPED_OK, TYPED_NETWORK},
	    {"2001:db8::/33", TYPED_UNALIGNED, TYPED_NETWORK},
	    {"192.0.2.0/33", TYPED_NETWORK, TYPED_NETWORK},
	    {"'a.org'", TYPED_CHARACTER, TYPED_CHARACTER},
	    {"a.org:53", TYPED_CHARACTER, TYPED_CHARACTER},
	    {"a.org\\", TYPED_CHARACTER, TYPED_CHARACTER},
	    {"2.0.192.in-addr.arpa/24", TYPED_MALFORMED, TYPED_MALFORMED},
	    {".a.org", TYPED_MALFORMED, TYPED_MALFORMED},
	    {"", TYPED_MALFORMED, TYPED_MALFORMED},
	};
	struct name name;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		const char *text = rows[i].text;

		check_row_int(text, typed_name_parse(text, TYPED_ZONE, &name),
		    rows[i].as_zone);
		check_row_int(text, typed_name_parse(text, TYPED_OWNER, &name),
		    rows[i].as_owner);
	}
}

static void
test_networks_give_or_name_their_zones(void **state)
{
	static const struct {
		const char *network, *text;
	} rows[] = {
	    {"198.51.100.0/24", "100.51.198.in-addr.arpa."},
	    {"198.51.100.7/24", "100.51.198.in-addr.arpa."},
	    {"10.0.0.0/8", "10.in-addr.arpa."},
	    {"2001:DB8:1::/52", "0.1.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa."},
	    {"192.0.2.128/25", "this network is part of the zone "
			       "2.0.192.in-addr.arpa.; give that, or the name "
			       "of a classless zone"},
	    {"172.16.0.0/12", "this network needs the 16 zones from "
			      "16.172.in-addr.arpa. to 31.172.in-addr.arpa.; "
			      "give each, by its name or as a /16"},
	    {"2001:db8::/31", "this network needs the 2 zones from "
			      "8.b.d.0.1.0.0.2.ip6.arpa. to "
			      "9.b.d.0.1.0.0.2.ip6.arpa.; give each, by its "
			      "name or as a /32"},
	};
	char text[NAME_TEXT_MAX];
	struct name name;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		enum typed_name_error error =
		    typed_name_parse(rows[i].network, TYPED_ZONE, &name);

		assert_string_equal(error == TYPED_OK
					? name_text(&name, text)
					: typed_name_advice(error,
					      rows[i].network, text),
		    rows[i].text);
	}
}

static void
test_formatted_names_are_accepted(void **state)
{
	char text[NAME_TEXT_MAX];
	struct name name, parsed;
	uint32_t octets = 1;
	unsigned round;

	(void)state;
	assert_true(name_from_text("abcd.org", &name));
	for (round = 0; round < ROUNDS; round++) {
		enum typed_name_kind kind =
		    round % 2 == 0 ? TYPED_ZONE : TYPED_OWNER;

		octets = octets * 1664525 + 1013904223;
		memcpy(name.data + 1, &octets, LABEL_LEN);
		name_format(&name,
		    kind == TYPED_ZONE ? NAME_LITERAL : NAME_USUAL, text);
		check_row_int(text, typed_name_parse(text, kind, &parsed),
		    TYPED_OK);
		check_row(text, name_eq(&parsed, &name));
	}
}

static void
test_words_are_literal_for_a_shell(void **state)
{
	static const struct {
		const char *name, *word;
	} rows[] = {
	    {"0/25.a-b._c", "0/25.a-b._c."},
	    {"-a.org", "'\\045a.org.'"},
	    {"*.org", "'\\042.org.'"},
	    {"$(a)'.org", "'\\036\\040a\\041\\039.org.'"},
	    {".", "."},
	};
	char word[TYPED_NAME_WORD_MAX];
	struct name name;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		assert_true(name_from_text(rows[i].name, &name));
		assert_string_equal(typed_name_word(&name, word), rows[i].word);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_mistakes_are_told_apart),
	    cmocka_unit_test(test_networks_give_or_name_their_zones),
	    cmocka_unit_test(test_formatted_names_are_accepted),
	    cmocka_unit_test(test_words_are_literal_for_a_shell),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
