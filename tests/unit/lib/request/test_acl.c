/* SPDX-License-Identifier: ISC */
/* Tests a key's "names", "types" and "leases_only", and who is a stranger. */
#include "lib/request/acl.h"

#include "lib/dns/text.h"
#include "conf_build.h"
#include "mux_build.h"

#define APEX "example.test"
#define HOST "h.example.test"
#define PRCOUNT_OFFSET 6

/* names and types are space-separated lists, or NULL if not set. */
struct row {
	const char *names;
	const char *types;
	const char *owner;
	const char *type;
	enum counter cause;
};

static const struct row rows[] = {
    /* The default denies LUA, DNAME and the infrastructure of a zone. */
    {NULL, NULL, HOST, "A", STAT_NO_CAUSE},
    {NULL, NULL, HOST, "NS", STAT_NO_CAUSE},
    {"*", NULL, HOST, "NS", STAT_NO_CAUSE},
    {HOST, NULL, HOST, "NS", STAT_TYPE_DENIED},
    {HOST, "default NS", HOST, "NS", STAT_NO_CAUSE},
    {NULL, NULL, HOST, "ANY", STAT_NO_CAUSE},
    {NULL, NULL, HOST, "LUA", STAT_TYPE_DENIED},
    {NULL, NULL, HOST, "DNAME", STAT_TYPE_DENIED},
    {NULL, "default DNAME", HOST, "DNAME", STAT_NO_CAUSE},
    {NULL, NULL, HOST, "SOA", STAT_TYPE_DENIED},
    {NULL, NULL, HOST, "NSEC3", STAT_TYPE_DENIED},
    {NULL, NULL, HOST, "DS", STAT_NO_CAUSE},
    {NULL, "default CDS", HOST, "CDS", STAT_NO_CAUSE},
    {NULL, NULL, APEX, "A", STAT_NO_CAUSE},
    {NULL, NULL, APEX, "LUA", STAT_TYPE_DENIED},
    {NULL, NULL, APEX, "NS", STAT_TYPE_DENIED},
    {NULL, NULL, "EXAMPLE.Test", "NS", STAT_TYPE_DENIED},
    {NULL, NULL, APEX, "SOA", STAT_TYPE_DENIED},
    {NULL, NULL, APEX, "DNAME", STAT_TYPE_DENIED},
    {NULL, NULL, APEX, "DNSKEY", STAT_TYPE_DENIED},
    {NULL, NULL, APEX, "NSEC3PARAM", STAT_TYPE_DENIED},
    {NULL, NULL, APEX, "CDS", STAT_TYPE_DENIED},
    {NULL, NULL, APEX, "CDNSKEY", STAT_TYPE_DENIED},
    {NULL, NULL, APEX, "CSYNC", STAT_TYPE_DENIED},
    {NULL, NULL, APEX, "ZONEMD", STAT_TYPE_DENIED},
    {NULL, NULL, APEX, "ANY", STAT_TYPE_DENIED},
    /* An explicit list allows only its types. */
    {NULL, "A NS", HOST, "A", STAT_NO_CAUSE},
    {NULL, "A NS", APEX, "NS", STAT_NO_CAUSE},
    {NULL, "A NS", HOST, "TXT", STAT_TYPE_DENIED},
    {NULL, "A NS", HOST, "ANY", STAT_TYPE_DENIED},
    {NULL, "A ANY", HOST, "ANY", STAT_NO_CAUSE},
    {NULL, "A ANY", APEX, "ANY", STAT_TYPE_DENIED},
    {NULL, "default ANY", APEX, "ANY", STAT_NO_CAUSE},
    {NULL, "LUA", HOST, "LUA", STAT_NO_CAUSE},
    {NULL, "default LUA", HOST, "LUA", STAT_NO_CAUSE},
    {NULL, "default LUA", HOST, "TXT", STAT_NO_CAUSE},
    {NULL, "default LUA", APEX, "NS", STAT_TYPE_DENIED},
    /* AXFR allows no update. */
    {NULL, "AXFR", HOST, "A", STAT_TYPE_DENIED},
    {NULL, "AXFR", HOST, "ANY", STAT_TYPE_DENIED},
    {HOST, "default AXFR", HOST, "A", STAT_NO_CAUSE},
    {HOST, "default AXFR", HOST, "NS", STAT_TYPE_DENIED},
    {HOST, "default AXFR", APEX, "A", STAT_NAME_DENIED},
    /* Names. */
    {HOST, NULL, "H.example.test", "A", STAT_NO_CAUSE},
    {HOST, NULL, "a.h.example.test", "A", STAT_NAME_DENIED},
    {HOST, NULL, APEX, "A", STAT_NAME_DENIED},
    {HOST " " APEX, NULL, APEX, "A", STAT_NO_CAUSE},
    {"*.example.test", NULL, HOST, "A", STAT_NO_CAUSE},
    {"*.example.test", NULL, "a.b.example.test", "A", STAT_NO_CAUSE},
    {"*.example.test", NULL, APEX, "A", STAT_NAME_DENIED},
    {"*.ample.test", NULL, HOST, "A", STAT_NAME_DENIED},
    {"_acme-challenge.*", NULL, "_ACME-challenge.example.test", "TXT",
	STAT_NO_CAUSE},
    {"_acme-challenge.*", NULL, "_acme-challenge.a.b.example.test", "TXT",
	STAT_NO_CAUSE},
    {"_acme-challenge.*", NULL, "a._acme-challenge.example.test", "TXT",
	STAT_NAME_DENIED},
    {"_acme-challenge.*", NULL, "_acme-challengE2.example.test", "TXT",
	STAT_NAME_DENIED},
    {"a.*.example.test", NULL, "a.b.example.test", "A", STAT_NO_CAUSE},
    {"a.*.example.test", NULL, "a.b.c.example.test", "A", STAT_NO_CAUSE},
    {"a.*.example.test", NULL, "a.example.test", "A", STAT_NAME_DENIED},
    {"a.*.example.test", NULL, "b.a.example.test", "A", STAT_NAME_DENIED},
    {"a.*.a.example.test", NULL, "a.a.example.test", "A", STAT_NAME_DENIED},
    {"*", NULL, APEX, "A", STAT_NO_CAUSE},
    {"*", "A", APEX, "TXT", STAT_TYPE_DENIED},
};

