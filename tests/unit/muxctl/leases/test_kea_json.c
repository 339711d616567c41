/* SPDX-License-Identifier: ISC */
#include "muxctl/leases/kea_json.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/base/base64.h"
#include "lib/base/sbuf.h"
#include "check.h"

#define NELEMS(array) (sizeof(array) / sizeof((array)[0]))
#define TEXT_SIZE 2048
#define NOW_S 1000
#define UPDATES_ON "'dhcp-ddns': {'enable-updates': true}, "
/* A member that follows these replaces the one with its name. */
#define LEASE \
	"{'ip-address': '192.0.2.1', 'subnet-id': 1, 'state': 0, " \
	"'cltt': 900, 'valid-lft': 101, 'hostname': 'PC.example.org', " \
	"'fqdn-fwd': true, 'fqdn-rev': true, %s}"

static struct kea_server ipv4, ipv6 = {.index = 1};
static struct lease_config config;

static struct kea_response success(const char *fmt, ...) PRINTF_LIKE(1, 2);

/* Returns a response with these arguments, in which ' stands for ". */
static struct kea_response
success(const char *fmt, ...)
{
	static char text[2 * TEXT_SIZE];
	char arguments[TEXT_SIZE], *quote;
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(arguments, sizeof(arguments), fmt, ap);
	va_end(ap);
	snprintf(text, sizeof(text), "{'result': 0, 'arguments': %s}",
	    arguments);
	while ((quote = strchr(text, '\'')) != NULL)
		*quote = '"';
	return (struct kea_response){text, strlen(text)};
}

static void
configure(void)
{
	static const char dhcp4[] =
	    "'shared-networks': [{'ddns-send-updates': false,"
	    "  'ddns-use-conflict-resolution': false,"
	    "  'subnet4': [{'id': 2, 'subnet': '10.0.0.7/21', 'pools': ["
	    "    {'pool': '10.0.0.8/30', 'ddns-send-updates': true}]}]}],"
	    "'subnet4': [{'id': 1, 'subnet': '192.0.2.0/24', 'pools': ["
	    "  {'pool': '192.0.2.5-192.0.2.9', 'ddns-send-updates': false}]}]";
	static const char dhcp6[] =
	    "'ddns-qualifying-suffix': 'a',"
	    "'ddns-conflict-resolution-mode': 'check-exists-with-dhcid',"
	    "'subnet6': [{'id': 1, 'subnet': '2001:db8::/112', 'pools': ["
	    "  {'pool': '2001:db8::1-2001:db8::2',"
	    "   'ddns-conflict-resolution-mode': 'check-with-dhcid'}]}]";

	config.nscopes = 0;
	assert_true(kea_json_read_config(&ipv4,
	    success("{'Dhcp4': {" UPDATES_ON "%s}}", dhcp4), &config));
	assert_true(kea_json_read_config(&ipv6,
	    success("{'Dhcp6': {" UPDATES_ON "%s}}", dhcp6), &config));
}

/* Returns whether a response has exactly one address lease. */
static bool
read_lease(struct kea_server *server, const char *members, struct lease *lease)
{
	struct lease_list list = {NULL, 0};
	struct kea_page page;
	bool ok;

	configure();
	ok = kea_json_read_leases(server,
		 success("{'leases': [" LEASE "]}", members), &config, NOW_S,
		 &list, &page) &&
	     list.count == 1;
	*lease = ok ? list.leases[0] : (struct lease){.scope = NULL};
	free(list.leases);
	return ok;
}

static void
test_scopes_inherit_their_settings(void **state)
{
	static const char *const expected[] = {
	    "10.0.0.0 10.0.7.255",
	    "10.0.0.8 10.0.0.11 pool updates",
	    "192.0.2.0 192.0.2.255 updates dhcid",
	    "192.0.2.5 192.0.2.9 pool dhcid",
	    "2001:db8:: 2001:db8::ffff updates",
	    "2001:db8::1 2001:db8::2 pool updates dhcid",
	};
	char text[TEXT_SIZE], first[ADDR_TEXT_MAX], last[ADDR_TEXT_MAX];
	size_t i;

	(void)state;
	configure();
	assert_int_equal(config.nscopes, NELEMS(expected));
	assert_true(name_is_root(&config.scopes[0].suffix));
	assert_memory_equal(config.scopes[config.nscopes - 1].suffix.data,
	    "\001a", 3);
	for (i = 0; i < NELEMS(expected); i++) {
		const struct lease_scope *scope = &config.scopes[i];

		snprintf(text, sizeof(text), "%s %s%s%s%s",
		    addr_host_text(&scope->first, first),
		    addr_host_text(&scope->last, last),
		    scope->is_pool ? " pool" : "",
		    scope->sends_updates ? " updates" : "",
		    scope->needs_own_dhcid ? " dhcid" : "");
		assert_string_equal(text, expected[i]);
	}
}

