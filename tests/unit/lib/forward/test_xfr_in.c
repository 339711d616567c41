/* SPDX-License-Identifier: ISC */
/*
 * Tests lib/forward/xfr_in: validation of AXFR responses (RFC 5936 2.2), and
 * which records are returned.
 */
#include "lib/forward/xfr_in.h"

#include "lib/dns/text.h"
#include "mux_build.h"

#define NOW BUILD_NOW
#define MESSAGES_MAX 4
#define TEXT_MAX 2048

/* Records of example.org, whose name is at offset 12. */
#define AT_ZONE "c00c"
#define SOA AT_ZONE SOA_OF
#define SOA_OF "0006 0001 00000e10 0018 c00c c00c 00000007" TIMES
#define TIMES "00000e10 00000258 00093a80 0000003c"
#define NS AT_ZONE "0002 0001 00000e10 0005 026e73" AT_ZONE
#define H1_A "024831" AT_ZONE "0001 0001 0000012c 0004 c0000201"
#define H2_TXT "026832" AT_ZONE "0010 0001 0000012c 0002 0178"
#define RR_OF_TYPE(type) "0178" AT_ZONE type "0001 0000012c 0001 00"

#define NS_TEXT "example.org. 3600 NS ns.example.org.\n"
#define H1_TEXT "h1.example.org. 300 A 192.0.2.1\n"
#define H2_TEXT "h2.example.org. 300 TXT \"x\"\n"

/*
 * Each response is written as "-" if unsigned, ANCOUNT, and the records in hex.
 */
static const struct row {
	const char *name;
	const char *responses[MESSAGES_MAX];
	const char *records;
	enum xfr_in_state state;
	const char *error;
} rows[] = {
    {"one message", {"5 " SOA NS H1_A H2_TXT SOA}, NS_TEXT H1_TEXT H2_TEXT,
	XFR_ENDED, NULL},
    {"an empty zone", {"2 " SOA SOA}, "", XFR_ENDED, NULL},
    {"one record per message", {"1 " SOA, "1 " H1_A, "1 " H2_TXT, "1 " SOA},
	H1_TEXT H2_TEXT, XFR_ENDED, NULL},
    {"unsigned ones in between", {"1 " SOA, "-1 " H1_A, "-1 " H2_TXT, "1 " SOA},
	H1_TEXT H2_TEXT, XFR_ENDED, NULL},
    {"incomplete", {"1 " SOA, "1 " H1_A}, H1_TEXT, XFR_STARTED, NULL},
    {"server-generated types are skipped",
	{"6 " SOA RR_OF_TYPE("002e") RR_OF_TYPE("002f") RR_OF_TYPE("0030")
		RR_OF_TYPE("0032") RR_OF_TYPE("0033"),
	    "5 " RR_OF_TYPE("003b") RR_OF_TYPE("003c") RR_OF_TYPE("003f")
		RR_OF_TYPE("fffe") SOA},
	"", XFR_ENDED, NULL},
    {"DS is kept", {"3 " SOA RR_OF_TYPE("002b") SOA},
	"x.example.org. 300 DS \\# 1 00\n", XFR_ENDED, NULL},

    {"the first one unsigned", {"-2 " SOA SOA}, "", XFR_FAILED,
	"response is not signed"},
    {"the last one unsigned", {"2 " SOA H1_A, "-1 " SOA}, H1_TEXT, XFR_FAILED,
	"last response is not signed"},
    {"no SOA", {"2 " H1_A SOA}, "", XFR_FAILED,
	"the transfer does not begin with SOA"},
    {"the SOA of a zone below", {"2 0178" AT_ZONE SOA_OF SOA}, "", XFR_FAILED,
	"out-of-zone record"},
    {"out of the zone", {"2 " SOA "0178 00 0001 0001 0000012c 0004 c0000201"},
	"", XFR_FAILED, "out-of-zone record"},
    {"record after the final SOA", {"3 " SOA SOA H1_A}, "", XFR_FAILED,
	"data after the final SOA"},
    {"a third SOA", {"3 " SOA SOA SOA}, "", XFR_FAILED,
	"data after the final SOA"},
    {"another class", {"2 " SOA AT_ZONE "0001 0003 0000012c 0004 c0000201"}, "",
	XFR_FAILED, "malformed record"},
    {"meta-type", {"2 " SOA AT_ZONE "00ff 0001 0000012c 0000"}, "", XFR_FAILED,
	"malformed record"},
    {"bad RDATA", {"2 " SOA AT_ZONE "0001 0001 0000012c 0003 c00002"}, "",
	XFR_FAILED, "malformed record"},
    {"ANCOUNT too high", {"3 " SOA H1_A}, "", XFR_FAILED, "malformed response"},
    {"no records", {"0 "}, "", XFR_FAILED, "response has no records"},
};

static struct conf_tsig tsig;
static struct hmac *client_hmac;
static struct build_stream server;
static const char *server_key; /* NULL: the right one */

