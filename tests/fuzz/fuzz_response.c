/* SPDX-License-Identifier: ISC */
/*
 * Fuzzes the validation and relaying of a target's response to a fixed update,
 * with and without a target key.
 * Input: signing options (fuzz_options_read), then the response.
 */
#include <stdlib.h>
#include <string.h>

#include "lib/dns/dns.h"
#include "fuzz.h"
#include "lib/forward/forward.h"
#include "lib/request/query_rewrite.h"

const char fuzz_target_name[] = "response";

#define ZONE "\007example\004test\0\0\006\0\001"
static const uint8_t sent[] = "\xbe\xef\x28\0\0\1\0\0\0\1\0\0" ZONE
			      "\002h1\xc0\x0c\0\1\0\1\0\0\0\074\0\4\300\0\2\1";

static struct request in;
static struct forward_state copy = {.id = 0x1234, .time_signed = FUZZ_NOW};

/* Forwards the fixed update. The target's key allows half-length MACs. */
static struct forward_context
forward_update(void)
{
	static uint8_t out[DNS_MSG_MAX];
	struct fuzz_env *w = fuzz_env();
	struct forward_context e = {.req = &in,
	    .tsig = &w->conf.targets[0].tsig,
	    .hmac = w->target_hmacs[0],
	    .forward = &copy,
	    .now_s = FUZZ_NOW};

	if (in.data != NULL)
		return e;
	in.data = sent;
	in.len = sizeof(sent) - 1;
	FUZZ_CHECK(msg_parse(in.data, in.len, &in.msg) == MSG_OK);
	FUZZ_CHECK(forward_write(&in, e.tsig, e.hmac, &copy, out) != 0);
	return e;
}

/* Returns true if the zone section is empty or matches the request. */
static bool
is_our_zone(const uint8_t *data, size_t len)
{
	struct ref_name zone;
	size_t end;

	if (build_u16_at(data, 4) == 0)
		return true;
	end = ref_read_name(data, 12, len, &zone);
	ref_lower(&zone);
	return build_u16_at(data, 4) == 1 && end != 0 &&
	       zone.len == sizeof(ZONE) - 5 &&
	       memcmp(zone.data, ZONE, zone.len) == 0 &&
	       memcmp(data + end, "\0\006\0\001", 4) == 0;
}

static bool
is_timely(const struct ref_tsig *t)
{
	return t->time_signed + t->fudge >= FUZZ_NOW &&
	       t->time_signed <= (uint64_t)FUZZ_NOW + t->fudge;
}

static void
check(const uint8_t *data, size_t len, const struct forward_response *a)
{
	const struct fuzz_key *key = fuzz_env()->target_keys[0];
	struct ref_tsig t;
	bool is_ours = ref_signer(data, len, &copy.mac, &t) == key &&
		       (data[2] & 0xf8) == 0xa8 && is_our_zone(data, len);
	bool is_valid = is_ours && t.mac_len >= key->mac_min && is_timely(&t);
	bool has_tc = len > 2 && (data[2] & 2) != 0;

	FUZZ_CHECK(len < 12 || a->rcode == (data[3] & 15u));
	FUZZ_CHECK(!a->is_authenticated || is_ours);
	FUZZ_CHECK((a->kind == FORWARD_VALID) ==
		   (is_valid && !has_tc && t.error == 0));
	FUZZ_CHECK(a->kind != FORWARD_FAILED || is_ours);
	FUZZ_CHECK(a->kind != FORWARD_TRUNCATED || has_tc);
	if (is_ours && !is_timely(&t))
		FUZZ_CHECK(a->kind == FORWARD_FAILED &&
			   a->cause == TSTAT_CLOCK_SKEW);
	if (a->cause == TSTAT_BADTIME)
		FUZZ_CHECK(is_valid && t.error == 18 && t.other_len == 6);
	if (a->kind == FORWARD_IGNORED)
		FUZZ_CHECK(a->cause >= TSTAT_SHORT_RESPONSE &&
			   a->cause <= TSTAT_INVALID_TSIG_ERROR);
}

/* Checks that the response can be relayed, both truncated and in full. */
static void
check_relay(const uint8_t *response, size_t len)
{
	static const size_t limits[] = {0, DNS_MSG_MAX};
	static uint8_t data[DNS_MSG_MAX];
	struct msg m;
	size_t i, n;

	for (i = 0; i < 2; i++) {
		memcpy(data, response, len);
		n = query_rewrite_response(&in, NULL, FUZZ_NOW, limits[i], data,
		    len);
		FUZZ_CHECK(n != 0 && msg_parse(data, n, &m) == MSG_OK);
		FUZZ_CHECK(m.id == in.msg.id && m.tsig_start == 0);
		FUZZ_CHECK(((m.flags & DNS_FLAG_TC) != 0) == (i == 0));
	}
}

/* Checks a target without a key: the question must match; TSIG is ignored. */
static void
check_unsigned(struct forward_context *e, const uint8_t *data, size_t len)
{
	static const struct conf_tsig none = {.is_unsigned = true};
	struct forward_response a;

	e->tsig = &none;
	e->hmac = NULL;
	forward_check_response(e, data, len, &a);
	FUZZ_CHECK(a.kind != FORWARD_FAILED && a.target_time == 0);
	if (a.kind != FORWARD_VALID)
		return;
	FUZZ_CHECK((data[2] & 0xfa) == 0xa8 && build_u16_at(data, 4) == 1 &&
		   is_our_zone(data, len));
	check_relay(data, len);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct forward_context e = forward_update();
	struct fuzz_options opts;
	struct forward_response a;
	uint8_t *bytes;
	size_t len;

	if (size < FUZZ_OPTIONS_LEN)
		return 0;
	fuzz_options_read(data, &opts);
	bytes = fuzz_sign(data + FUZZ_OPTIONS_LEN, size - FUZZ_OPTIONS_LEN,
	    &opts.tsig, opts.is_other_request ? NULL : &copy.mac, &len);
	fuzz_work_begin();
	forward_check_response(&e, bytes, len, &a);
	fuzz_work_end(FUZZ_WORK(len));
	check(bytes, len, &a);
	if (a.kind == FORWARD_VALID)
		check_relay(bytes, len);
	check_unsigned(&e, bytes, len);
	free(bytes);
	return 0;
}