static void
read_settings(const struct row *row, struct conf_client *client)
{
	static struct name names[4];
	static uint16_t types[4];
	char text[200], *word;

	*client =
	    (struct conf_client){.names.names = names, .types.types = types};
	snprintf(text, sizeof(text), "%s", row->names ? row->names : "");
	for (word = strtok(text, " "); word != NULL; word = strtok(NULL, " "))
		build_name(word, &names[client->names.count++]);
	snprintf(text, sizeof(text), "%s", row->types ? row->types : "");
	for (word = strtok(text, " "); word != NULL; word = strtok(NULL, " ")) {
		uint16_t *type = &types[client->types.count++];

		*type = CONF_TYPES_DEFAULT;
		if (strcmp(word, "default") != 0)
			check_row(word, type_from_text(word, type));
	}
}

/* Appends a record without RDATA. */
static void
put_in_class(struct build_out *o, const char *owner, const char *type_name,
    uint16_t class)
{
	struct name name;
	uint16_t type;

	build_name(owner, &name);
	check_row(type_name, type_from_text(type_name, &type));
	build_put(o, name.data, name.len);
	build_uint(o, type, 2);
	build_uint(o, class, 2);
	build_uint(o, 0, 6);
}

/* Appends a record that deletes an RRset or, for type ANY, the name. */
static void
put_record(struct build_out *o, const char *owner, const char *type_name)
{
	put_in_class(o, owner, type_name, CLASS_ANY);
}

static void
begin(struct build_out *o, unsigned updates)
{
	o->len = 0;
	build_hex(o, "beef2800 0001000000000000" ZONE);
	build_patch(o->data, 8, updates);
}

static struct conf conf;

static enum counter
check(const struct build_out *o, const struct conf_client *client,
    struct request *m)
{
	build_request(m, o->data, o->len);
	m->client = client;
	return acl_check(&conf, m);
}

