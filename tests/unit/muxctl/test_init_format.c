/* SPDX-License-Identifier: ISC */
#include "muxctl/init_format.h"

#include "expected.h"
#include "mux_build.h"

static void
test_conf_matches_expected_file(void **state)
{
	static const struct init_target targets[] = {
	    {"ns1", "192.0.2.1", "ddns-mux-ns1"},
	    {"ns2", "[2001:db8::2]:53", "ddns-mux-ns2"},
	};
	static const struct init_client client = {
	    .key = INIT_CLIENT_KEY, .leases_only = true};
	struct name names[2];
	struct setup_zones zones = {names, NELEM(names)};
	char text[EXPECTED_SIZE];
	struct sbuf out;

	(void)state;
	build_name("example.org", &names[0]);
	build_name("2.0.192.in-addr.arpa", &names[1]);
	sbuf_init(&out, text, sizeof(text));
	init_format_conf(&out, &zones, &client, targets, NELEM(targets));
	expected_check("muxctl", "init", text);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_conf_matches_expected_file),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
