/* SPDX-License-Identifier: ISC */
/* Tests that the cost of worst-case messages is linear in their length. */
#include "work.h"

#include "dns/update.h"
#include "request/route.h"
#include "mux_build.h"

#define LONG DNS_MSG_MAX
#define HALF (LONG / 2)
#define FIXED 10000
#define PER_OCTET 100
#define PER_OCTET_UNVERIFIED 50

/* Starts an update of example.test with one record of an unknown type. */
static void
begin(struct build_out *o)
{
	o->len = 0;
	build_hex(o, "beef2800 0001000000010000" ZONE);
	build_hex(o, "c00c ff00 0001 0000003c 0000");
}

/*
 * Fills the first record's opaque RDATA with the longest possible chain of
 * labels and pointers. Returns the offset of the longest name.
 */
static unsigned
put_chain(struct build_out *o)
{
	unsigned at = 12, rdata = (unsigned)o->len, i;

	for (i = 0; i < (NAME_LEN_MAX - 14) / 2; i++) {
		unsigned next = (unsigned)o->len;

		build_hex(o, "0161");
		build_uint(o, 0xc000 | at, 2);
		at = next;
	}
	build_patch(o->data, rdata - 2, (unsigned)o->len - rdata);
	return at;
}

static void
put_names(struct build_out *o, size_t max)
{
	unsigned at = put_chain(o);

	/* MINFO: two names */
	for (; o->len + 16 <= max;
	     build_patch(o->data, 8, build_u16_at(o->data, 8) + 1)) {
		build_uint(o, 0xc000 | at, 2);
		build_hex(o, "000e 0001 0000003c 0004");
		build_uint(o, 0xc000 | at, 2);
		build_uint(o, 0xc000 | at, 2);
	}
}

/* Appends minimal records, whose owner is a pointer to the zone name. */
static void
put_tiny(struct build_out *o, size_t max)
{
	for (; o->len + 12 <= max;
	     build_patch(o->data, 8, build_u16_at(o->data, 8) + 1))
		build_hex(o, "c00c 0001 00ff 00000000 0000");
}

/* Appends one TXT record full of empty strings. */
static void
put_strings(struct build_out *o, size_t max)
{
	build_hex(o, "c00c 0010 0001 0000003c");
	build_uint(o, max - o->len - 2, 2);
	memset(o->data + o->len, 0, max - o->len);
	o->len = max;
	build_patch(o->data, 8, 2);
}

/* Appends one OPT record full of empty options. */
static void
put_options(struct build_out *o, size_t max)
{
	build_hex(o, "00 0029 04d0 00000000");
	build_uint(o, (max - o->len - 2) / 4 * 4, 2);
	memset(o->data + o->len, 0, max - o->len);
	o->len += (max - o->len) / 4 * 4;
	build_patch(o->data, 10, 1);
}

/* Appends minimal records, and sets the section counts too high. */
static void
put_counts(struct build_out *o, size_t max)
{
	put_tiny(o, max);
	memset(o->data + 6, 0xff, 6);
}

static const struct {
	const char *name;
	void (*put)(struct build_out *o, size_t max);
} kinds[] = {
    {"names of pointers", put_names},
    {"tiny records", put_tiny},
    {"strings", put_strings},
    {"options", put_options},
    {"counts", put_counts},
};

static uint64_t
work_of(size_t kind, size_t max)
{
	static uint8_t wire[BUILD_LEN_MAX];
	struct build_out o = {wire, 0};
	struct update_forms forms;
	uint64_t began;
	struct msg m;

	begin(&o);
	kinds[kind].put(&o, max);
	assert_true(o.len > max - 16 && o.len <= max);
	began = work;
	if (msg_parse(wire, o.len, &m) == MSG_OK)
		assert_int_equal(update_check(wire, &m, &forms), RCODE_NOERROR);
	else /* wrong counts, or the decompression budget is spent */
		assert_true(kinds[kind].put == put_counts ||
			    kinds[kind].put == put_names);
	assert_true(work - began <= FIXED + PER_OCTET * o.len);
	return work - began;
}

static void
test_cost_is_linear(void **state)
{
	uint64_t half, whole;
	char row[80];
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(kinds); i++) {
		half = work_of(i, HALF);
		whole = work_of(i, LONG);
		snprintf(row, sizeof(row), "%s: %llu, %llu", kinds[i].name,
		    (unsigned long long)half, (unsigned long long)whole);
		print_message("%s\n", row);
		check_row(row, half > 0 && whole <= half * 21 / 10 + FIXED);
	}
}

/* Parsing precedes TSIG verification, so it has a tighter bound. */
static void
test_unauthenticated_cost_is_bounded(void **state)
{
	static uint8_t wire[BUILD_LEN_MAX];
	static const size_t sizes[] = {1232, 6000, LONG};
	struct build_out o = {wire, 0};
	uint64_t began;
	struct msg m;
	char row[80];
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(sizes); i++) {
		begin(&o);
		put_names(&o, sizes[i]);
		began = work;
		(void)msg_parse(wire, o.len, &m);
		snprintf(row, sizeof(row), "%zu octets: %llu", o.len,
		    (unsigned long long)(work - began));
		print_message("%s\n", row);
		check_row(row, work - began <= PER_OCTET_UNVERIFIED * o.len);
	}
}

/* Routing a QNAME of 127 labels is cheap, even with many zones and targets. */
static void
test_routing_cost_is_bounded(void **state)
{
	static struct conf conf = {.ntargets = CONF_TARGETS_MAX};
	static struct name zones[1000];
	struct name qname = {.len = NAME_LEN_MAX};
	char text[32];
	uint64_t began;
	size_t i;

	(void)state;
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
	assert_int_equal(route_targets(&conf, &qname), 0);
	check_row("query of 271 octets", work - began <= PER_OCTET * 271);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_cost_is_linear),
	    cmocka_unit_test(test_unauthenticated_cost_is_bounded),
	    cmocka_unit_test(test_routing_cost_is_bounded),
	};

	return cmocka_run_group_tests_name("work", tests, NULL, NULL);
}