static void
test_names_and_types_are_enforced(void **state)
{
	uint8_t wire[1024];
	struct build_out o = {wire, 0};
	struct conf_client client;
	struct request m;
	char text[300];
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		snprintf(text, sizeof(text), "%zu: %s %s", i, rows[i].owner,
		    rows[i].type);
		read_settings(&rows[i], &client);
		begin(&o, 1);
		put_record(&o, rows[i].owner, rows[i].type);
		check_row_int(text, check(&o, &client, &m), rows[i].cause);
	}
}

static void
test_one_denied_record_denies_update(void **state)
{
	struct conf_client client = {.names.count = 0};
	uint8_t wire[1024];
	struct build_out o = {wire, 0};
	struct request m;
	size_t at;

	(void)state;
	begin(&o, 3);
	put_record(&o, HOST, "A");
	at = o.len;
	put_record(&o, HOST, "LUA");
	put_record(&o, HOST, "A");
	assert_int_equal(check(&o, &client, &m), STAT_TYPE_DENIED);
	assert_int_equal(m.denied, at);
}

static void
test_sync_metadata_is_reserved(void **state)
{
	static const struct {
		const char *owner;
		enum counter cause;
	} names[] = {
	    {"_ddns-mux.example.test", STAT_SYNC_RESERVED},
	    {"a.b._DDNS-MUX.example.test", STAT_SYNC_RESERVED},
	    {"_ddns-mux.a.example.test", STAT_NO_CAUSE},
	    {"x_ddns-mux.example.test", STAT_NO_CAUSE},
	};
	struct conf_client client = {.names.count = 0};
	uint8_t wire[1024];
	struct build_out o = {wire, 0};
	static struct name zone;
	struct request m;
	size_t i;

	(void)state;
	build_name("example.test", &zone);
	for (i = 0; i < NELEM(names); i++) {
		begin(&o, 1);
		put_record(&o, names[i].owner, "TXT");
		conf.sync_zones = (struct zone_set){&zone, 1};
		check_row_int(names[i].owner, check(&o, &client, &m),
		    names[i].cause);
		conf.sync_zones.count = 0;
		check_row_int(names[i].owner, check(&o, &client, &m),
		    STAT_NO_CAUSE);
	}
}

/* Prerequisites are subject to "names", but not to "types". */
static void
test_prerequisites_are_checked_by_name(void **state)
{
	static const struct row row = {.names = HOST, .types = "A"};
	struct conf_client client;
	uint8_t wire[1024];
	struct build_out o = {wire, 0};
	struct request m;

	(void)state;
	read_settings(&row, &client);
	begin(&o, 0);
	build_patch(wire, PRCOUNT_OFFSET, 1);
	put_record(&o, HOST, "TXT");
	assert_int_equal(check(&o, &client, &m), STAT_NO_CAUSE);
	begin(&o, 0);
	build_patch(wire, PRCOUNT_OFFSET, 1);
	put_record(&o, APEX, "A");
	assert_int_equal(check(&o, &client, &m), STAT_NAME_DENIED);
}

