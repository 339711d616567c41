/* SPDX-License-Identifier: ISC */
/*
 * Tests the presentation format (lib/dns/text) and the canonical form
 * (lib/dns/rdata) of RDATA.
 */
#include "check.h"

#include "lib/dns/dns.h"
#include "lib/dns/rdata.h"
#include "lib/dns/text.h"

#define HEADER_AND_NAME \
	"000000000000000000000000 01 58 07 6558616d706c65 03 6f7267 00"
#define NAME "01 78 07 6578616d706c65 03 6f7267 00" /* x.example.org. */
#define START 27

/*
 * RDATA in wire, canonical and presentation format; c00c points to NAME.
 * canonical is NULL if it equals hex, and text is NULL if the RDATA is
 * malformed.
 */
static const struct {
	const char *name;
	uint16_t type;
	const char *hex;
	const char *canonical;
	const char *text;
} rows[] = {
    {"A", 1, "c0000207", NULL, "192.0.2.7"},
    {"A, too short", 1, "c00002", NULL, NULL},
    {"A, too long", 1, "c000020700", NULL, NULL},
    {"AAAA", 28, "20010db8000000000000000000000001", NULL, "2001:db8::1"},
    {"NS", 2, "c00c", NAME, "x.example.org."},
    {"PTR, not compressed", 12, "0141 0142 00", "0161 0162 00", "a.b."},
    {"PTR, octets after it", 12, "c00c 00", NULL, NULL},
    {"CNAME of odd characters", 5, "07 3b28406120245c 00", NULL,
	"\\059\\040\\064a\\032\\036\\092."},
    {"MX", 15, "000a c00c", "000a" NAME, "10 x.example.org."},
    {"SRV", 33, "0001 0002 01bb c00c", "0001 0002 01bb" NAME,
	"1 2 443 x.example.org."},
    {"SOA", 6, "c00c 0141 00 ffffffff 00000e10 00000258 00093a80 0000003c",
	NAME "0161 00 ffffffff 00000e10 00000258 00093a80 0000003c",
	"x.example.org. a. 4294967295 3600 600 604800 60"},
    {"TXT", 16, "03 412042 00 04 225c00ff", NULL,
	"\"A B\" \"\" \"\\\"\\\\\\000\\255\""},
    {"TXT without a string", 16, "", NULL, NULL},
    {"HINFO", 13, "0141 0142", NULL, "\"A\" \"B\""},
    {"NAPTR", 35, "0001 0002 0155 03534950 00 c00c",
	"0001 0002 0155 03534950 00" NAME,
	"1 2 \"U\" \"SIP\" \"\" x.example.org."},
    {"DHCID", 49, "000201 6310", NULL, "AAIBYxA="},
    {"DHCID, empty", 49, "", NULL, "\\# 0"},
    {"opaque types have no names", 44, "c00c", NULL, "\\# 2 c00c"},
    {"TYPE65280", 65280, "4100", NULL, "\\# 2 4100"},
};

static void
test_rdata_is_canonicalised_and_formatted(void **state)
{
	uint8_t wire[256], canonical[256], *copy;
	char text[1024];
	struct sbuf out;
	struct rd rdata;
	struct wr w;
	size_t i, len;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		const char *name = rows[i].name;

		len = hex_octets(HEADER_AND_NAME, wire, sizeof(wire));
		assert_int_equal(len, START);
		len += hex_octets(rows[i].hex, wire + len, 128);
		copy = octets_dup(wire, len);
		rd_init(&rdata, copy, len);
		rdata.pos = START;
		wr_init(&w, canonical, sizeof(canonical));
		rdata_write_canonical(&w, rows[i].type, rdata);
		check_row_int(name, wr_ok(&w), rows[i].text != NULL);
		free(copy);
		if (rows[i].text == NULL)
			continue;
		check_row_hex(name, canonical, w.pos,
		    rows[i].canonical != NULL ? rows[i].canonical
					      : rows[i].hex);
		copy = octets_dup(canonical, w.pos);
		rd_init(&rdata, copy, w.pos);
		sbuf_init(&out, text, sizeof(text));
		rdata_add_text(&out, rows[i].type, rdata);
		free(copy);
		check_row_octets(name, text, strlen(text), rows[i].text,
		    strlen(rows[i].text));
	}
}

/* Canonicalisation fails once the message's decompression budget is spent. */
static void
test_exhausted_budget_fails(void **state)
{
	uint8_t wire[64], canonical[64];
	unsigned steps = 2;
	struct rd rdata;
	struct wr w;

	(void)state;
	rd_init(&rdata, wire, hex_octets(NAME, wire, sizeof(wire)));
	rdata.steps_left = &steps;
	wr_init(&w, canonical, sizeof(canonical));
	rdata_write_canonical(&w, TYPE_PTR, rdata);
	assert_false(wr_ok(&w));
}

static void
test_longest_rdata_text_fits(void **state)
{
	static uint8_t wire[65535];
	static char text[RDATA_TEXT_MAX];
	struct sbuf out;
	struct rd rdata;
	size_t i;

	(void)state;
	for (i = 0; i < sizeof(wire); i += 256)
		wire[i] = 255;
	wire[sizeof(wire) - 255] = 254;
	rd_init(&rdata, wire, sizeof(wire));
	assert_true(rdata_is_well_formed(16, rdata));
	sbuf_init(&out, text, sizeof(text));
	rdata_add_text(&out, 16, rdata);
	assert_false(out.truncated);
	assert_int_equal(out.len, 4 * 255 * 255 + 4 * 254 + 3 * 256 - 1);
}

static void
test_types_are_formatted(void **state)
{
	char buf[TYPE_TEXT_MAX];

	(void)state;
	assert_string_equal(type_text(TYPE_A, buf), "A");
	assert_string_equal(type_text(257, buf), "CAA");
	assert_string_equal(type_text(0, buf), "TYPE0");
	assert_string_equal(type_text(65535, buf), "TYPE65535");
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_rdata_is_canonicalised_and_formatted),
	    cmocka_unit_test(test_exhausted_budget_fails),
	    cmocka_unit_test(test_longest_rdata_text_fits),
	    cmocka_unit_test(test_types_are_formatted),
	};

	return cmocka_run_group_tests_name("text", tests, NULL, NULL);
}
