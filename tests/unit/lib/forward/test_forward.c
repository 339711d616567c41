/* SPDX-License-Identifier: ISC */
/*
 * Tests how updates are forwarded to a target and its responses are verified.
 */
#include "lib/forward/forward.h"

#include "mux_build.h"

#define ID 0x1234
#define TARGET_KEY "target.example"
#define OPT "000029 04d0 00000000 0004000a0000"

static struct conf_tsig tsig;
static struct hmac *hmac;

static int
set_up(void **state)
{
	(void)state;
	build_tsig(&tsig, TARGET_KEY, "hmac-sha256", 0);
	hmac = build_hmac(&tsig, false);
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	hmac_free(hmac);
	return 0;
}

/* Client updates: msg is everything before the additional section. */
static const struct {
	const char *name;
	const char *msg;
	const char *additional;
	const char *header; /* as forwarded, without ARCOUNT */
} updates[] = {
    {"golden", GOLDEN, "", "12342800 000100000001"},
    {"all flags", "beef2ff0 0001000000010000" ZONE ADD_A, "",
	"12342800 000100000001"},
    {"RCODE 5", "beef2805 0001000000010000" ZONE ADD_A, "",
	"12342800 000100000001"},
    {"OPT", "beef2800 0001000000010001" ZONE ADD_A, OPT,
	"12342800 000100000001"},
    {"glue", "beef2800 0001000000010002" ZONE ADD_A,
	"0161c00c 00010001 0000003c" A_RDATA OPT, "12342800 000100000001"},
    {"SIG", "beef2800 0001000000010001" ZONE ADD_A,
	"000018 00ff 00000000 0004 00000000", "12342800 000100000001"},
    {"case and 8 bits",
	"beef2800 0001000000010000 074558616d706c65047445737400 00060001"
	"06002eff41617ac00c 00010001 0000003c" A_RDATA,
	"", "12342800 000100000001"},
    {"unknown type ending like a pointer",
	"beef2800 0001000000010000" ZONE
	"0161c00c ff000001 0000003c 00040001c00c",
	"", "12342800 000100000001"},
    {"empty", "beef2800 0001000000000000" ZONE, "", "12342800 000100000000"},
    {"prerequisites",
	"beef2800 0001000200010000" ZONE "0161c00c 00ff00ff 00000000 0000"
	"0161c00c 003100fe 00000000 0000 0161c00c 000100ff 00000000 0000",
	"", "12342800 000100020001"},
};

static void
test_update_is_stripped_and_signed(void **state)
{
	static uint8_t got[DNS_MSG_MAX];
	uint8_t wire[1024], expected[1024];
	size_t i, len;

	(void)state;
	for (i = 0; i < NELEM(updates); i++) {
		struct build_out o = {wire, 0}, want = {expected, 0};
		struct forward_state forward = {
		    .id = ID, .time_signed = BUILD_NOW + 7};
		struct tsig_spec s = {.key = TARGET_KEY, .time_off = 7};
		struct tsig_spec plain = {.other = "010203"};
		struct request req;
		struct mac mac;

		build_hex(&o, updates[i].msg);
		build_put(&want, wire, o.len);
		want.len = 0;
		build_hex(&want, updates[i].header);
		build_uint(&want, 0, 2);
		want.len = o.len;
		build_hex(&o, updates[i].additional);
		build_sign(&o, &plain, NULL, &mac);
		build_request(&req, wire, o.len);
		len = forward_write(&req, &tsig, hmac, &forward, got);
		build_sign(&want, &s, NULL, &mac);
		check_row_octets(updates[i].name, got, len, want.data,
		    want.len);
		check_row_octets(updates[i].name, forward.mac.data,
		    forward.mac.len, mac.data, mac.len);
		check_row_int(updates[i].name, forward_len(&req, &tsig), len);
	}
}

static void
golden(struct request *req, uint8_t wire[1024])
{
	static const struct tsig_spec plain = {.is_missing = false};
	struct build_out o = {wire, 0};
	struct mac mac;

	build_hex(&o, GOLDEN);
	build_sign(&o, &plain, NULL, &mac);
	build_request(req, o.data, o.len);
}

/* Builds a key name of len octets. Returns false for unsupported lengths. */
static bool
key_of_len(struct name *n, size_t len)
{
	if (len < 8 && len != 1)
		return false;
	if (len == 1)
		build_name(".", n);
	else
		build_long_name(len, n);
	return true;
}