static void
test_unchecked_rdata_needs_a_listed_type(void **state)
{
	static const struct {
		const char *types, *type;
		enum msg_section section;
		uint16_t class;
		enum counter cause;
	} cases[] = {
	    {NULL, "TYPE45", MSG_UPDATE, CLASS_IN, STAT_TYPE_UNCHECKED},
	    {NULL, "TYPE45", MSG_UPDATE, CLASS_NONE, STAT_TYPE_UNCHECKED},
	    {NULL, "TYPE45", MSG_UPDATE, CLASS_ANY, STAT_NO_CAUSE},
	    {"A ANY", "TYPE45", MSG_PREREQ, CLASS_IN, STAT_TYPE_UNCHECKED},
	    {"A", "TYPE45", MSG_PREREQ, CLASS_NONE, STAT_NO_CAUSE},
	    {"A", "TYPE45", MSG_PREREQ, CLASS_ANY, STAT_NO_CAUSE},
	    {"TYPE45", "TYPE45", MSG_PREREQ, CLASS_IN, STAT_NO_CAUSE},
	    {"default TYPE45", "TYPE45", MSG_UPDATE, CLASS_IN, STAT_NO_CAUSE},
	    {NULL, "HTTPS", MSG_UPDATE, CLASS_IN, STAT_NO_CAUSE},
	    {NULL, "TYPE65279", MSG_UPDATE, CLASS_IN, STAT_TYPE_UNCHECKED},
	    {NULL, "TYPE65280", MSG_UPDATE, CLASS_IN, STAT_NO_CAUSE},
	    {NULL, "TYPE65399", MSG_UPDATE, CLASS_IN, STAT_NO_CAUSE},
	    {NULL, "TYPE65400", MSG_UPDATE, CLASS_IN, STAT_TYPE_UNCHECKED},
	};
	struct conf_client client;
	uint8_t wire[1024];
	struct build_out out = {wire, 0};
	struct request req;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(cases); i++) {
		read_settings(&(struct row){.types = cases[i].types}, &client);
		begin(&out, cases[i].section == MSG_UPDATE);
		build_patch(wire, PRCOUNT_OFFSET,
		    cases[i].section == MSG_PREREQ);
		put_in_class(&out, HOST, cases[i].type, cases[i].class);
		check_row_int(cases[i].type, check(&out, &client, &req),
		    cases[i].cause);
	}
}

/* Records in hexadecimal. Each is an owner, followed by one of the others. */
#define AT_H "0168c00c"
#define AT_UPPER_H "0148c00c"
#define AT_W "0177c00c"
#define NAME_ANY "00ff 00ff 00000000 0000"
#define NAME_NONE "00ff 00fe 00000000 0000"
#define A_IN "0001 0001 00000000 0004 c0000201"
#define A_ANY "0001 00ff 00000000 0000"
#define A_NONE "0001 00fe 00000000 0000"
#define NS_IN "0002 0001 00000000 0001 00"
#define DHCID_IN "0031 0001 00000000 0004 00010100"
#define DHCID_ANY "0031 00ff 00000000 0000"
#define DHCID_NONE "0031 00fe 00000000 0000"
#define DHCID_NONE_VALUE "0031 00fe 00000000 0004 00010100"

static const struct update_row {
	const char *name, *zone;
	unsigned nprereqs, nupdates;
	const char *records;
	enum counter cause;
} lease_rows[] = {
    {"not in use", APEX, 1, 2, AT_H NAME_NONE AT_UPPER_H A_IN AT_H DHCID_IN,
	STAT_NO_CAUSE},
    {"DHCID equals", APEX, 1, 1, AT_H DHCID_IN AT_H NAME_ANY, STAT_NO_CAUSE},
    {"DHCID exists", APEX, 1, 1, AT_H DHCID_ANY AT_H A_ANY, STAT_NO_CAUSE},
    {"last step of check-exists", APEX, 1, 1, AT_H A_NONE AT_H DHCID_ANY,
	STAT_NO_CAUSE},
    {"DHCID of a second name deleted", APEX, 1, 2,
	AT_H NAME_NONE AT_H A_IN AT_W DHCID_ANY, STAT_LEASES_ONLY},
    {"DHCID deleted by value", APEX, 0, 1, AT_H DHCID_NONE_VALUE,
	STAT_NO_CAUSE},
    {"reverse, IPv4", "10.IN-ADDR.arpa", 0, 1, AT_H NAME_ANY, STAT_NO_CAUSE},
    {"reverse, IPv6", "2.ip6.arpa", 0, 1, AT_H NAME_ANY, STAT_NO_CAUSE},
    {"not reverse", "home.arpa", 0, 1, AT_H NAME_ANY, STAT_LEASES_ONLY},
    {"no prerequisite", APEX, 0, 1, AT_H A_IN, STAT_LEASES_ONLY},
    {"DHCID added", APEX, 0, 1, AT_H DHCID_IN, STAT_LEASES_ONLY},
    {"in use", APEX, 1, 1, AT_H NAME_ANY AT_H A_IN, STAT_LEASES_ONLY},
    {"no DHCID", APEX, 1, 1, AT_H DHCID_NONE AT_H A_IN, STAT_LEASES_ONLY},
    {"DHCID of another name", APEX, 1, 1, AT_H DHCID_ANY AT_W A_IN,
	STAT_LEASES_ONLY},
    {"second name", APEX, 1, 2, AT_H NAME_NONE AT_H A_IN AT_W A_IN,
	STAT_LEASES_ONLY},
    {"more than the DHCID deleted", APEX, 0, 2, AT_H DHCID_ANY AT_H A_ANY,
	STAT_LEASES_ONLY},
    {"static value required", APEX, 1, 1, AT_W A_IN AT_W DHCID_ANY,
	STAT_NO_CAUSE},
    {"delegation", APEX, 1, 1, AT_H NAME_NONE AT_H NS_IN, STAT_TYPE_DENIED},
};

