/* SPDX-License-Identifier: ISC */
/* Tests for the kinds of TSIG vulnerability found in other DNS software. */
#include "conf_build.h"
#include "verify_build.h"

struct decision {
	enum action action;
	struct response response;
	struct request req;
	uint8_t response_wire[RESPONSE_LEN_MAX];
	size_t len; /* of response_wire */
};

/* Verifies an exact-size heap copy of a request, and builds the response. */
static void
decide(const struct verifier *v, const uint8_t *wire, size_t len,
    struct decision *d)
{
	uint8_t *exact = octets_dup(wire, len);
	enum counter cause;
	struct addr from;

	parse_from(NULL, &from);
	memset(d, 0, sizeof(*d));
	d->req.data = exact;
	d->req.len = len;
	d->action = verify_message(v, &from, &d->req, &d->response, &cause);
	if (d->action == ACTION_UPDATE)
		d->response = (struct response){
		    .sign = RESPONSE_SIGNED, .has_zone = true};
	if (d->action != ACTION_DROP) {
		d->len = response_write(&d->req, &d->response,
		    d->response.sign == RESPONSE_SIGNED
			? verify_hmac(v, d->req.client)
			: NULL,
		    v->now_s, response_limit(&d->req, &d->response),
		    d->response_wire);
		assert_int_not_equal(d->len, 0);
	}
	free(exact);
	d->req.data = NULL;
}

/*
 * Sends an expired request with a MAC of n octets. To avoid a signing oracle,
 * the response must be signed only if the MAC is valid, and must not itself be
 * a valid request.
 */
static void
check_expired_request(const struct verifier *v, int n, bool is_valid)
{
	static uint8_t wire[BUILD_LEN_MAX];
	struct build_out o = {wire, 0};
	struct tsig_spec s = {.time_off = -100000,
	    .mac_len = n > 0 ? n : -1,
	    .other_secret = !is_valid};
	struct decision d;
	struct mac mac;
	char row[40];

	snprintf(row, sizeof(row), "MAC of %d", n);
	build_hex(&o, GOLDEN);
	build_sign(&o, &s, NULL, &mac);
	decide(v, wire, o.len, &d);
	check_row_int(row, d.action, ACTION_RESPOND);
	check_row_int(row, d.response.sign == RESPONSE_SIGNED, is_valid);
	check_row_int(row, d.response.error == TSIG_ERROR_BADTIME, is_valid);
	check_reflection(row, v, d.response_wire, d.len, -1);
}

static void
test_errors_are_not_a_signing_oracle(void **state)
{
	/* The room for a MAC after the golden update. */
	const int longest = DNS_MSG_MAX - 61 - 13 - 10 - 13 - 16;
	struct verifier v = verifier_of(*state, 0);
	int n;

	/* Both ends of the range, and each length that is 32 modulo 256. */
	for (n = 0; n <= longest; n++) {
		if (n < 1024 || n % 256 == 32 || n > longest - 64)
			check_expired_request(&v, n, false);
	}
	check_expired_request(&v, 32, true);
}

/* Values for randomised TSIG records, many of which are validly signed. */
static const char *const fuzzed_algs[] = {"hmac-sha256", "HMAC-SHA256",
    "hmac-sha1", "hmac-sha512", "hmac-md5.sig-alg.reg.int", "hmac-sha256-128",
    "hmac-sha384", "hmac-md5", "hmac-sha257", "hmac-sha2567", "hmac-sha25",
    "gss-tsig", "hmac-sha256.x", "x.hmac-sha256", "hmac-sha256\\000", ".",
    "\\255\\000\\192\\012", "%s%n"};
static const char *const fuzzed_keys[] = {"KEY.example", "key.example.x", "key",
    ".", "%n.example", "\\000key.example"};
static const char *const pairs[][2] = {{"key.example", "hmac-sha256"},
    {"trunc.example", "hmac-sha256"}, {"sha1.example", "HMAC-SHA1"},
    {"sha512.example", "hmac-sha512"},
    {"md5.example", "hmac-md5.sig-alg.reg.int"},
    {"n128.example", "hmac-sha256-128"}, {"second.Example", "hmac-sha256"}};

struct random_tsig {
	struct tsig_spec s;
	char alg[80];
	char other[41];
};

static void
random_names(struct random_tsig *r)
{
	const char *const *pair = pairs[random_below(NELEM(pairs))];
	const char *alg = pair[1];
	size_t i, n;

	r->s.key = pair[0];
	r->s.alg = r->alg;
	if (random_below(8) == 0)
		r->s.key = fuzzed_keys[random_below(NELEM(fuzzed_keys))];
	if (random_below(8) == 0)
		alg = fuzzed_algs[random_below(NELEM(fuzzed_algs))];
	snprintf(r->alg, sizeof(r->alg), "%s", alg);
	if (random_below(8) != 0)
		return;
	memset(r->alg, 0, sizeof(r->alg));
	for (i = 0, n = 1 + random_below(60); i < n; i++)
		r->alg[i] =
		    "abcdefghijklmnopqrstuvwxyz-0123456789H"[random_below(38)];
}

