/* SPDX-License-Identifier: ISC */
/* Tests worker/proxy/xfr_out by reading its messages with xfr_in. */
#include "worker/proxy/xfr_out.h"

#include "lib/forward/xfr_in.h"
#include "mux_build.h"

#define APEX "076578616d706c65047465737400"
#define SOA "00 00 00000007 00000000 00000000 00000000 00000000"
#define TEXT_LEN 250

static struct conf_client client;
static struct hmac *server_hmac, *client_hmac;
static struct xfr_out out;
static struct xfr_in xfr;

static int
set_up(void **state)
{
	(void)state;
	build_tsig(&client.tsig, "key.example", "hmac-sha256", 0);
	server_hmac = build_hmac(&client.tsig, false);
	client_hmac = build_hmac(&client.tsig, false);
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	hmac_free(server_hmac);
	hmac_free(client_hmac);
	return 0;
}

/* Returns a record whose RDATA is hex followed by len filler octets. */
static struct rr
make_rr(const char *owner, uint16_t type, const char *hex, size_t len)
{
	static uint8_t rdata[DNS_MSG_MAX];
	struct rr rr = {.type = type, .class = CLASS_IN, .ttl = 60};

	memset(rdata, 'x', sizeof(rdata));
	len += hex_octets(hex, rdata, sizeof(rdata));
	build_name(owner, &rr.owner);
	rd_init(&rr.rdata, rdata, len);
	return rr;
}

/*
 * Finishes the current message, passes it to x, and returns its record count.
 */
static unsigned
deliver(struct xfr_in *x, bool is_first)
{
	size_t len = xfr_out_end(&out, BUILD_NOW);
	unsigned n = 0;
	struct msg m;
	struct rr rr;

	assert_int_not_equal(len, 0);
	assert_int_equal(msg_parse(out.data, len, &m), MSG_OK);
	assert_int_equal(m.opt.is_present, is_first);
	assert_int_equal(m.flags, 0x8400);
	if (!xfr_in_handle_response(x, out.data, len, BUILD_NOW))
		fail_msg("rejected: %s", x->error);
	assert_true(x->is_authenticated);
	while (xfr_in_next_rr(x, &rr))
		n++;
	return n;
}

static void
test_zone_round_trips(void **state)
{
	const struct rr text =
	    make_rr("a.b.example.test", 0xff00, "", TEXT_LEN);
	const unsigned want = 1000;
	uint8_t query_wire[DNS_MSG_MAX];
	struct request query;
	unsigned i, n = 0, messages = 0;
	struct rr soa;
	struct name zone;
	size_t len;

	(void)state;
	build_name("example.test", &zone);
	len = xfr_in_start(&xfr, &zone, &client.tsig, client_hmac, 0xbeef,
	    BUILD_NOW, query_wire);
	build_request(&query, query_wire, len);
	query.client = &client;
	query.msg.opt.is_present = true;
	xfr_out_init(&out, &query, server_hmac);
	soa = make_rr("example.test", TYPE_SOA, SOA, 0);
	assert_true(xfr_out_add(&out, &soa));
	for (i = 0; i < want; i++) {
		if (xfr_out_add(&out, &text))
			continue;
		n += deliver(&xfr, messages++ == 0);
		assert_true(xfr_out_add(&out, &text));
	}
	soa = make_rr("example.test", TYPE_SOA, SOA, 0);
	assert_true(xfr_out_add(&out, &soa));
	n += deliver(&xfr, false);
	assert_int_equal(xfr.state, XFR_ENDED);
	assert_int_equal(n, want + 2);
	assert_int_equal(messages, want * (TEXT_LEN + 16) / 65000);
}

static void
test_largest_record_fits_exactly(void **state)
{
	const struct tsig_spec spec = {0};
	uint8_t query_wire[512];
	struct build_out o = {query_wire, 0};
	struct request query;
	struct mac mac;
	struct rr rr;
	size_t len = DNS_MSG_MAX - 250;

	(void)state;
	build_hex(&o, "beef0000 0001000000000000" APEX "00fc0001");
	build_sign(&o, &spec, NULL, &mac);
	build_request(&query, query_wire, o.len);
	query.client = &client;
	do {
		xfr_out_init(&out, &query, server_hmac);
		rr = make_rr("example.test", 0xff00, "", len++);
	} while (xfr_out_add(&out, &rr));
	/* Overhead: header, question, RR header, OPT and TSIG. */
	assert_int_equal(len - 2,
	    DNS_MSG_MAX - 12 - 18 - 12 - 11 - (13 + 10 + 13 + 16 + 32));
	xfr_out_init(&out, &query, server_hmac);
	rr = make_rr("example.test", 0xff00, "", len - 2);
	assert_true(xfr_out_add(&out, &rr));
	assert_int_equal(xfr_out_end(&out, BUILD_NOW), DNS_MSG_MAX - 11);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_zone_round_trips),
	    cmocka_unit_test(test_largest_record_fits_exactly),
	};

	return cmocka_run_group_tests_name("xfr_out", tests, set_up, tear_down);
}
