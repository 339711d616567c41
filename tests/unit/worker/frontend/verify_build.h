/* SPDX-License-Identifier: ISC */
/*
 * Fixture for tests of verify_message(). A table row gives a request and the
 * expected decision, from which the exact response is derived.
 */
#ifndef UNIT_VERIFY_BUILD_H
#define UNIT_VERIFY_BUILD_H

#include <signal.h>

#include "worker/frontend/verify.h"
#include "conf_build.h"
#include "mux_build.h"

#undef BADSIG /* an alias of SIG_ERR on the BSDs */

#define ECHO_ZONE true
#define NO_ZONE false

struct want {
	enum action action;
	enum counter cause;
	enum rcode rcode;
	enum response_sign sign;
	enum tsig_error error;
	bool has_zone;
};

#define WANT(cause, rcode, sign, error, zone) \
	{ \
		ACTION_RESPOND, STAT_##cause, RCODE_##rcode, RESPONSE_##sign, \
		    TSIG_ERROR_##error, zone \
	}
#define SIGNED(cause, rcode, zone) WANT(cause, rcode, SIGNED, NONE, zone)
#define PLAIN(cause, rcode, zone) WANT(cause, rcode, WITHOUT_TSIG, NONE, zone)
#define UNSIGNED_ERROR(cause, error) \
	WANT(cause, NOTAUTH, UNSIGNED, error, ECHO_ZONE)
#define SIGNED_ERROR(cause, error) \
	WANT(cause, NOTAUTH, SIGNED, error, ECHO_ZONE)
#define ACCEPT \
	{ \
		ACTION_UPDATE, STAT_NO_CAUSE, RCODE_NOERROR, RESPONSE_SIGNED, \
		    TSIG_ERROR_NONE, ECHO_ZONE \
	}
#define DROP(why) \
	{ \
		.action = ACTION_DROP, .cause = STAT_##why \
	}

struct row {
	const char *name;
	const char *msg; /* hex, without its TSIG record */
	struct want want;
	struct tsig_spec tsig;
	const char *after; /* hex, appended after the TSIG record */
	unsigned more; /* added to ARCOUNT */
	size_t cut; /* octets removed from the end */
	long long now_off; /* verifier's clock minus BUILD_NOW */
	const char *from;
	bool is_tcp, is_from_own_host;
	bool has_opt; /* in the response */
	int response_mac_len; /* octets; 0 for a full MAC */
};

#define ROW(n, m, w, ...) \
	{ \
		.name = n, .msg = m, .want = w, __VA_ARGS__ \
	}
#define UNSIGNED_ROW .tsig = BUILD_NO_TSIG

/* A header: ID, flags and the four section counts. */
#define HEAD(flags, counts) "beef" flags counts
#define UPDATES(n) HEAD("2800", "00010000000" #n "0000") ZONE
#define PREREQS(n) HEAD("2800", "0001000" #n "00000000") ZONE
#define ADDITIONAL(n) HEAD("2800", "000100000001000" #n) ZONE ADD_A
#define FLAGS(flags) HEAD(flags, "0001000000010000") ZONE ADD_A
#define ZONE_ONLY(flags, zone) HEAD(flags, "0001000000000000") zone
#define OWNER "026831c00c"
#define ONE_UPDATE(tail) UPDATES(1) OWNER tail
#define ONE_PREREQ(tail) PREREQS(1) OWNER tail
#define OPT(size, ttl, rdata) "000029" size ttl rdata
#define PLAIN_OPT OPT("04d0", "00000000", "0000")
#define SIG_0 "00 0018 00ff 00000000 0004 00000000"
#define Z(name) name "00060001"

static const struct {
	const char *name;
	const char *alg;
	uint8_t mac_min;
	bool other_secret;
	const char *zone;
	const char *source;
} keys[] = {
    {"key.example", "hmac-sha256", 0, false, NULL, NULL},
    {"trunc.example", "hmac-sha256", 16, false, NULL, NULL},
    {"sha1.example", "hmac-sha1", 10, false, NULL, NULL},
    {"sha512.example", "hmac-sha512", 32, false, NULL, NULL},
    {"md5.example", "hmac-md5", 10, false, NULL, NULL},
    {"n128.example", "hmac-sha256-128", 0, false, NULL, NULL},
    {"example.test", "hmac-sha256", 0, false, NULL, NULL},
    {"elsewhere.example", "hmac-sha256", 0, false, "other.test", NULL},
    {"inside.example", "hmac-sha256", 0, false, "example.test", NULL},
    {"near.example", "hmac-sha256", 0, false, NULL, "127.0.0.0/8"},
    {"second.example", "hmac-sha256", 0, true, NULL, NULL},
};