static void
random_tsig(struct random_tsig *r)
{
	size_t i, n;

	memset(r, 0, sizeof(*r));
	random_names(r);
	r->s.other_secret =
	    (strcmp(r->s.key, "second.Example") == 0) != (random_below(8) == 0);
	r->s.mac_len = random_below(2) == 0 ? 0 : (int)random_below(66) - 1;
	r->s.is_mac_flipped = r->s.mac_len >= 0 && random_below(4) == 0;
	r->s.time_off = (long long)random_below(700) - 350;
	if (random_below(4) == 0)
		r->s.time_off = (long long)random_below(1u << 31) *
				    (1 + (long long)random_below(1u << 16)) -
				BUILD_NOW;
	r->s.fudge_off = (random_below(2) == 0 ? (int)random_below(65536)
					       : (int)random_below(400)) -
			 300;
	r->s.error = random_below(2) == 0 ? 0 : random_below(65536);
	for (i = 0, n = 2 * random_below(21); i < n; i++)
		r->other[i] = "0123456789abcdef"[random_below(16)];
	r->s.other = r->other;
	r->s.id_off = (int)random_below(3);
}

static const struct hmac_alg *
alg_of_key(const struct fixture *f, const struct tsig_spec *s,
    const struct conf_client **client)
{
	struct name key, alg;
	size_t i;

	build_name(s->key, &key);
	build_name(s->alg, &alg);
	for (i = 0; i < f->conf.nclients; i++) {
		const struct conf_tsig *t = &f->clients[i].tsig;

		if (!name_eq(&t->name, &key))
			continue;
		*client = &f->clients[i];
		return name_eq(&t->alg->wire, &alg) ? t->alg : NULL;
	}
	return NULL;
}

/* Returns the expected result, with checks in the order of RFC 8945 5.2. */
static struct want
expect(const struct fixture *f, const struct tsig_spec *s,
    const struct mac *mac)
{
	static const struct want bad_key = UNSIGNED_ERROR(BAD_KEY, BADKEY);
	static const struct want bad_form =
	    PLAIN(MALFORMED, FORMERR, ECHO_ZONE);
	static const struct want bad_sig = UNSIGNED_ERROR(BAD_SIG, BADSIG);
	static const struct want bad_time = SIGNED_ERROR(BAD_TIME, BADTIME);
	static const struct want bad_trunc = SIGNED_ERROR(BAD_TRUNC, BADTRUNC);
	static const struct want good = ACCEPT;
	const struct conf_client *client = NULL;
	const struct hmac_alg *alg = alg_of_key(f, s, &client);
	long long fudge = 300 + s->fudge_off;

	if (alg == NULL)
		return bad_key;
	if (mac->len != 0 &&
	    (mac->len > alg->mac_len || mac->len < alg->mac_min))
		return bad_form;
	if (mac->len == 0 || s->is_mac_flipped ||
	    s->other_secret != has_other_secret(client))
		return bad_sig;
	fudge = fudge < TSIG_FUDGE_S ? fudge : TSIG_FUDGE_S;
	if (s->time_off < -fudge || s->time_off > fudge)
		return bad_time;
	return mac->len < client->tsig.mac_min ? bad_trunc : good;
}

static void
test_random_tsig_fields_match_model(void **state)
{
	struct fixture *f = *state;
	struct verifier v = verifier_of(f, 0);
	uint8_t wire[1024];
	unsigned i, seen[3] = {0};

	for (i = 0; i < 30000; i++) {
		struct build_out o = {wire, 0};
		struct random_tsig r;
		struct decision d;
		struct want want;
		struct mac mac;
		char row[200];

		random_tsig(&r);
		build_hex(&o, GOLDEN);
		build_sign(&o, &r.s, NULL, &mac);
		want = expect(f, &r.s, &mac);
		snprintf(row, sizeof(row), "%u: key %s alg %s MAC %u", i,
		    r.s.key, r.s.alg, mac.len);
		decide(&v, o.data, o.len, &d);
		check_row_int(row, d.action, want.action);
		check_row_int(row, d.response.sign, want.sign);
		check_row_int(row, d.response.error, want.error);
		check_row_int(row, d.response.rcode, want.rcode);
		seen[want.sign]++;
	}
	assert_true(seen[0] > 500 && seen[1] > 500 && seen[2] > 500);
}

