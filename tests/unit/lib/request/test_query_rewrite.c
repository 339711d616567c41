/* SPDX-License-Identifier: ISC */
/* Tests the rewriting of proxied queries and their responses. */
#include "lib/request/query_rewrite.h"

#include "lib/forward/forward.h"
#include "mux_build.h"

#define ID "1234"
#define NAME "0568656c6c6f 076578616d706c65047465737400"
#define QUESTION NAME "00010001"
#define ANSWER "c00c 00010001 0000003c" A_RDATA
#define OPT(size, ttl) "000029" size ttl "0000"

static struct conf_client client;
static struct hmac *hmac;

static int
set_up(void **state)
{
	(void)state;
	build_tsig(&client.tsig, "key.example", "hmac-sha256", 0);
	hmac = build_hmac(&client.tsig, false);
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	hmac_free(hmac);
	return 0;
}

static const struct {
	const char *name;
	const char *query;
	const char *target; /* the target's response, without TSIG */
	const char *client; /* the rewritten response, without TSIG */
	size_t limit;
} responses[] = {
    {"AA and NXDOMAIN are the target's, RD and CD the client's",
	"beef0110 0001000000000000" QUESTION,
	ID "84a3 0001000000010000" QUESTION ANSWER,
	"beef8533 0001000000010000" QUESTION ANSWER, 512},
    {"OPT of the target",
	"beef0000 0001000000000001" QUESTION OPT("1000", "00008000"),
	ID "8400 0001000100000001" QUESTION ANSWER OPT("0200", "00008000"),
	"beef8400 0001000100000001" QUESTION ANSWER OPT("0200", "00008000"),
	512},
    {"without additional records",
	"beef0000 0001000000000001" QUESTION OPT("1000", "00008000"),
	ID
	"8400 0001000100000002" QUESTION ANSWER ANSWER OPT("0200", "00008000"),
	"beef8400 0001000100000001" QUESTION ANSWER OPT("04d0", "00008000"),
	150},
    {"referral needs its glue", "beef0000 0001000000000000" QUESTION,
	ID "8000 0001000000010001" QUESTION ANSWER ANSWER,
	"beef8200 0001000000000000" QUESTION, 140},
    {"too long", "beef0000 0001000000000000" QUESTION,
	ID "8400 0001000100000000" QUESTION ANSWER,
	"beef8600 0001000000000000" QUESTION, 135},
    {"too long, with EDNS",
	"beef0000 0001000000000001" QUESTION OPT("1000", "00008000"),
	ID "8400 0001000100000000" QUESTION ANSWER,
	"beef8600 0001000000000001" QUESTION OPT("04d0", "00008000"), 0},
};

static void
test_responses_are_rewritten(void **state)
{
	const struct tsig_spec none = BUILD_NO_TSIG, golden = {0};
	const struct tsig_spec target = {.key = "target.example"};
	static uint8_t wire[DNS_MSG_MAX];
	uint8_t query_wire[1024], want[1024];
	struct mac request, mac;
	size_t i, len;

	(void)state;
	for (i = 0; i < 4 * NELEM(responses); i++) {
		const struct tsig_spec *spec = i % 2 == 0 ? &golden : &none;
		const struct tsig_spec *target_spec =
		    i / 2 % 2 == 0 ? &target : &none;
		const char *name = responses[i / 4].name;
		struct build_out q = {query_wire, 0}, a = {wire, 0},
				 w = {want, 0};
		struct request req;

		build_hex(&q, responses[i / 4].query);
		build_sign(&q, spec, NULL, &request);
		build_request(&req, query_wire, q.len);
		req.client = req.has_tsig ? &client : NULL;
		build_hex(&a, responses[i / 4].target);
		build_sign(&a, target_spec, &request, &mac);
		build_hex(&w, responses[i / 4].client);
		build_sign(&w, spec, &request, &mac);
		/* These limits assume a signed response. */
		if (responses[i / 4].limit % 512 != 0 && !req.has_tsig)
			continue;
		len = query_rewrite_response(&req, req.has_tsig ? hmac : NULL,
		    BUILD_NOW, responses[i / 4].limit, wire, a.len);
		check_row_octets(name, wire, len, want, w.len);
	}
}

