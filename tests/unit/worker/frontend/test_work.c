/* SPDX-License-Identifier: ISC */
/*
 * Tests that the cost of worst-case messages is linear in their length, and
 * that the limit on decompression rejects no legitimate message.
 */
#include "work.h"

#include "lib/dns/update.h"
#include "lib/request/route.h"
#include "conf_build.h"
#include "mux_build.h"

#define FIXED 10000
#define PER_OCTET 100
#define PER_OCTET_UNVERIFIED 50

/* Pointers to the names that begin() writes. */
#define CHAIN "c206" /* 120 labels, each followed by a pointer */
#define NIBBLES "c20a" /* 32 labels, as in ip6.arpa */
#define NO_TTL "00000000"

/*
 * Starts an update of example.test with one record of an unknown type, whose
 * opaque RDATA contains the names CHAIN and NIBBLES.
 */
static void
begin(struct build_out *o)
{
	size_t previous = DNS_HEADER_LEN, rdata, i;

	build_hex(o, "beef2800 0001000000010000" ZONE);
	build_hex(o, "c00c ff00 0001 0000003c 0000");
	rdata = o->len;
	for (i = 0; i < 120; i++) {
		build_hex(o, "0161");
		build_uint(o, 0xc000 | previous, 2);
		previous = o->len - 4;
	}
	check_row_int("CHAIN", previous, 0x206);
	for (i = 0; i < 32; i++)
		build_hex(o, "0161");
	build_hex(o, "c00c");
	build_patch(o->data, rdata - 2, (unsigned)(o->len - rdata));
}

/*
 * A message is filled with copies of record or, if there is a filler, with one
 * record whose RDATA consists of copies of that.
 */
static const struct kind {
	const char *name;
	enum msg_section section;
	bool is_accepted;
	const char *record; /* hex; with a filler, up to RDLENGTH */
	const char *filler;
	bool has_wrong_counts;
} kinds[] = {
    {"chains: owners", MSG_UPDATE, false,
	.record = CHAIN "ff00 0001" NO_TTL "0000"},
    {"chains: PTR", MSG_UPDATE, false,
	.record = CHAIN "000c 0001" NO_TTL "0002" CHAIN},
    {"chains: MINFO", MSG_UPDATE, false,
	.record = CHAIN "000e 0001" NO_TTL "0004" CHAIN CHAIN},
    {"chains: SOA", MSG_UPDATE, false,
	.record = CHAIN "0006 0001" NO_TTL "0018" CHAIN CHAIN
			"00000001 00000002 00000003 00000004 00000005"},
    {"chains: SRV", MSG_UPDATE, false,
	.record = CHAIN "0021 0001" NO_TTL "0008 000000000000" CHAIN},
    {"chains: PX", MSG_UPDATE, false,
	.record = CHAIN "001a 0001" NO_TTL "0006 0000" CHAIN CHAIN},
    /* The most expensive legitimate update. */
    {"reverse zone", MSG_UPDATE, true,
	.record = "0162 0163" NIBBLES "000c 0001" NO_TTL
		  "000c 096c6f63616c686f7374 c00c"},
    {"deletions", MSG_UPDATE, true, .record = "c00c 0001 00ff" NO_TTL "0000"},
    {"wrong counts", MSG_UPDATE, false,
	.record = "c00c 0001 00ff" NO_TTL "0000", .has_wrong_counts = true},
    {"minimal records", MSG_ADDITIONAL, true,
	.record = "00 ff00 0001" NO_TTL "0000"},
    {"OPT records", MSG_ADDITIONAL, true,
	.record = "00 0029 04d0" NO_TTL "0004 fde90000"},
    {"empty strings", MSG_UPDATE, true, "c00c 0010 0001" NO_TTL,
	.filler = "00"},
    {"empty options", MSG_ADDITIONAL, true, "00 0029 04d0" NO_TTL,
	.filler = "fde90000"},
};

/* Appends as many copies of hex as fit in max octets. Returns their number. */
static unsigned
repeat(struct build_out *o, const char *hex, size_t max)
{
	uint8_t unit[64];
	size_t len = hex_octets(hex, unit, sizeof(unit));
	unsigned n;

	for (n = 0; o->len + len <= max; n++)
		build_put(o, unit, len);
	return n;
}

static void
fill(struct build_out *o, const struct kind *k, size_t max)
{
	size_t count_at = 4 + 2 * (size_t)k->section, rdata;
	unsigned n = 1;

	if (k->filler == NULL) {
		n = repeat(o, k->record, max);
	} else {
		build_hex(o, k->record);
		rdata = o->len += 2;
		(void)repeat(o, k->filler, max);
		build_patch(o->data, rdata - 2, (unsigned)(o->len - rdata));
	}
	build_patch(o->data, count_at, build_u16_at(o->data, count_at) + n);
	if (k->has_wrong_counts)
		memset(o->data + 6, 0xff, 6);
}

/* Checks a message of up to max octets, and returns its cost. */
static uint64_t
work_of(const struct kind *k, size_t max)
{
	static uint8_t wire[DNS_MSG_MAX];
	struct build_out o = {wire, 0};
	struct update_forms forms;
	bool is_accepted;
	uint64_t began;
	struct msg m;

	begin(&o);
	fill(&o, k, max);
	began = work;
	is_accepted = msg_parse(wire, o.len, &m) == MSG_OK;
	/* Parsing precedes TSIG verification, so it has a tighter bound. */
	check_row(k->name, work - began <= PER_OCTET_UNVERIFIED * o.len);
	if (is_accepted)
		is_accepted = update_check(wire, &m, &forms, &(size_t){0}) ==
			      RCODE_NOERROR;
	print_message("%s, %zu octets: %llu\n", k->name, o.len,
	    (unsigned long long)(work - began));
	check_row_int(k->name, is_accepted, k->is_accepted);
	check_row(k->name, work - began <= FIXED + PER_OCTET * o.len);
	return work - began;
}

static void
test_cost_is_linear(void **state)
{
	uint64_t half, whole;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(kinds); i++) {
		(void)work_of(&kinds[i], 1232);
		(void)work_of(&kinds[i], 6000);
		half = work_of(&kinds[i], DNS_MSG_MAX / 2);
		whole = work_of(&kinds[i], DNS_MSG_MAX);
		check_row(kinds[i].name,
		    half > 0 && whole <= half * 21 / 10 + FIXED);
	}
}

/* Routing a QNAME of 127 labels is cheap, even with many zones and targets. */
static void
test_routing_cost_is_bounded(void **state)
{
	static struct conf conf;
	static struct name zones[1000];
	struct name qname = {.len = NAME_LEN_MAX};
	char text[32];
	uint64_t began;
	size_t i;

	(void)state;
	conf_build(&conf, CONF_TARGETS_MAX, NULL, 0);
	for (i = 0; i < NELEM(zones); i++) {
		snprintf(text, sizeof(text), "z%03zu.example.test", i);
		build_name(text, &zones[i]);
	}
	for (i = 0; i < CONF_TARGETS_MAX; i++)
		conf.targets[i].zones = (struct zone_set){zones, NELEM(zones)};
	for (i = 0; i + 1 < NAME_LEN_MAX; i += 2)
		memcpy(qname.data + i, "\1a", 2);
	qname.data[i] = 0;
	began = work;
	assert_int_equal(conf_zone_targets(&conf, &qname), 0);
	check_row("query of 271 octets", work - began <= PER_OCTET * 271);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_cost_is_linear),
	    cmocka_unit_test(test_routing_cost_is_bounded),
	};

	return cmocka_run_group_tests_name("work", tests, NULL, NULL);
}
