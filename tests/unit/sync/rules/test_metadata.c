/* SPDX-License-Identifier: ISC */
/* The stored format of stamps and markers, which all releases must share. */
#include "sync/rules/metadata.h"

#include "sync/rules/unmark.h"
#include "check.h"
#include "sync_build.h"

#define HASH "0ltvjqeglf5lg65tfn400pto" /* of sync_host, by hashlib */
#define V0 "0000000000000000"
#define V10 "000000000000000a"
#define V20 "0000000000000014"
/* The last version within the fudge of time 0, and the next one. */
#define LAST "00000124f83fffff"
#define TOO_HIGH "ffff000000000001"

static void
test_owner_of_stamp(void **state)
{
	struct name name = name_of("H.Example.TEST"), owner;
	struct name_hash hash, parsed;
	char text[NAME_TEXT_MAX];

	(void)state;
	assert_true(metadata_hash(&name, &hash));
	owner = metadata_owner(&sync_zone, &hash);
	assert_string_equal(name_text(&owner, text),
	    HASH "._ddns-mux.example.test.");
	assert_true(metadata_parse_owner(&owner, &sync_zone, &parsed));
	assert_memory_equal(&parsed, &hash, sizeof(hash));

	owner = name_of(HASH ".x._ddns-mux.example.test");
	assert_false(metadata_parse_owner(&owner, &sync_zone, &parsed));
	owner = name_of("0123456789a.0123456789ab._ddns-mux.example.test");
	assert_false(metadata_parse_owner(&owner, &sync_zone, &parsed));
}

static void
test_only_canonical_stamps_parse(void **state)
{
	static const struct {
		const char *rdata, *stamp;
	} rows[] = {
	    {V10 "-1.invalid", "a10"},
	    {V20 "-1-10." V10 "-ff.invalid", "a20 t20 *10"},
	    {"000000000000000A-FF.INVALID", "*10"},
	    {LAST "-1.invalid", "a1258295394303"},
	    {TOO_HIGH "-1.invalid", NULL},
	    {".", NULL},
	    {"invalid", NULL},
	    {"a-1.invalid", NULL},
	    {V0 "-1.invalid", NULL},
	    {V10 ".invalid", NULL},
	    {V10 "-1", NULL},
	    {V10 "-1.invalid.test", NULL},
	    {V10 "-01.invalid", NULL},
	    {V10 "-10001.invalid", NULL},
	    {V10 "-10-1.invalid", NULL},
	    {V10 "-1-ff.invalid", NULL},
	    {V10 "-1." V20 "-10.invalid", NULL},
	    {V20 "-1." V10 "-1.invalid", NULL},
	    {V10 "-1-2-3-4-5-6-7-8-9-a.invalid", NULL},
	};
	struct stamp s;
	struct rd r;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		struct name rdata = name_of(rows[i].rdata);

		rd_init(&r, rdata.data, rdata.len);
		check_row_int(rows[i].rdata, metadata_parse_stamp(r, &s),
		    rows[i].stamp != NULL);
		check_row(rows[i].rdata,
		    rows[i].stamp == NULL || stamp_is(&s, rows[i].stamp));
		r.end++;
		check_row(rows[i].rdata, !metadata_parse_stamp(r, &s));
	}
}

/* A shared version gives the longest label, separate ones the longest name. */
static void
test_largest_stamps_fit(void **state)
{
	unsigned step, i;

	(void)state;
	for (step = 0; step < 2; step++) {
		struct stamp s = stamp_of("*1"), parsed;

		for (i = 0; i < STAMP_TYPES_MAX - 1; i++)
			assert_true(version_raise(&s, (uint16_t)(0xff00 + i),
			    2 + i * step));
		assert_true(metadata_parse_stamp(
		    metadata_rr(&sync_host, &s, NULL).rdata, &parsed));
		assert_true(version_stamps_equal(&s, &parsed));
	}
}

static void
test_only_canonical_markers_parse(void **state)
{
	/* Only the first two are valid. */
	static const char *const rows[] = {
	    "ddns-mux1 ffffffffffffffff " V20 " " V10 " " V0,
	    "ddns-mux1 ffffffffffffffff " V20 " " V10 " " V0 " edits",
	    "ddns-mux1 ffffffffffffffff " V20 " " V10 " " V0 " edit",
	    "ddns-mux1 FFFFFFFFFFFFFFFF " V20 " " V10 " " V0,
	    "ddns-mux2 " V10 " " V20 " " V10 " " V0,
	    "ddns-mux1 " V0 " " V20 " " V10 " " V0,
	    "ddns-mux1 " V10 " " TOO_HIGH " " V10 " " V0,
	    "ddns-mux1 " V10 " " V20 " " TOO_HIGH " " V0,
	    "ddns-mux1 " V10 " " V20 " " V10 " " TOO_HIGH,
	    "ddns-mux1 " V10 " " V20 "," V10 " " V0,
	    "ddns-mux1 " V10 " " V20 " " V10 " " V0 " ",
	    "ddns-mux1 " V10 " " V20 " " V10,
	    "",
	};
	struct marker expected = {UINT64_MAX, 20, 10, 0, false};
	uint8_t rdata[256] = {0};
	struct marker m;
	struct rd r;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		rdata[0] = (uint8_t)strlen(rows[i]);
		memcpy(rdata + 1, rows[i], rdata[0]);
		rd_init(&r, rdata, rdata[0] + 1u);
		check_row_int(rows[i], metadata_parse_marker(r, &m), i < 2);
		expected.has_edit_right = i == 1;
		check_row(rows[i], i >= 2 || marker_equal(&m, &expected));
		r.end++;
		check_row(rows[i], !metadata_parse_marker(r, &m));
	}
}