static void
test_state_of_a_lease(void **state)
{
	static const struct {
		const char *members;
		enum lease_state state;
		bool wants_address, wants_ptr;
	} rows[] = {
	    {"'state': 0", LEASE_ACTIVE, true, true},
	    {"'state': 1", .state = LEASE_UNDECIDED},
	    {"'state': 2", .state = LEASE_UNDECIDED},
	    {"'state': 2, 'valid-lft': 100", .state = LEASE_ENDED},
	    {"'state': 3", .state = LEASE_ENDED},
	    {"'state': 4", LEASE_ACTIVE, true, true},
	    {"'state': 5", .state = LEASE_UNDECIDED},
	    {"'valid-lft': 100", .state = LEASE_UNDECIDED},
	    {"'valid-lft': -1", LEASE_ACTIVE, true, true},
	    {"'fqdn-fwd': false", LEASE_ACTIVE, false, true},
	    {"'fqdn-rev': false", LEASE_ACTIVE, true, false},
	    {"'hostname': ''", .state = LEASE_ACTIVE},
	    {"'subnet-id': 2", .state = LEASE_UNDECIDED},
	    {"'ip-address': '192.0.2.5', 'state': 3", .state = LEASE_UNDECIDED},
	};
	struct kea_server second = {.index = 2, .family = AF_INET};
	struct lease lease;
	size_t i;

	(void)state;
	for (i = 0; i < NELEMS(rows); i++) {
		const char *row = rows[i].members;

		check_row(row, read_lease(&ipv4, row, &lease));
		check_row_int(row, lease.state, rows[i].state);
		check_row_int(row, lease.wants_address, rows[i].wants_address);
		check_row_int(row, lease.wants_ptr, rows[i].wants_ptr);
	}
	/* Each server has its own subnet identifiers. */
	assert_true(read_lease(&second, "'state': 0", &lease));
	assert_int_equal(lease.state, LEASE_UNDECIDED);
	assert_false(read_lease(&ipv6,
	    "'ip-address': '2001:db8::', 'type': 'IA_PD'", &lease));
	assert_false(read_lease(&ipv4, "'ip-address': '2001:db8::'", &lease));
	assert_false(read_lease(&ipv4, "'state': '2'", &lease));
}

static void
test_bad_name_affects_only_its_lease(void **state)
{
	static const char *const rows[] = {
	    "'hostname': 'www.example.org\\u0000.example.org'",
	    "'hostname': 'a..example.org'"};
	struct lease lease;
	size_t i;

	(void)state;
	for (i = 0; i < NELEMS(rows); i++) {
		check_row(rows[i], read_lease(&ipv4, rows[i], &lease));
		check_row(rows[i], name_is_root(&lease.name));
	}
}

/* The last row has the first one's DUID in a client identifier. */
static void
test_dhcid_matches_the_examples_of_rfc_4701(void **state)
{
	static const struct {
		struct kea_server *server;
		const char *members, *dhcid;
	} rows[] = {
	    {&ipv6,
		"'ip-address': '2001:db8::1', 'hostname': 'chi6.example.com.',"
		"'duid': '00:01:00:06:41:2d:f1:66:01:02:03:04:05:06'",
		"AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA="},
	    {&ipv4,
		"'hostname': 'CHI.example.com', 'hw-address': '01:02',"
		"'client-id': '01:07:08:09:0a:0b:0c'",
		"AAEBOSD+XR3Os/0LozeXVqcNc7FwCfQdWL3b/NaiUDlW2No="},
	    {&ipv4,
		"'hostname': 'client.example.com',"
		"'hw-address': '01:02:03:04:05:06'",
		"AAABxLmlskllE0MVjd57zHcWmEH3pCQ6VytcKD//7es/deY="},
	    {&ipv4,
		"'hostname': 'chi6.example.com', 'client-id': 'ff:00:00:00:07:"
		"00:01:00:06:41:2d:f1:66:01:02:03:04:05:06'",
		"AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA="},
	};
	char text[BASE64_TEXT_MAX(LEASE_DHCID_LEN)];
	struct dhcid dhcid;
	struct lease lease;
	size_t i;

	(void)state;
	for (i = 0; i < NELEMS(rows); i++) {
		assert_true(read_lease(rows[i].server, rows[i].members,
		    &lease));
		assert_true(lease_compute_dhcid(&lease, &lease.name, &dhcid));
		base64_encode(dhcid.rdata, LEASE_DHCID_LEN, text);
		assert_string_equal(text, rows[i].dhcid);
	}
}