static void
test_forward_len_matches_output(void **state)
{
	static uint8_t got[DNS_MSG_MAX];
	const struct hmac_alg *alg = NULL;
	struct conf_tsig key;
	uint8_t wire[1024];
	struct request req;
	char row[60];
	size_t len;

	(void)state;
	golden(&req, wire);
	while ((alg = hmac_alg_next(alg)) != NULL) {
		struct hmac *h;

		build_tsig(&key, "a", alg->text, 0);
		h = build_hmac(&key, false);
		for (len = 1; len <= NAME_LEN_MAX; len++) {
			struct forward_state forward = {
			    .id = ID, .time_signed = 1};

			if (!key_of_len(&key.name, len))
				continue;
			snprintf(row, sizeof(row), "%s, name of %zu", alg->text,
			    len);
			check_row_int(row, key.name.len, len);
			check_row_int(row,
			    forward_write(&req, &key, h, &forward, got),
			    forward_len(&req, &key));
			check_row_int(row, forward.mac.len, alg->mac_len);
		}
		hmac_free(h);
	}
}

static void
test_retransmission_is_identical(void **state)
{
	static uint8_t one[DNS_MSG_MAX], two[DNS_MSG_MAX];
	struct forward_state forward = {.id = ID, .time_signed = BUILD_NOW},
			     retry;
	uint8_t wire[1024];
	struct request req;
	size_t len;

	(void)state;
	golden(&req, wire);
	len = forward_write(&req, &tsig, hmac, &forward, one);
	retry = forward;
	check_row_octets("retransmission", two,
	    forward_write(&req, &tsig, hmac, &retry, two), one, len);
	check_row_octets("retransmitted MAC", retry.mac.data, retry.mac.len,
	    forward.mac.data, forward.mac.len);
}

/* An update is not forwarded if signing would make it exceed 65535 octets. */
static void
test_oversized_update_is_not_forwarded(void **state)
{
	static uint8_t wire[DNS_MSG_MAX];
	static uint8_t got[DNS_MSG_MAX], expected[BUILD_LEN_MAX];
	size_t len, record_len = 16 + 13 + 26 + 32;
	struct tsig_spec s = {.key = TARGET_KEY};
	struct request req;
	struct mac mac;
	char row[40];

	(void)state;
	for (len = 65535 - record_len - 3; len <= 65535; len++) {
		struct build_out o = {wire, 0}, want = {expected, 0};
		struct forward_state forward = {
		    .id = ID, .time_signed = BUILD_NOW};
		size_t got_len;

		build_large(&o, len);
		build_request(&req, o.data, o.len);
		snprintf(row, sizeof(row), "%zu octets", len);
		check_row_int(row, forward_len(&req, &tsig), len + record_len);
		got_len = forward_write(&req, &tsig, hmac, &forward, got);
		if (len + record_len > 65535) {
			check_row_int(row, got_len, 0);
			continue;
		}
		build_large(&want, len);
		build_patch(expected, 0, ID);
		build_sign(&want, &s, NULL, &mac);
		check_row_octets(row, got, got_len, want.data, want.len);
	}
}

enum request_mac { RIGHT_MAC, OTHER_MAC, NO_MAC };

struct row {
	const char *name;
	const char *msg; /* hex, without its TSIG record */
	enum forward_status kind;
	enum target_counter cause;
	struct tsig_spec tsig; /* the key defaults to TARGET_KEY */
	enum request_mac request;
	uint8_t mac_min;
	size_t cut;
	unsigned more; /* added to ARCOUNT for .after */
	const char *after;
	bool is_authenticated;
	unsigned rcode;
	long long target_off; /* clock skew, if not time_off */
};

#define HEAD(flags) "1234" flags "0001000000000000"
#define RESPONSE(flags) HEAD(flags) ZONE
#define UNSIGNED .tsig = BUILD_NO_TSIG
#define ROW(n, m, k, c, ...) \
	{ \
		.name = n, .msg = m, .kind = FORWARD_##k, .cause = c, \
		__VA_ARGS__ \
	}
#define VALID(n, m, ...) \
	ROW(n, m, VALID, TSTAT_NO_CAUSE, .is_authenticated = true, __VA_ARGS__)