static void
check_updates(const struct conf_client *client,
    const struct update_row *updates, size_t count)
{
	const struct update_row *row;
	uint8_t wire[1024];
	struct request req;
	struct name zone;

	for (row = updates; row < updates + count; row++) {
		struct build_out out = {wire, 0};

		begin(&out, row->nupdates);
		build_patch(wire, PRCOUNT_OFFSET, row->nprereqs);
		out.len = DNS_HEADER_LEN;
		build_name(row->zone, &zone);
		build_put(&out, zone.data, zone.len);
		build_hex(&out, "0006 0001");
		build_hex(&out, row->records);
		build_request(&req, wire, out.len);
		req.client = client;
		check_row_int(row->name,
		    update_check(wire, &req.msg, &req.forms, &(size_t){0}),
		    RCODE_NOERROR);
		check_row_int(row->name, acl_check(&conf, &req), row->cause);
	}
}

static void
test_leases_only_needs_a_prerequisite(void **state)
{
	static const struct conf_client client = {.leases_only = true};

	(void)state;
	check_updates(&client, lease_rows, NELEM(lease_rows));
}

/* Sync gives a new version only to the types that acl_allows_type() allows. */
static void
test_dhcid_deletion_gives_no_right_to_other_types(void **state)
{
	static const struct conf_client client = {.leases_only = true};
	struct request req = {.client = &client};
	struct name host;

	(void)state;
	build_name(APEX, &req.msg.zone);
	build_name(HOST, &host);
	assert_true(acl_allows_type(&req, &host, TYPE_DHCID));
	assert_false(acl_allows_type(&req, &host, TYPE_A));
	assert_false(acl_allows_type(&req, &host, TYPE_ANY));
}

#define PTR_IN "000c 0001 00000000"
#define TEN_OCTETS "61616161616161616161"

static void
test_name_that_corrupts_a_zone_file_is_not_added(void **state)
{
	static const struct conf_client client = {.leases_only = false};
	static const struct update_row updates[] = {
	    {"owner $", APEX, 0, 1, "0124c00c" A_IN, STAT_UNSAFE_NAME},
	    {"owner ;", APEX, 0, 1, "013bc00c" A_IN, STAT_UNSAFE_NAME},
	    {"owner a$", APEX, 0, 1, "026124c00c" A_IN, STAT_NO_CAUSE},
	    {"deletion", APEX, 1, 1, "0124c00c" A_IN "0124c00c" A_ANY,
		STAT_NO_CAUSE},
	    {";", APEX, 0, 1, AT_H PTR_IN "0003 013b00", STAT_UNSAFE_NAME},
	    {"quote", APEX, 0, 1, AT_H PTR_IN "0003 012200", STAT_UNSAFE_NAME},
	    {"a(.a)", APEX, 0, 1, AT_H PTR_IN "0007 02612802612900",
		STAT_UNSAFE_NAME},
	    {"()", APEX, 0, 1, AT_H PTR_IN "0004 02282900", STAT_UNSAFE_NAME},
	    {"(2)", APEX, 0, 1, AT_H PTR_IN "0005 0328322900", STAT_NO_CAUSE},
	    {"label of length '('", APEX, 0, 1,
		AT_H PTR_IN
		"002a 28" TEN_OCTETS TEN_OCTETS TEN_OCTETS TEN_OCTETS "00",
		STAT_NO_CAUSE},
	    {"LP", APEX, 0, 1, AT_H "006b 0001 00000000 0005 0001 012800",
		STAT_UNSAFE_NAME},
	    {"HTTPS", APEX, 0, 1, AT_H "0041 0001 00000000 0005 0001 012800",
		STAT_UNSAFE_NAME},
	};

	(void)state;
	check_updates(&client, updates, NELEM(updates));
}