static void
test_guards_and_writes_follow_rfc2136(void **state)
{
	static const struct {
		uint16_t type, class;
		uint32_t ttl;
	} rows[] = {
	    {TYPE_TXT, CLASS_NONE, 0}, /* no marker */
	    {TYPE_TXT, CLASS_IN, 0}, /* this marker */
	    {TYPE_CNAME, CLASS_NONE, 0}, /* no stamp */
	    {TYPE_CNAME, CLASS_IN, 0}, /* this stamp */
	    {TYPE_TXT, CLASS_ANY, 0}, /* delete the marker, */
	    {TYPE_TXT, CLASS_IN, 1}, /* and add the new one */
	    {TYPE_CNAME, CLASS_ANY, 0}, /* purge the stamp */
	    {TYPE_CNAME, CLASS_IN, 1}, /* replace it */
	};
	static uint8_t buf[DNS_MSG_MAX];
	const struct stamp none = stamp_of(""), s = stamp_of("a1");
	const struct name_hash hash = {{0}};
	struct request request;
	enum msg_section section;
	struct builder b;
	struct rr rr;
	struct rd r;
	size_t i;

	(void)state;
	builder_init(&b, buf, OPCODE_UPDATE, &sync_zone, TYPE_SOA);
	metadata_add_marker(&b, MSG_PREREQ, &sync_zone, &(struct marker){0});
	for (section = MSG_PREREQ; section <= MSG_UPDATE; section++) {
		metadata_add_marker(&b, section, &sync_zone,
		    &(struct marker){.lineage = 7});
		metadata_add_stamp(&b, section, &sync_zone, &hash, &none);
		metadata_add_stamp(&b, section, &sync_zone, &hash, &s);
	}
	assert_true(metadata_end_request(&b, &request));
	rd_init(&r, buf, request.len);
	r.pos = request.msg.prereq_start;
	for (i = 0; i < NELEM(rows); i++) {
		rr_read(&r, &rr);
		assert_int_equal(rr.type, rows[i].type);
		assert_int_equal(rr.class, rows[i].class);
		assert_int_equal(rr.ttl, rows[i].ttl);
	}
	assert_true(rd_at_end(&r));
}

static void
test_probes_that_write_are_updates(void **state)
{
	struct probe probe;

	(void)state;
	metadata_build_probe(&probe, PROBE_WRITE, &sync_zone);
	assert_true(probe.req.msg.counts[MSG_UPDATE] > 0);
	metadata_build_probe(&probe, PROBE_ERASE, &sync_zone);
	assert_true(probe.req.msg.counts[MSG_UPDATE] > 0);
}

static void
test_unmark_takes_only_markers_and_stamps(void **state)
{
	static const struct row {
		const char *name;
		const char *stamp; /* NULL: a marker with this lineage */
		uint64_t lineage;
		uint16_t type;
		bool has_other_owner, is_taken;
	} rows[] = {
	    {"marker", NULL, 7, TYPE_TXT, false, true},
	    {"marker of another type", NULL, 7, TYPE_DHCID, false, false},
	    {"marker without data", NULL, 0, TYPE_TXT, false, false},
	    {"stamp", "a50", 0, TYPE_CNAME, false, true},
	    {"stamp of another type", "a50", 0, TYPE_NS, false, false},
	    {"stamp with another owner", "a50", 0, TYPE_CNAME, true, false},
	    {"malformed stamp", "!", 0, TYPE_CNAME, false, false},
	};
	struct unmark_record record;
	const struct row *row;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		struct marker marker = {.lineage = row->lineage};
		struct rr rr = row->stamp != NULL
				   ? stamp_rr(&sync_host, row->stamp)
				   : metadata_rr(NULL, NULL, &marker);

		rr.type = row->type;
		if (row->has_other_owner)
			rr.owner = name_of("x._ddns-mux.example.test");
		check_row_int(row->name,
		    unmark_parse(&sync_zone, 0, &rr, &record), row->is_taken);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_owner_of_stamp),
	    cmocka_unit_test(test_only_canonical_stamps_parse),
	    cmocka_unit_test(test_largest_stamps_fit),
	    cmocka_unit_test(test_only_canonical_markers_parse),
	    cmocka_unit_test(test_guards_and_writes_follow_rfc2136),
	    cmocka_unit_test(test_probes_that_write_are_updates),
	    cmocka_unit_test(test_unmark_takes_only_markers_and_stamps),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