#define IGN(n, m, c, ...) ROW(n, m, IGNORED, TSTAT_##c, __VA_ARGS__)
/* A response with a valid MAC that is ignored for its TSIG Error field. */
#define BAD_ERROR(n, m, ...) \
	ROW(n, m, IGNORED, TSTAT_INVALID_TSIG_ERROR, .is_authenticated = true, \
	    __VA_ARGS__)
#define FAIL(n, m, c, ...) \
	ROW(n, m, FAILED, TSTAT_##c, .is_authenticated = true, __VA_ARGS__)

static const struct row responses[] = {
    VALID("NOERROR", RESPONSE("a800")),
    VALID("other flags", RESPONSE("adb0")),
    VALID("zone section: without a zone", "1234a800 0000000000000000"),
    VALID("zone section: other case",
	HEAD("a800") "074558414d504c45045465737400 00060001"),
    VALID("with OPT", "1234a800 0001000000000001" ZONE OPT),
    VALID("Original ID differs", RESPONSE("a800"), .tsig = {.id_off = 1}),
    VALID("Other Data", RESPONSE("a800"), .tsig = {.other = "010203"}),
    VALID("time: within its fudge", RESPONSE("a800"),
	.tsig = {.time_off = -300}),
    VALID("time: fudge 65535", RESPONSE("a800"),
	.tsig = {.time_off = 60000, .fudge_off = 65235}),
    VALID("MAC size: policy 16", RESPONSE("a800"), .tsig = {.mac_len = 16},
	.mac_min = 16),

    IGN("short", "1234a8000000000000000000", SHORT_RESPONSE, UNSIGNED,
	.cut = 1),
    IGN("empty", "", SHORT_RESPONSE, UNSIGNED),
    IGN("QR=0", RESPONSE("2800"), NOT_RESPONSE),
    IGN("opcode 0", RESPONSE("8000"), WRONG_OPCODE),
    IGN("opcode 4", RESPONSE("a000"), WRONG_OPCODE, UNSIGNED),
    IGN("zone section: other zone",
	HEAD("a800") "056f7468657204746573740000060001", WRONG_ZONE),
    IGN("zone section: parent zone", HEAD("a800") "04746573740000060001",
	WRONG_ZONE),
    IGN("zone section: other type",
	HEAD("a800") "076578616d706c65047465737400 00010001", WRONG_ZONE),
    IGN("zone section: other class",
	HEAD("a800") "076578616d706c65047465737400 00060003", WRONG_ZONE),
    IGN("zone section: two", "1234a800 0002000000000000" ZONE ZONE, WRONG_ZONE),

    IGN("unsigned NOERROR", RESPONSE("a800"), UNSIGNED, UNSIGNED),
    IGN("unsigned: REFUSED", RESPONSE("a805"), UNSIGNED, UNSIGNED, .rcode = 5),
    IGN("unsigned: header only", "1234a805 0000000000000000", UNSIGNED,
	UNSIGNED, .rcode = 5),
    IGN("unsigned: BADKEY", RESPONSE("a809"), UNSIGNED, .rcode = 9,
	.tsig = {.mac_len = -1, .error = 17}),
    IGN("unsigned: BADSIG", RESPONSE("a809"), UNSIGNED, .rcode = 9,
	.tsig = {.mac_len = -1, .error = 16}),
    IGN("unsigned: NOERROR, empty MAC", RESPONSE("a800"), UNSIGNED,
	.tsig = {.mac_len = -1}),
    IGN("bad MAC: flipped", RESPONSE("a800"), WRONG_MAC,
	.tsig = {.is_mac_flipped = true}),
    IGN("bad MAC: other request's MAC", RESPONSE("a800"), WRONG_MAC,
	.request = OTHER_MAC),
    IGN("bad MAC: no request MAC", RESPONSE("a800"), WRONG_MAC,
	.request = NO_MAC),
    IGN("bad MAC: other secret", RESPONSE("a800"), WRONG_MAC,
	.tsig = {.other_secret = true}),
    IGN("other key", RESPONSE("a800"), WRONG_KEY,
	.tsig = {.key = "key.example"}),
    IGN("other algorithm", RESPONSE("a800"), WRONG_KEY,
	.tsig = {.alg = "hmac-sha512"}),
    IGN("MAC size: 16", RESPONSE("a800"), WRONG_MAC, .tsig = {.mac_len = 16}),
    IGN("MAC size: 9", RESPONSE("a800"), WRONG_MAC, .tsig = {.mac_len = 9},
	.mac_min = 16),
    IGN("MAC size: 15, policy 16", RESPONSE("a800"), WRONG_MAC,
	.tsig = {.mac_len = 15}, .mac_min = 16),
    IGN("MAC size: 33", RESPONSE("a800"), WRONG_MAC, .tsig = {.mac_len = 33}),
    FAIL("time: late", RESPONSE("a800"), CLOCK_SKEW,
	.tsig = {.time_off = -1000}),
    FAIL("time: early", RESPONSE("a800"), CLOCK_SKEW,
	.tsig = {.time_off = 301}),
    FAIL("BADTIME", RESPONSE("a809"), BADTIME, .rcode = 9, .target_off = 4096,
	.tsig = {.error = 18, .other = "000065540100"}),
    BAD_ERROR("invalid BADTIME: other of 3", RESPONSE("a809"), .rcode = 9,
	.tsig = {.error = 18, .other = "655401"}),
    BAD_ERROR("invalid BADTIME: other of 0", RESPONSE("a809"), .rcode = 9,
	.tsig = {.error = 18}),
    BAD_ERROR("invalid BADTIME: other of 7", RESPONSE("a809"), .rcode = 9,
	.tsig = {.error = 18, .other = "00006554010000"}),
    BAD_ERROR("invalid BADTIME: NOERROR", RESPONSE("a800"),
	.tsig = {.error = 18, .other = "000065540100"}),
    IGN("invalid BADTIME: unsigned", RESPONSE("a809"), UNSIGNED, .rcode = 9,
	.tsig = {.error = 18, .other = "000065540100", .mac_len = -1}),
    FAIL("BADTRUNC", RESPONSE("a809"), BADTRUNC, .rcode = 9,
	.tsig = {.error = 22}),
    BAD_ERROR("BADKEY, signed", RESPONSE("a809"), .rcode = 9,
	.tsig = {.error = 17}),
    BAD_ERROR("error 1, signed", RESPONSE("a800"), .tsig = {.error = 1}),

    ROW("signed TC", RESPONSE("aa00"), TRUNCATED, TSTAT_NO_CAUSE,
	.is_authenticated = true),
    ROW("signed TC: RCODE", RESPONSE("aa06"), TRUNCATED, TSTAT_NO_CAUSE,
	.is_authenticated = true, .rcode = 6),
    ROW("TC: unsigned", RESPONSE("aa00"), TRUNCATED, TSTAT_UNSIGNED, UNSIGNED),
    ROW("TC: truncated in the TSIG", RESPONSE("aa00"), TRUNCATED,
	TSTAT_MALFORMED, .cut = 10),
    IGN("TC: flipped", RESPONSE("aa00"), WRONG_MAC,
	.tsig = {.is_mac_flipped = true}),

    IGN("truncated", RESPONSE("a800"), MALFORMED, .cut = 1),
    IGN("trailing octet", RESPONSE("a800"), MALFORMED, .after = "00"),
    IGN("OPT after the TSIG", RESPONSE("a800"), MALFORMED, .after = OPT,
	.more = 1),
    IGN("TSIG class IN", RESPONSE("a800"), MALFORMED,
	.tsig = {.is_class_in = true}),
    IGN("TSIG TTL 5", RESPONSE("a800"), MALFORMED,
	.tsig = {.ttl = 5, .ttl_hashed = 5}),
    IGN("TSIG RDLENGTH", RESPONSE("a800"), MALFORMED,
	.tsig = {.rdlen_off = -1}),
    IGN("TSIG MAC Size", RESPONSE("a800"), MALFORMED,
	.tsig = {.mac_len_off = 300}),
};

/* The forwarded golden update, and the context for verifying its response. */
struct sent {
	uint8_t data[1024];
	struct request req;
	struct forward_state forward;
	struct conf_tsig key;
	struct forward_context e;
};

static void
send_golden(struct sent *s)
{
	static uint8_t scratch[DNS_MSG_MAX];

	golden(&s->req, s->data);
	s->forward = (struct forward_state){.id = ID, .time_signed = BUILD_NOW};
	s->key = tsig;
	assert_int_not_equal(forward_write(&s->req, &s->key, hmac, &s->forward,
				 scratch),
	    0);
	s->e = (struct forward_context){.req = &s->req,
	    .tsig = &s->key,
	    .hmac = hmac,
	    .forward = &s->forward,
	    .now_s = BUILD_NOW};
}

static void
build_response(const struct row *row, const struct sent *sent,
    struct build_out *o)
{
	struct mac request = sent->forward.mac, mac;
	struct tsig_spec s = row->tsig;

	if (row->request == OTHER_MAC)
		request.data[0] ^= 1;
	if (s.key == NULL)
		s.key = TARGET_KEY;
	o->len = 0;
	build_hex(o, row->msg);
	build_sign(o, &s, row->request == NO_MAC ? NULL : &request, &mac);
	build_hex(o, row->after != NULL ? row->after : "");
	if (row->more > 0)
		build_patch(o->data, 10, build_u16_at(o->data, 10) + row->more);
	o->len -= row->cut;
}

/* Checks an exact-size heap copy, so that ASan detects overreads. */
static void
check_exact(const struct forward_context *e, const uint8_t *wire, size_t len,
    struct forward_response *a)
{
	uint8_t *exact = octets_dup(wire, len);

	memset(a, 0xff, sizeof(*a));
	forward_check_response(e, exact, len, a);
	free(exact);
}

static void
test_responses_are_verified(void **state)
{
	uint8_t wire[1024];
	struct sent sent;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(responses); i++) {
		const struct row *row = &responses[i];
		struct build_out o = {wire, 0};
		struct forward_response a;

		send_golden(&sent);
		if (row->mac_min != 0)
			sent.key.mac_min = row->mac_min;
		build_response(row, &sent, &o);
		check_exact(&sent.e, o.data, o.len, &a);
		check_row_int(row->name, a.kind, row->kind);
		check_row_int(row->name, a.cause, row->cause);
		check_row_int(row->name, a.rcode, row->rcode);
		check_row_int(row->name, a.is_authenticated,
		    row->is_authenticated);
		if (row->is_authenticated && row->kind != FORWARD_IGNORED)
			check_row_int(row->name, a.target_time,
			    BUILD_NOW + (row->target_off != 0
						? row->target_off
						: row->tsig.time_off));
	}
}