static int
set_up(void **state)
{
	(void)state;
	build_tsig(&tsig, "key.example", "hmac-sha256", 0);
	client_hmac = build_hmac(&tsig, false);
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	hmac_free(client_hmac);
	return 0;
}

static size_t
write_response(const char *response, uint8_t wire[1024])
{
	struct tsig_spec s = {
	    .is_missing = *response == '-', .key = server_key};
	struct build_out o = {wire, 0};
	char *hex;

	build_hex(&o, "abcd 8400 0001 0000 0000 0000"
		      "07 6578616d706c65 03 6f7267 00 00fc 0001");
	wire[7] = (uint8_t)strtoul(response + s.is_missing, &hex, 10);
	build_hex(&o, hex);
	assert_true(build_stream_add(&server, &o, s));
	return o.len;
}

/* Appends a record to out in presentation format. */
static void
add_text(struct sbuf *out, const struct record *record)
{
	char text[NAME_TEXT_MAX];
	struct name owner;
	uint16_t type;
	struct rd r;

	rd_init(&r, record->data, record->len);
	name_read(&r, &owner);
	type = rd_u16(&r);
	sbuf_addf(out, "%s %u ", name_text(&owner, text), rd_u32(&r));
	sbuf_addf(out, "%s ", type_text(type, text));
	rdata_add_text(out, type, r);
	sbuf_add(out, "\n");
}

static struct xfr_in *
start_transfer(void)
{
	static struct name zone;
	static struct xfr_in x;
	uint8_t wire[DNS_MSG_MAX];
	struct msg m;
	size_t len;

	assert_true(name_from_text("example.org", &zone));
	len = xfr_in_start(&x, &zone, &tsig, client_hmac, 0xabcd, NOW, wire);
	assert_int_equal(msg_parse(wire, len, &m), MSG_OK);
	assert_true(m.id == 0xabcd && m.flags == 0 && m.tsig_start != 0);
	assert_true(name_eq(&m.zone, &zone) && m.zone_type == TYPE_AXFR);
	build_stream_init(&server, &x.sent.mac);
	return &x;
}

/* Passes an exact-size heap copy of a response to x, and prints its records. */
static void
deliver(struct xfr_in *x, const uint8_t *wire, size_t len, struct sbuf *out)
{
	uint8_t *copy = octets_dup(wire, len);
	struct record record;

	if (xfr_in_handle_response(x, copy, len, NOW)) {
		while (xfr_in_next_canonical(x, &record))
			add_text(out, &record);
	}
	free(copy);
}

static void
run(const struct row *row, struct xfr_in *x, struct sbuf *out)
{
	uint8_t wire[1024];
	size_t i;

	for (i = 0; i < MESSAGES_MAX && row->responses[i] != NULL; i++) {
		size_t len = write_response(row->responses[i], wire);

		if (x->state != XFR_FAILED)
			deliver(x, wire, len, out);
	}
}

static void
test_transfers_are_validated(void **state)
{
	char text[TEXT_MAX];
	struct sbuf out;
	struct xfr_in *x;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		const struct row *row = &rows[i];

		x = start_transfer();
		sbuf_init(&out, text, sizeof(text));
		run(row, x, &out);
		check_row_int(row->name, x->state, row->state);
		check_row_octets(row->name, text, out.len, row->records,
		    strlen(row->records));
		if (row->error != NULL)
			assert_string_equal(x->error, row->error);
	}
}

/* Each case overwrites part of the first response. */
static void
test_first_response_must_match_query(void **state)
{
	static const struct {
		const char *name;
		size_t at;
		const char *hex;
		const char *error;
	} cases[] = {
	    {"another ID", 0, "abce", "response does not match the query"},
	    {"QR=0", 2, "0400", "response does not match the query"},
	    {"opcode UPDATE", 2, "ac00", "response does not match the query"},
	    {"of another zone", 13, "58", NULL}, /* fails only the MAC */
	    {"of another zone", 13, "59", "response does not match the query"},
	    {"of another type", 26, "fb", "response does not match the query"},
	    {"ARCOUNT too high", 11, "02", "malformed response"},
	    {"NOTAUTH", 3, "09", "refused"},
	};
	uint8_t wire[1024];
	struct record record;
	struct xfr_in *x;
	size_t i, len;

	(void)state;
	for (i = 0; i < NELEM(cases); i++) {
		x = start_transfer();
		len = write_response("3 " SOA H1_A SOA, wire);
		(void)hex_octets(cases[i].hex, wire + cases[i].at, 8);
		check_row(cases[i].name,
		    !xfr_in_handle_response(x, wire, len, NOW));
		check_row_int(cases[i].name, x->state, XFR_FAILED);
		if (cases[i].error != NULL)
			assert_string_equal(x->error, cases[i].error);
		check_row(cases[i].name, !xfr_in_next_canonical(x, &record));
	}
}