struct fixture {
	struct conf conf;
	struct conf_client clients[NELEM(keys)];
	struct prefix sources[NELEM(keys)];
	struct hmac *hmacs[NELEM(keys)];
};

static inline int
compare_clients(const void *a, const void *b)
{
	const struct conf_client *x = a, *y = b;

	return name_cmp(&x->tsig.name, &y->tsig.name);
}

static inline bool
has_other_secret(const struct conf_client *c)
{
	struct name second;

	build_name("second.example", &second);
	return name_eq(&c->tsig.name, &second);
}

/* Configures the keys, and one target for "test" and its subdomains. */
static inline int
set_up(void **state)
{
	static struct fixture fixture;
	struct fixture *f = &fixture;
	size_t i;

	*state = f;
	conf_build(&f->conf, 1, f->clients, NELEM(keys));
	for (i = 0; i < NELEM(keys); i++) {
		struct conf_client *c = &f->clients[i];

		build_tsig(&c->tsig, keys[i].name, keys[i].alg,
		    keys[i].mac_min);
		if (keys[i].zone != NULL)
			build_zones(&c->zones, keys[i].zone);
		if (keys[i].source == NULL)
			continue;
		assert_true(prefix_parse(keys[i].source, &f->sources[i]));
		c->sources.prefixes = &f->sources[i];
		c->sources.count = 1;
	}
	qsort(f->clients, NELEM(keys), sizeof(f->clients[0]), compare_clients);
	for (i = 0; i < NELEM(keys); i++)
		f->hmacs[i] = build_hmac(&f->clients[i].tsig,
		    has_other_secret(&f->clients[i]));
	build_zones(&f->conf.targets[0].zones, "test");
	return 0;
}

static inline int
tear_down(void **state)
{
	struct fixture *f = *state;
	size_t i;

	for (i = 0; i < NELEM(keys); i++) {
		hmac_free(f->hmacs[i]);
		free(f->clients[i].zones.names);
	}
	free(f->conf.targets[0].zones.names);
	return 0;
}

static inline struct verifier
verifier_of(struct fixture *f, long long now_off)
{
	return (struct verifier){.conf = &f->conf,
	    .hmacs = f->hmacs,
	    .now_s = (uint64_t)(BUILD_NOW + now_off)};
}

static inline void
parse_from(const char *text, struct addr *from)
{
	assert_true(addr_parse(text != NULL ? text : "192.0.2.7:5353", 0,
	    from));
}

static inline void
put_zone(struct build_out *o, const struct build_out *msg)
{
	size_t end = 12;

	while (msg->data[end] != 0)
		end += msg->data[end] + 1u;
	build_put(o, msg->data + 12, end + 5 - 12);
}

static inline void
sign_response(const struct row *row, struct build_out *o,
    const struct mac *request)
{
	bool is_badtime = row->want.error == TSIG_ERROR_BADTIME;
	struct tsig_spec s = {.key = row->tsig.key,
	    .key_name = row->tsig.key_name,
	    .alg = row->tsig.alg,
	    .other_secret = row->tsig.other_secret,
	    .is_lower = true,
	    .error = row->want.error,
	    .mac_len = row->response_mac_len,
	    .time_off = row->now_off};
	struct mac mac;
	char other[16];

	if (row->want.sign == RESPONSE_UNSIGNED)
		s.mac_len = -1;
	if (is_badtime) {
		s.time_off = row->tsig.time_off;
		s.fudge_off = row->tsig.fudge_off;
		snprintf(other, sizeof(other), "%012llx",
		    BUILD_NOW + row->now_off);
		s.other = other;
	}
	build_sign(o, &s, request, &mac);
}

/* Builds the response that the row expects. */
static inline void
expect_response(const struct row *row, const struct build_out *msg,
    const struct mac *request, struct build_out *o)
{
	const struct want *w = &row->want;
	unsigned flags = build_u16_at(msg->data, 2);

	o->len = 0;
	build_put(o, msg->data, 2);
	build_uint(o, 0x8000u | (flags & 0x7800u) | (w->rcode & 0xfu), 2);
	build_uint(o, w->has_zone, 2);
	build_uint(o, 0, 4);
	build_uint(o, row->has_opt, 2);
	if (w->has_zone)
		put_zone(o, msg);
	if (row->has_opt) {
		build_hex(o, "00 0029 04d0");
		build_uint(o, (uint64_t)w->rcode >> 4, 1);
		build_hex(o, "00 0000 0000");
	}
	if (w->sign != RESPONSE_WITHOUT_TSIG)
		sign_response(row, o, request);
}