static void
test_every_rcode_is_accepted(void **state)
{
	struct row row = {.name = "RCODE"};
	uint8_t wire[1024];
	char text[120], name[20];
	struct sent sent;
	struct forward_response a;
	unsigned rcode;

	(void)state;
	send_golden(&sent);
	row.msg = text;
	for (rcode = 0; rcode < 16; rcode++) {
		struct build_out o = {wire, 0};

		snprintf(text, sizeof(text), "1234a80%x 0001000000000000 %s",
		    rcode, ZONE);
		snprintf(name, sizeof(name), "RCODE %u", rcode);
		build_response(&row, &sent, &o);
		check_exact(&sent.e, o.data, o.len, &a);
		check_row_int(name, a.kind, FORWARD_VALID);
		check_row_int(name, a.rcode, rcode);
	}
}

/*
 * For a target without a key, the update has no TSIG record, and a response is
 * valid only if it echoes the zone section.
 */
static void
test_unsigned_target_must_echo_zone(void **state)
{
	static const struct {
		const char *name;
		const char *msg;
		enum forward_status kind;
		enum target_counter cause;
		unsigned rcode;
	} rows[] = {
	    {"NOERROR", RESPONSE("a800"), FORWARD_VALID, TSTAT_NO_CAUSE, 0},
	    {"REFUSED", RESPONSE("a805"), FORWARD_VALID, TSTAT_NO_CAUSE, 5},
	    {"TC", RESPONSE("aa00"), FORWARD_TRUNCATED, TSTAT_NO_CAUSE, 0},
	    {"no zone section", "1234a800 0000000000000000", FORWARD_IGNORED,
		TSTAT_WRONG_ZONE, 0},
	    {"other zone", HEAD("a800") "056f7468657204746573740000060001",
		FORWARD_IGNORED, TSTAT_WRONG_ZONE, 0},
	    {"opcode QUERY", RESPONSE("8000"), FORWARD_IGNORED,
		TSTAT_WRONG_OPCODE, 0},
	    {"QR=0", RESPONSE("2800"), FORWARD_IGNORED, TSTAT_NOT_RESPONSE, 0},
	    {"trailing octet", RESPONSE("a800") "00", FORWARD_IGNORED,
		TSTAT_MALFORMED, 0},
	};
	static uint8_t got[DNS_MSG_MAX];
	uint8_t wire[1024];
	struct sent sent;
	struct forward_response a;
	size_t i, len;

	(void)state;
	send_golden(&sent);
	sent.key = (struct conf_tsig){.is_unsigned = true};
	sent.e.hmac = NULL;
	len = forward_write(&sent.req, &sent.key, NULL, &sent.forward, got);
	check_row_int("length", len, sent.req.msg.additional_start);
	check_row_int("length", forward_len(&sent.req, &sent.key), len);
	check_row_int("ARCOUNT", build_u16_at(got, 10), 0);
	check_row_octets("the rest", got + 12, len - 12, sent.data + 12,
	    len - 12);
	for (i = 0; i < NELEM(rows); i++) {
		struct build_out o = {wire, 0};

		build_hex(&o, rows[i].msg);
		check_exact(&sent.e, o.data, o.len, &a);
		check_row_int(rows[i].name, a.kind, rows[i].kind);
		check_row_int(rows[i].name, a.cause, rows[i].cause);
		check_row_int(rows[i].name, a.rcode, rows[i].rcode);
		check_row_int(rows[i].name, a.target_time, 0);
	}
}