static void
test_clock_skew_is_rejected(void **state)
{
	struct xfr_in *x = start_transfer();
	uint8_t wire[1024];
	size_t len = write_response("2 " SOA SOA, wire);

	(void)state;
	assert_false(xfr_in_handle_response(x, wire, len, NOW + 301));
	assert_string_equal(x->error, "clock skew exceeds five minutes");
}

/* The other key has the same secret and a different name. */
static void
test_other_key_is_rejected(void **state)
{
	struct xfr_in *x = start_transfer();
	uint8_t wire[1024];
	size_t len;

	(void)state;
	server_key = "kez.example";
	len = write_response("2 " SOA SOA, wire);
	server_key = NULL;
	assert_false(xfr_in_handle_response(x, wire, len, NOW));
	assert_string_equal(x->error, "response is signed with the wrong key");
}

/* For a target without a key, the first response must echo the question. */
static void
test_unsigned_target_is_supported(void **state)
{
	static const struct conf_tsig none = {.is_unsigned = true};
	uint8_t wire[DNS_MSG_MAX];
	struct xfr_in *x = start_transfer();
	const struct name *zone = x->zone;
	char text[TEXT_MAX];
	struct sbuf out;
	struct msg m;
	size_t len;

	(void)state;
	sbuf_init(&out, text, sizeof(text));
	len = xfr_in_start(x, zone, &none, NULL, 0xabcd, NOW, wire);
	assert_int_equal(msg_parse(wire, len, &m), MSG_OK);
	assert_int_equal(m.tsig_start, 0);
	deliver(x, wire, write_response("-2 " SOA H1_A, wire), &out);
	assert_true(x->is_authenticated);
	deliver(x, wire, write_response("-1 " SOA, wire), &out);
	assert_int_equal(x->state, XFR_ENDED);
	assert_string_equal(text, H1_TEXT);

	(void)xfr_in_start(x, zone, &none, NULL, 0xabcd, NOW, wire);
	len = hex_octets("abcd 8400 0000 0000 0000 0000", wire, 1024);
	assert_false(xfr_in_handle_response(x, wire, len, NOW));
	assert_string_equal(x->error, "response does not match the query");
}

/* A bit flip either fails the transfer or leaves its records unchanged. */
static void
test_bit_flips_cannot_alter_zone(void **state)
{
	static const char *const responses[] = {
	    "2 " SOA H1_A, "-1 " H2_TXT, "1 " SOA};
	static uint8_t wire[3][1024];
	char text[TEXT_MAX];
	size_t len[3], i, at, j;
	struct sbuf out;
	struct xfr_in *x = start_transfer(), initial = *x;

	(void)state;
	for (i = 0; i < 3; i++)
		len[i] = write_response(responses[i], wire[i]);
	for (i = 0; i < 3; i++) {
		for (at = 0; at < 8 * len[i]; at++) {
			*x = initial;
			wire[i][at / 8] ^= (uint8_t)(1 << at % 8);
			sbuf_init(&out, text, sizeof(text));
			for (j = 0; j < 3 && x->state != XFR_FAILED; j++)
				deliver(x, wire[j], len[j], &out);
			wire[i][at / 8] ^= (uint8_t)(1 << at % 8);
			if (x->state == XFR_ENDED)
				assert_string_equal(text, H1_TEXT H2_TEXT);
			else
				assert_int_equal(x->state, XFR_FAILED);
		}
	}
	*x = initial;
	sbuf_init(&out, text, sizeof(text));
	for (j = 0; j < 3; j++)
		deliver(x, wire[j], len[j], &out);
	assert_int_equal(x->state, XFR_ENDED);
}

static void
test_endless_transfer_is_aborted(void **state)
{
	struct xfr_in *x = start_transfer();
	uint8_t wire[1024];
	char text[TEXT_MAX];
	struct sbuf out;
	unsigned n = 0;

	(void)state;
	sbuf_init(&out, text, sizeof(text));
	x->bytes_left = 10000;
	deliver(x, wire, write_response("2 " SOA H1_A, wire), &out);
	for (; x->state == XFR_STARTED; n++)
		deliver(x, wire, write_response("1 " H2_TXT, wire), &out);
	assert_string_equal(x->error,
	    "transfer exceeds the size limit of 8 GB");
	assert_true(n >= 50 && n <= 120);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_transfers_are_validated),
	    cmocka_unit_test(test_first_response_must_match_query),
	    cmocka_unit_test(test_clock_skew_is_rejected),
	    cmocka_unit_test(test_other_key_is_rejected),
	    cmocka_unit_test(test_unsigned_target_is_supported),
	    cmocka_unit_test(test_bit_flips_cannot_alter_zone),
	    cmocka_unit_test(test_endless_transfer_is_aborted),
	};

	return cmocka_run_group_tests_name("xfr_in", tests, set_up, tear_down);
}