static inline void
build_row(const struct row *row, struct build_out *o, struct mac *mac)
{
	o->len = 0;
	build_hex(o, row->msg);
	build_sign(o, &row->tsig, NULL, mac);
	if (row->after != NULL)
		build_hex(o, row->after);
	if (row->more > 0)
		build_patch(o->data, 10, build_u16_at(o->data, 10) + row->more);
	o->len -= row->cut;
}

/*
 * Reflects a response as a request, overwriting Other Len unless other_len is
 * -1. It must be rejected, and the rejection must not be signed.
 */
static inline void
check_reflection(const char *row, const struct verifier *v, const uint8_t *got,
    size_t len, int other_len)
{
	uint8_t *wire = octets_dup(got, len);
	struct request req = {.data = wire, .len = len};
	struct response response = {.rcode = RCODE_NOERROR};
	enum counter cause;
	struct addr from;
	struct tsig t;

	wire[2] &= 0x7f;
	assert_int_equal(msg_parse(wire, len, &req.msg), MSG_OK);
	if (req.msg.tsig_start != 0 && other_len >= 0) {
		assert_true(tsig_parse(wire, len, req.msg.tsig_start, &t));
		build_patch(wire, len - t.other_len - 2, (unsigned)other_len);
	}
	parse_from("127.0.0.1:5353", &from);
	check_row_int(row, verify_message(v, &from, &req, &response, &cause),
	    ACTION_RESPOND);
	check_row(row, response.sign != RESPONSE_SIGNED);
	free(wire);
}

static inline void
check_response(const struct row *row, const struct verifier *v,
    const struct request *req, const struct response *response,
    const struct build_out *want)
{
	uint8_t got[RESPONSE_LEN_MAX];
	size_t len;

	len = response_write(req, response,
	    response->sign == RESPONSE_SIGNED ? verify_hmac(v, req->client)
					      : NULL,
	    v->now_s, response_limit(req, response), got);
	check_row_octets(row->name, got, len, want->data, want->len);
	/* Reflected by the daemon's own host, this is a valid query. */
	if (row->want.cause == STAT_STRANGER_DENIED)
		return;
	check_reflection(row->name, v, got, len, -1);
	check_reflection(row->name, v, got, len, 0);
	check_reflection(row->name, v, got, len, 6);
	check_reflection(row->name, v, got, len, 65535);
}

static inline void
run_message(struct fixture *f, const struct row *row,
    const struct build_out *msg, const struct mac *mac)
{
	struct verifier v = verifier_of(f, row->now_off);
	uint8_t response_wire[1024];
	struct build_out want = {response_wire, 0};
	struct request req = {.data = msg->data,
	    .len = msg->len,
	    .is_tcp = row->is_tcp,
	    .is_from_own_host = row->is_from_own_host};
	struct response response = {.rcode = RCODE_SERVFAIL};
	enum counter cause;
	struct addr from;

	parse_from(row->from, &from);
	check_row_int(row->name,
	    verify_message(&v, &from, &req, &response, &cause),
	    row->want.action);
	check_row_int(row->name, cause, row->want.cause);
	if (row->want.action == ACTION_DROP)
		return;
	if (row->want.action == ACTION_QUERY) {
		check_row_int(row->name, req.targets, 1);
		check_row_int(row->name, response.sign, row->want.sign);
		return;
	}
	check_row_int(row->name, response.rcode, row->want.rcode);
	check_row_int(row->name, response.error, row->want.error);
	check_row_int(row->name, response.has_zone, row->want.has_zone);
	/* Simulate the response sent after the targets have confirmed. */
	if (row->want.action == ACTION_UPDATE) {
		check_row_int(row->name, req.targets, 1);
		response = (struct response){
		    .sign = RESPONSE_SIGNED, .has_zone = true};
	}
	check_row_int(row->name, response.sign, row->want.sign);
	expect_response(row, msg, mac, &want);
	check_response(row, &v, &req, &response, &want);
}

/* Runs a row on an exact-size heap block, so that ASan detects overreads. */
static inline void
run_row(struct fixture *f, const struct row *row)
{
	static uint8_t wire[4096];
	struct build_out o = {wire, 0};
	struct mac mac;

	build_row(row, &o, &mac);
	o.data = octets_dup(wire, o.len);
	run_message(f, row, &o, &mac);
	free(o.data);
}

/* Returns a pseudo-random number below n. The seed is fixed. */
static inline unsigned
random_below(unsigned n)
{
	static uint64_t seed = 0x5eed;

	seed ^= seed << 13;
	seed ^= seed >> 7;
	seed ^= seed << 17;
	return (unsigned)((seed >> 16) % n);
}

static inline void
run_rows(void **state, const struct row *rows, size_t count)
{
	size_t i;

	for (i = 0; i < count; i++)
		run_row(*state, &rows[i]);
}

#endif