static void
check_flips(const struct sent *sent, struct build_out *o)
{
	struct forward_response a;
	struct msg m;
	char row[60];
	size_t bit;

	assert_int_equal(msg_parse(o->data, o->len, &m), MSG_OK);
	for (bit = 0; bit < o->len * 8; bit++) {
		bool harmless = build_is_harmless(o->data, m.tsig_start, bit);

		o->data[bit / 8] ^= (uint8_t)(1u << bit % 8);
		check_exact(&sent->e, o->data, o->len, &a);
		o->data[bit / 8] ^= (uint8_t)(1u << bit % 8);
		snprintf(row, sizeof(row), "octet %zu bit %zu", bit / 8,
		    bit % 8);
		check_row_int(row, a.kind,
		    harmless ? FORWARD_VALID : FORWARD_IGNORED);
		check_row_int(row, a.is_authenticated, harmless);
	}
}

/* A response is ignored after a bit flip or truncation. */
static void
test_mutated_responses_are_ignored(void **state)
{
	static const struct row rows[] = {
	    VALID("plain", RESPONSE("a800")),
	    VALID("with OPT", "1234a806 0001000000000001" ZONE OPT),
	    VALID("without a zone", "1234a800 0000000000000000"),
	};
	uint8_t wire[1024];
	struct sent sent;
	struct forward_response a;
	size_t i, len;

	(void)state;
	send_golden(&sent);
	for (i = 0; i < NELEM(rows); i++) {
		struct build_out o = {wire, 0};

		build_response(&rows[i], &sent, &o);
		check_flips(&sent, &o);
		for (len = 0; len < o.len; len++) {
			check_exact(&sent.e, o.data, len, &a);
			check_row_int(rows[i].name, a.kind, FORWARD_IGNORED);
			check_row_int(rows[i].name, a.is_authenticated, false);
		}
	}
}