static void
test_duid_of_a_bad_length_gets_no_updates(void **state)
{
	char text[TEXT_SIZE];
	struct lease lease;
	struct sbuf member;
	size_t len, i;

	(void)state;
	for (len = 1; len <= LEASE_IDENTIFIER_MAX + 1; len++) {
		sbuf_init(&member, text, sizeof(text));
		for (i = 0; i < len; i++)
			sbuf_add(&member, i == 0 ? "'client-id': 'ff" : ":01");
		sbuf_add(&member, "'");
		assert_true(read_lease(&ipv4, text, &lease));
		assert_int_equal(lease.wants_address, len > 5 && len <= 135);
		assert_true(lease.identifier_len <= LEASE_IDENTIFIER_MAX);
	}
}

static void
test_lease_from_before_the_reload_is_marked(void **state)
{
	struct lease lease;

	(void)state;
	assert_true(kea_json_check_status(&ipv4,
	    success("{'uptime': 99, 'reload': 50}")));
	assert_true(read_lease(&ipv4, "'cltt': 949", &lease));
	assert_false(lease.predates_reload);
	assert_true(read_lease(&ipv4, "'cltt': 947", &lease));
	assert_true(lease.predates_reload);
}

/* The reload was at 500. */
static void
test_times_of_a_lease(void **state)
{
	static const struct {
		const char *members, *ha_state;
		uint64_t known_s, complete_s;
	} rows[] = {
	    {"'state': 0", "hot-standby", 900, NOW_S},
	    {"'state': 0", "load-balancing", 900, 900},
	    {"'state': 2, 'valid-lft': 70", "hot-standby", 970, NOW_S},
	    {"'state': 2, 'valid-lft': 70, 'cltt': 400", "hot-standby", 470,
		470},
	    {"'state': 2, 'valid-lft': 70, 'cltt': 600", "load-balancing", 670,
		700},
	    {"'state': 3, 'valid-lft': 0", "hot-standby", NOW_S, NOW_S},
	    {"'state': 2, 'valid-lft': 0", "hot-standby", NOW_S, NOW_S},
	    {"'state': 3, 'valid-lft': 0", "load-balancing", 900, 900},
	    {"'state': 3, 'valid-lft': 0, 'cltt': 600", "load-balancing", 700,
		700},
	    {"'state': 3, 'valid-lft': 0, 'cltt': 400", "hot-standby", 400,
		400},
	};
	struct lease lease;
	size_t i;

	(void)state;
	for (i = 0; i < NELEMS(rows); i++) {
		assert_true(kea_json_check_status(&ipv4,
		    success("{'reload': 500, 'high-availability': "
			    "[{'ha-servers': {'local': {'state': '%s'}}}]}",
			rows[i].ha_state)));
		assert_true(read_lease(&ipv4, rows[i].members, &lease));
		check_row_int(rows[i].members, lease.known_s, rows[i].known_s);
		check_row_int(rows[i].members, lease.complete_s,
		    rows[i].complete_s);
	}
}

static void
test_time_for_which_a_lease_is_reused(void **state)
{
	static const struct {
		const char *global, *subnet, *lifetime;
		uint64_t reuse_s;
	} rows[] = {
	    {"", "", "'valid-lft': 400", 0},
	    {"", "", "'valid-lft': 4294967295", UINT32_MAX},
	    {"'cache-threshold': 0.25,", "", "'valid-lft': 400", 100},
	    {"'cache-threshold': 0.25,", "'cache-threshold': 0.0,",
		"'valid-lft': 400", 0},
	    {"'cache-threshold': 0.25,", "'cache-max-age': 60,",
		"'valid-lft': 400", 60},
	    {"'cache-threshold': 0.25,", "'cache-max-age': 0,",
		"'valid-lft': 400", 0},
	    {"'cache-max-age': 300,", "'cache-threshold': 0.5,",
		"'valid-lft': 400", 200},
	    {"'cache-max-age': 300,", "", "'valid-lft': 400", 300},
	    {"'cache-threshold': -1e300,", "", "'valid-lft': 400", 0},
	    {"'cache-threshold': 1e300,", "", "'valid-lft': 400", 0},
	};
	struct lease_list list = {NULL, 0};
	struct kea_page page;
	size_t i;

	(void)state;
	for (i = 0; i < NELEMS(rows); i++) {
		config.nscopes = 0;
		assert_true(kea_json_read_config(&ipv4,
		    success("{'Dhcp4': {" UPDATES_ON "%s 'subnet4': "
			    "[{%s 'id': 1, 'subnet': '192.0.2.0/24'}]}}",
			rows[i].global, rows[i].subnet),
		    &config));
		assert_true(kea_json_read_leases(&ipv4,
		    success(LEASE, rows[i].lifetime), &config, NOW_S, &list,
		    &page));
		assert_int_equal(list.leases[i].reuse_s, rows[i].reuse_s);
	}
	free(list.leases);
}

