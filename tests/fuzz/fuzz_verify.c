/* SPDX-License-Identifier: ISC */
/*
 * Fuzzes request verification.
 * Input: signing options (fuzz_options_read), then a client's message.
 */
#include <stdlib.h>
#include <string.h>

#include "lib/dns/dns.h"
#include "fuzz.h"
#include "worker/frontend/verify.h"

const char fuzz_target_name[] = "verify";

/* The state for one input. */
struct trial {
	struct fuzz_options opts;
	uint8_t *data;
	size_t len;
	struct ref_tsig tsig; /* if there is a signer */
	const struct fuzz_key *signer;
	bool may_sign; /* known key and allowed source address */
	struct request req;
	struct response response;
	struct verifier verifier;
};

static bool
is_timely(const struct ref_tsig *t)
{
	uint64_t fudge = t->fudge < TSIG_FUDGE_S ? t->fudge : TSIG_FUDGE_S;

	return t->time_signed + fudge >= FUZZ_NOW &&
	       t->time_signed <= FUZZ_NOW + fudge;
}

/* Checks the result against the reference TSIG implementation. */
static void
check_action(const struct trial *t, enum action action, enum counter cause)
{
	const struct ref_tsig *tsig = &t->tsig;

	if (action == ACTION_DROP) {
		FUZZ_CHECK(t->len < DNS_HEADER_LEN || t->len > FUZZ_MSG_MAX ||
			   (t->data[2] & 0x80) != 0);
		return;
	}
	FUZZ_CHECK((t->response.sign == RESPONSE_SIGNED) == t->may_sign);
	FUZZ_CHECK((action != ACTION_RESPOND) == (cause == STAT_NO_CAUSE));
	if (!t->may_sign) {
		bool is_unsigned_query =
		    action == ACTION_QUERY && t->req.msg.tsig_start == 0;

		FUZZ_CHECK(action == ACTION_RESPOND || is_unsigned_query);
		return;
	}
	FUZZ_CHECK(ref_name_equal(&tsig->key, &t->req.client->tsig.name));
	FUZZ_CHECK((cause == STAT_BAD_TIME) == !is_timely(tsig));
	if (is_timely(tsig))
		FUZZ_CHECK((cause == STAT_BAD_TRUNC) ==
			   (tsig->mac_len < t->signer->mac_min));
	FUZZ_CHECK(t->req.request_mac.len == tsig->mac_len);
	if (action != ACTION_UPDATE)
		return;
	FUZZ_CHECK(DNS_OPCODE(t->req.msg.flags) == OPCODE_UPDATE);
	FUZZ_CHECK(t->req.targets != 0 && msg_zone_is_single(&t->req.msg));
}

/* Checks that the output contains no key material absent from the input. */
static void
check_secrets(const struct trial *t, const uint8_t *out, size_t len)
{
	uint8_t secret[BUILD_SECRET_LEN];
	size_t i;

	for (i = 0; i < FUZZ_KEYS; i++) {
		fuzz_secret(&fuzz_keys[i], secret);
		FUZZ_CHECK(!fuzz_contains(out, len, secret + 20, 16) ||
			   fuzz_contains(t->data, t->len, secret + 20, 16));
	}
}

static void
check_signed(const struct trial *t, const uint8_t *out, size_t len)
{
	const struct mac *request = &t->req.request_mac;
	struct ref_tsig tsig;

	FUZZ_CHECK(ref_signer(out, len, request, &tsig) == t->signer);
	FUZZ_CHECK(tsig.mac_len >= t->tsig.mac_len);
	FUZZ_CHECK(tsig.error == (unsigned)t->response.error);
	FUZZ_CHECK((tsig.other_len == 6) ==
		   (t->response.error == TSIG_ERROR_BADTIME));
	FUZZ_CHECK(tsig.time_signed == (t->response.error == TSIG_ERROR_BADTIME
					       ? t->tsig.time_signed
					       : FUZZ_NOW));
}

static void
check_response(const struct trial *t, const uint8_t *out, size_t len)
{
	struct ref_tsig tsig;
	struct ref_msg m;

	FUZZ_CHECK(len <= response_limit(&t->req, &t->response));
	FUZZ_CHECK(ref_read_msg(out, len, &m));
	FUZZ_CHECK(memcmp(out, t->data, 2) == 0);
	FUZZ_CHECK((out[2] & 0xf8) == (0x80 | (t->data[2] & 0x78)));
	FUZZ_CHECK((out[2] & 2) != 0 || out[3] == (t->response.rcode & 15));
	if (t->response.sign == RESPONSE_SIGNED) {
		check_signed(t, out, len);
	} else if (m.tsig != 0) {
		FUZZ_CHECK(t->response.sign == RESPONSE_UNSIGNED);
		FUZZ_CHECK(ref_read_tsig(out, len, m.tsig, &tsig));
		FUZZ_CHECK(tsig.mac_len == 0 && tsig.error != 0);
	}
	check_secrets(t, out, len);
}

static void
write_response(const struct trial *t)
{
	uint8_t *out = malloc(RESPONSE_LEN_MAX);
	struct hmac *hmac = verify_hmac(&t->verifier, t->req.client);
	size_t len;

	FUZZ_CHECK(out != NULL);
	fuzz_work_begin();
	len = response_write(&t->req, &t->response, hmac, FUZZ_NOW,
	    response_limit(&t->req, &t->response), out);
	fuzz_work_end(FUZZ_WORK_FIXED);
	FUZZ_CHECK(len >= DNS_HEADER_LEN);
	check_response(t, out, len);
	free(out);
}

static void
find_signer(struct trial *t)
{
	const struct fuzz_key *near = &fuzz_keys[FUZZ_KEY_LOOPBACK];

	t->signer = ref_signer(t->data, t->len, NULL, &t->tsig);
	t->may_sign = t->signer != NULL &&
		      t->signer != &fuzz_keys[FUZZ_KEY_UNKNOWN] &&
		      (t->signer != near || t->opts.is_loopback);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fuzz_env *w = fuzz_env();
	struct trial t = {.verifier = {&w->conf, w->hmacs, FUZZ_NOW}};
	enum action action;
	enum counter cause;
	struct addr from;
	uint8_t *before;

	if (size < FUZZ_OPTIONS_LEN)
		return 0;
	fuzz_options_read(data, &t.opts);
	t.data = fuzz_sign(data + FUZZ_OPTIONS_LEN, size - FUZZ_OPTIONS_LEN,
	    &t.opts.tsig, NULL, &t.len);
	before = octets_dup(t.data, t.len);
	find_signer(&t);
	addr_parse(t.opts.is_loopback ? "127.0.0.1:5353" : "192.0.2.7:5353", 0,
	    &from);
	t.req.data = t.data;
	t.req.len = t.len;
	t.req.is_tcp = t.opts.is_tcp;
	fuzz_work_begin();
	action =
	    verify_message(&t.verifier, &from, &t.req, &t.response, &cause);
	fuzz_work_end(FUZZ_WORK(t.len));
	FUZZ_CHECK(t.len == 0 || memcmp(before, t.data, t.len) == 0);
	free(before);
	check_action(&t, action, cause);
	if (action != ACTION_DROP)
		write_response(&t);
	free(t.data);
	return 0;
}