static void
test_response_size_is_limited(void **state)
{
	static const struct {
		const char *name;
		const char *query;
		bool is_signed;
		size_t limit;
	} rows[] = {
	    {"plain", "beef0000 0001000000000000" QUESTION, false, 512},
	    {"small",
		"beef0000 0001000000000001" QUESTION OPT("0010", "00000000"),
		false, 512},
	    {"768",
		"beef0000 0001000000000001" QUESTION OPT("0300", "00000000"),
		false, 768},
	    {"4096",
		"beef0000 0001000000000001" QUESTION OPT("1000", "00000000"),
		true, 1232},
	    {"ANY", "beef0000 0001000000000000" NAME "00ff0001", false, 0},
	    {"ANY, signed", "beef0000 0001000000000000" NAME "00ff0001", true,
		512},
	};
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		const struct tsig_spec none = BUILD_NO_TSIG, golden = {0};
		uint8_t wire[1024];
		struct build_out o = {wire, 0};
		struct request req;
		struct mac mac;

		build_hex(&o, rows[i].query);
		build_sign(&o, rows[i].is_signed ? &golden : &none, NULL, &mac);
		build_request(&req, wire, o.len);
		check_row_int(rows[i].name, query_rewrite_response_limit(&req),
		    rows[i].limit);
	}
}

/*
 * The forwarded query does not depend on the request buffer, which a response
 * may have overwritten. It keeps the client's DO bit and clears RD.
 */
static void
test_forwarded_query_is_rebuilt(void **state)
{
	uint8_t wire[1024], want[1024], got[DNS_MSG_MAX];
	struct build_out o = {wire, 0}, w = {want, 0};
	struct forward_state forward = {.id = 0x1234, .time_signed = BUILD_NOW};
	struct request req;
	struct tsig_spec spec = {0};
	struct mac mac;
	size_t len;

	(void)state;
	build_hex(&o,
	    "beef0100 0001000000000001" QUESTION OPT("1000", "00008000"));
	build_request(&req, wire, o.len);
	memset(wire, 0xff, sizeof(wire));
	build_hex(&w,
	    ID "0000 0001000000000001" QUESTION OPT("04d0", "00008000"));
	build_sign(&w, &spec, NULL, &mac);
	len = forward_write(&req, &client.tsig, hmac, &forward, got);
	check_row_octets("forwarded query", got, len, want, w.len);
	check_row_int("length", forward_len(&req, &client.tsig), len);
}

/* Each owner is the queried name or its zone, which other clients may read. */
#define SOA_QUESTION NAME "00060001"
#define SOA_RR \
	"c012 00060001 0000003c 0016 00 00" \
	"00000001 00000002 00000003 00000004 00000005"
#define NS_RR "c012 00020001 0000003c 0002 c00c"
#define CNAME_RR "c00c 00050001 0000003c 0004 0161c012"

static void
test_stranger_gets_only_soa_records(void **state)
{
	static const struct {
		const char *name, *target, *stranger;
	} rows[] = {
	    {"no such name", ID "8403 0001000000010000" SOA_QUESTION SOA_RR,
		ID "8403 0001000000010000" SOA_QUESTION SOA_RR},
	    {"name server and address",
		ID "8400 0001000100010001" SOA_QUESTION SOA_RR NS_RR ANSWER,
		ID "8400 0001000100000000" SOA_QUESTION SOA_RR},
	    {"dangling alias",
		ID "8403 0001000100010000" SOA_QUESTION CNAME_RR SOA_RR,
		ID "8400 0001000000000000" SOA_QUESTION},
	    {"referral", ID "8000 0001000000010001" SOA_QUESTION NS_RR ANSWER,
		ID "8000 0001000000000000" SOA_QUESTION},
	};
	static uint8_t wire[DNS_MSG_MAX];
	uint8_t query_wire[512];
	struct build_out query = {query_wire, 0};
	struct request req;
	size_t i, len;

	(void)state;
	build_hex(&query, "beef0000 0001000000000000" SOA_QUESTION);
	build_request(&req, query_wire, query.len);
	for (i = 0; i < 4 * NELEM(rows); i++) {
		req.is_from_stranger = i % 2 == 0;
		req.is_anonymous = i / 2 % 2 == 0;
		len = hex_octets(rows[i / 4].target, wire, sizeof(wire));
		len = query_rewrite_remove_foreign(&req, wire, len);
		check_row_hex(rows[i / 4].name, wire, len,
		    req.is_from_stranger ? rows[i / 4].stranger
					 : rows[i / 4].target);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_responses_are_rewritten),
	    cmocka_unit_test(test_response_size_is_limited),
	    cmocka_unit_test(test_forwarded_query_is_rebuilt),
	    cmocka_unit_test(test_stranger_gets_only_soa_records),
	};

	return cmocka_run_group_tests_name("query", tests, set_up, tear_down);
}