/* Checks the time window, which must not wrap at the 48-bit boundaries. */
static void
check_time(struct fixture *f, uint64_t now, uint64_t then, unsigned fudge)
{
	struct verifier v = verifier_of(f, 0);
	struct tsig_spec s = {.time_off = (long long)then - BUILD_NOW,
	    .fudge_off = (int)fudge - 300};
	long long limit = fudge < TSIG_FUDGE_S ? fudge : TSIG_FUDGE_S;
	long long off = (long long)then - (long long)now;
	uint8_t wire[512];
	struct build_out o = {wire, 0};
	struct decision d;
	struct mac mac;
	char row[120];

	v.now_s = now;
	build_hex(&o, GOLDEN);
	build_sign(&o, &s, NULL, &mac);
	snprintf(row, sizeof(row), "%llu at %llu fudge %u",
	    (unsigned long long)then, (unsigned long long)now, fudge);
	decide(&v, o.data, o.len, &d);
	check_row_int(row, d.action == ACTION_UPDATE,
	    off >= -limit && off <= limit);
	check_row_int(row, d.response.sign, RESPONSE_SIGNED);
}

#define TIME_MAX 0xffffffffffffull

static void
test_time_check_does_not_wrap(void **state)
{
	static const uint64_t times[] = {0, 1, 299, 300, 301, 65535, 65536,
	    BUILD_NOW, 0xffffffff, 0x100000000, 0x100000001, TIME_MAX - 300,
	    TIME_MAX - 1, TIME_MAX};
	static const unsigned fudges[] = {0, 1, 300, 65535};
	size_t n, t, g, m;

	for (n = 0; n < NELEM(times); n++) {
		for (g = 0; g < NELEM(fudges); g++) {
			unsigned fudge = fudges[g];

			for (t = 0; t < NELEM(times); t++)
				check_time(*state, times[n], times[t], fudge);
			for (m = 0; m < 2; m++) {
				uint64_t at = fudge + m;

				if (times[n] >= at)
					check_time(*state, times[n],
					    times[n] - at, fudge);
				if (times[n] + at <= TIME_MAX)
					check_time(*state, times[n],
					    times[n] + at, fudge);
			}
		}
	}
}

/* A request of 65535 octets is accepted, even with the longest TSIG record. */
static void
test_largest_request_does_not_overflow(void **state)
{
	static uint8_t wire[DNS_MSG_MAX];
	struct build_out o = {wire, 0};
	struct conf_client client;
	struct conf conf;
	struct tsig_spec s = {
	    .key_name = &client.tsig.name, .alg = "hmac-sha512"};
	struct decision d;
	struct hmac *hmac;
	struct mac mac;

	(void)state;
	conf_build(&conf, 1, &client, 1);
	build_tsig(&client.tsig, "k", s.alg, 0);
	build_long_name(NAME_LEN_MAX, &client.tsig.name);
	hmac = build_hmac(&client.tsig, false);
	build_large(&o, DNS_MSG_MAX - (NAME_LEN_MAX + 10 + 13 + 16 + 64));
	build_sign(&o, &s, NULL, &mac);
	assert_int_equal(o.len, DNS_MSG_MAX);
	decide(&(struct verifier){&conf, &hmac, BUILD_NOW}, wire, o.len, &d);
	assert_int_equal(d.action, ACTION_UPDATE);
	assert_true(d.len <= 512);
	hmac_free(hmac);
}

/* A request with a flipped bit or a missing end gets no signed response. */
static void
test_mutated_request_is_rejected(void **state)
{
	struct verifier v = verifier_of(*state, 0);
	uint8_t wire[512];
	struct build_out o = {wire, 0};
	size_t tsig_start, i;
	struct decision d;
	struct mac mac;
	char row[40];

	build_hex(&o, HEAD("2800", "0001000100010001") ZONE);
	build_hex(&o, OWNER "003100fe 00000000 0000" ADD_A PLAIN_OPT);
	tsig_start = o.len;
	build_sign(&o, &(struct tsig_spec){0}, NULL, &mac);
	for (i = 0; i < 8 * o.len; i++) {
		bool is_harmless = build_is_harmless(wire, tsig_start, i);

		snprintf(row, sizeof(row), "octet %zu bit %zu", i / 8, i % 8);
		wire[i / 8] ^= (uint8_t)(1u << i % 8);
		decide(&v, wire, o.len, &d);
		wire[i / 8] ^= (uint8_t)(1u << i % 8);
		check_row_int(row, d.action == ACTION_UPDATE, is_harmless);
		check_row_int(row, d.response.sign == RESPONSE_SIGNED,
		    is_harmless);
	}
	for (i = 0; i < o.len; i++) {
		snprintf(row, sizeof(row), "truncated to %zu", i);
		decide(&v, wire, i, &d);
		check_row_int(row, d.action,
		    i < DNS_HEADER_LEN ? ACTION_DROP : ACTION_RESPOND);
		check_row_int(row, d.response.sign, RESPONSE_WITHOUT_TSIG);
	}
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_errors_are_not_a_signing_oracle),
	    cmocka_unit_test(test_random_tsig_fields_match_model),
	    cmocka_unit_test(test_time_check_does_not_wrap),
	    cmocka_unit_test(test_largest_request_does_not_overflow),
	    cmocka_unit_test(test_mutated_request_is_rejected),
	};

	return cmocka_run_group_tests_name("attacks", tests, set_up, tear_down);
}