static void
test_longest_response_is_accepted(void **state)
{
	static uint8_t wire[BUILD_LEN_MAX];
	struct build_out o = {wire, 0};
	struct tsig_spec s = {.key = TARGET_KEY};
	size_t record_len = 16 + 13 + 26 + 32;
	struct sent sent;
	struct forward_response a;
	struct mac mac;

	(void)state;
	send_golden(&sent);
	build_large(&o, 65535 - record_len);
	build_patch(wire, 0, ID);
	build_patch(wire, 2, 0xa806);
	build_sign(&o, &s, &sent.forward.mac, &mac);
	check_row_int("longest response", o.len, 65535);
	check_exact(&sent.e, o.data, o.len, &a);
	check_row_int("longest response", a.kind, FORWARD_VALID);
	check_row_int("longest response", a.rcode, RCODE_YXDOMAIN);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_update_is_stripped_and_signed),
	    cmocka_unit_test(test_forward_len_matches_output),
	    cmocka_unit_test(test_retransmission_is_identical),
	    cmocka_unit_test(test_oversized_update_is_not_forwarded),
	    cmocka_unit_test(test_responses_are_verified),
	    cmocka_unit_test(test_every_rcode_is_accepted),
	    cmocka_unit_test(test_unsigned_target_must_echo_zone),
	    cmocka_unit_test(test_mutated_responses_are_ignored),
	    cmocka_unit_test(test_longest_response_is_accepted),
	};

	return cmocka_run_group_tests_name("forward", tests, set_up, tear_down);
}