static void
test_server_without_updates_adds_no_scope(void **state)
{
	static const char *const rows[] = {
	    "'dhcp-ddns': {'enable-updates': false}",
	    UPDATES_ON "'ddns-send-updates': false"};
	size_t nscopes, i;

	(void)state;
	for (i = 0; i < NELEMS(rows); i++) {
		configure();
		nscopes = config.nscopes;
		assert_true(ipv4.sends_updates);
		assert_true(kea_json_read_config(&ipv4,
		    success("{'Dhcp4': {%s, "
			    "'subnet4': [{'subnet': '10.0.0.0/8'}]}}",
			rows[i]),
		    &config));
		assert_false(ipv4.sends_updates);
		assert_int_equal(config.nscopes, nscopes);
	}
}

/* Checks the status of a hub whose second relationship is in this state. */
static bool
is_trusted(const char *state)
{
	return kea_json_check_status(&ipv4,
	    success("{'high-availability': ["
		    "{'ha-servers': {'local': {'state': 'hot-standby'}}},"
		    "{'ha-servers': {'local': {'state': '%s'}}}]}",
		state));
}

static void
test_only_a_synchronised_server_is_trusted(void **state)
{
	static const char *const complete[] = {"hot-standby", "load-balancing",
	    "passive-backup", "partner-in-maintenance"};
	static const char *const others[] = {"backup", "communication-recovery",
	    "in-maintenance", "partner-down", "ready", "syncing", "terminated",
	    "waiting", ""};
	size_t i;

	(void)state;
	for (i = 0; i < NELEMS(complete); i++)
		check_row(complete[i], is_trusted(complete[i]));
	for (i = 0; i < NELEMS(others); i++)
		check_row(others[i], !is_trusted(others[i]));
	assert_true(kea_json_check_status(&ipv4, success("{'pid': 1}")));
	assert_false(kea_json_check_status(&ipv4, success("[]")));
	assert_false(kea_json_check_status(&ipv4,
	    success("{'high-availability': {}}")));
	assert_false(kea_json_check_status(&ipv4,
	    success("{'high-availability': [{}]}")));
}

static void
test_server_without_contact_is_not_trusted(void **state)
{
	static const struct {
		const char *last_state, *is_interrupted;
		bool is_trusted;
	} rows[] = {
	    {"hot-standby", "false", true},
	    {"hot-standby", "true", false},
	    {"unavailable", "false", false},
	};
	size_t i;

	(void)state;
	for (i = 0; i < NELEMS(rows); i++) {
		struct kea_response response =
		    success("{'high-availability': [{'ha-servers': {"
			    "'local': {'state': 'hot-standby'},"
			    "'remote': {'last-state': '%s',"
			    "'communication-interrupted': %s}}}]}",
			rows[i].last_state, rows[i].is_interrupted);

		check_row_int(rows[i].last_state,
		    kea_json_check_status(&ipv4, response), rows[i].is_trusted);
	}
}

/* The first relationship of this hub is the one that varies. */
static void
test_standby_is_not_trusted_with_a_repair(void **state)
{
	static const struct {
		const char *role, *state;
		bool is_standby;
	} rows[] = {
	    {"standby", "hot-standby", true},
	    {"primary", "hot-standby", false},
	    {"standby", "partner-in-maintenance", false},
	    {"secondary", "load-balancing", false},
	};
	struct kea_server server = {.is_repairing = false};
	size_t i;

	(void)state;
	for (i = 0; i < NELEMS(rows); i++) {
		struct kea_response response = success(
		    "{'high-availability': ["
		    "{'ha-servers': {'local': {'role': '%s', 'state': '%s'}}},"
		    "{'ha-servers': {'local': {'state': 'hot-standby'}}}]}",
		    rows[i].role, rows[i].state);

		server.is_repairing = false;
		assert_true(kea_json_check_status(&server, response));
		server.is_repairing = true;
		assert_int_equal(kea_json_check_status(&server, response),
		    !rows[i].is_standby);
		assert_int_equal(server.is_standby, rows[i].is_standby);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_scopes_inherit_their_settings),
	    cmocka_unit_test(test_state_of_a_lease),
	    cmocka_unit_test(test_duid_of_a_bad_length_gets_no_updates),
	    cmocka_unit_test(test_lease_from_before_the_reload_is_marked),
	    cmocka_unit_test(test_server_without_updates_adds_no_scope),
	    cmocka_unit_test(test_bad_name_affects_only_its_lease),
	    cmocka_unit_test(test_dhcid_matches_the_examples_of_rfc_4701),
	    cmocka_unit_test(test_only_a_synchronised_server_is_trusted),
	    cmocka_unit_test(test_server_without_contact_is_not_trusted),
	    cmocka_unit_test(test_standby_is_not_trusted_with_a_repair),
	    cmocka_unit_test(test_times_of_a_lease),
	    cmocka_unit_test(test_time_for_which_a_lease_is_reused),
	};

	kea_json_init(abort);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