static void
test_limited_key_needs_axfr_for_a_transfer(void **state)
{
	static const struct {
		const char *name, *names, *types;
		bool leases_only, is_allowed;
	} cases[] = {
	    {"no limit", NULL, NULL, false, true},
	    {"all names", "*", NULL, false, true},
	    {"only types", NULL, "TXT", false, true},
	    {"names", HOST, NULL, false, false},
	    {"names, other types", HOST, "default ANY", false, false},
	    {"names, AXFR", HOST, "AXFR TXT", false, true},
	    {"leases", NULL, NULL, true, false},
	    {"leases, all names", "*", "default", true, false},
	    {"leases, AXFR", NULL, "default AXFR", true, true},
	};
	struct conf_client client;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(cases); i++) {
		struct row row = {
		    .names = cases[i].names, .types = cases[i].types};

		read_settings(&row, &client);
		client.leases_only = cases[i].leases_only;
		check_row_int(cases[i].name, acl_allows_transfer(&client),
		    cases[i].is_allowed);
	}
}

/* The first key has no limits. The second is for APEX, from 192.0.2.0/24. */
static void
test_unlisted_host_is_a_stranger(void **state)
{
	static const struct {
		const char *name, *from, *qname;
		bool is_stranger, is_own_host, allows_any;
	} cases[] = {
	    {"unlisted", "198.51.100.1:1", HOST, .is_stranger = true},
	    {"IPv6", "[2001:db8::1]:1", HOST, .is_stranger = true},
	    {"listed", "192.0.2.1:1", HOST, .is_stranger = false},
	    {"other zone", "192.0.2.1:1", "other.test", .is_stranger = true},
	    {"loopback", "127.0.0.8:1", HOST, .is_stranger = false},
	    {"own address", "198.51.100.1:1", HOST, .is_own_host = true},
	    {"any", "198.51.100.1:1", HOST, .allows_any = true},
	};
	struct conf_client clients[2];
	static struct conf two_keys;
	struct prefix network;
	struct name zone;
	struct addr from;
	size_t i;

	(void)state;
	assert_true(prefix_parse("192.0.2.0/24", &network));
	build_name(APEX, &zone);
	for (i = 0; i < NELEM(cases); i++) {
		struct request req = {.is_from_own_host = cases[i].is_own_host};

		conf_build(&two_keys, 0, clients, NELEM(clients));
		clients[1].sources = (struct prefix_set){&network, 1};
		clients[1].zones = (struct zone_set){&zone, 1};
		if (cases[i].allows_any)
			two_keys.allow_unsigned_queries = UNSIGNED_QUERIES_ANY;
		build_name(cases[i].qname, &req.msg.zone);
		assert_true(addr_parse(cases[i].from, 0, &from));
		check_row_int(cases[i].name,
		    acl_is_stranger(&two_keys, &from, &req),
		    cases[i].is_stranger);
	}
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_names_and_types_are_enforced),
	    cmocka_unit_test(test_one_denied_record_denies_update),
	    cmocka_unit_test(test_sync_metadata_is_reserved),
	    cmocka_unit_test(test_prerequisites_are_checked_by_name),
	    cmocka_unit_test(test_unchecked_rdata_needs_a_listed_type),
	    cmocka_unit_test(test_leases_only_needs_a_prerequisite),
	    cmocka_unit_test(test_dhcid_deletion_gives_no_right_to_other_types),
	    cmocka_unit_test(test_name_that_corrupts_a_zone_file_is_not_added),
	    cmocka_unit_test(test_limited_key_needs_axfr_for_a_transfer),
	    cmocka_unit_test(test_unlisted_host_is_a_stranger),
	};

	conf_build(&conf, 0, NULL, 0);
	return cmocka_run_group_tests_name("acl", tests, NULL, NULL);
}
