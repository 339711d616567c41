/* SPDX-License-Identifier: ISC */
/*
 * Fuzzes forwarding. Input: an update, which is given a valid signature. If
 * accepted, it is forwarded to two targets and their responses are checked.
 */
#include <stdlib.h>
#include <string.h>

#include "lib/dns/dns.h"
#include "fuzz.h"
#include "lib/forward/forward.h"
#include "lib/request/route.h"
#include "worker/frontend/verify.h"

const char fuzz_target_name[] = "rewrite";

/* Checks that forwarding preserves each RR, including the owner's case. */
static void
check_records(const uint8_t *sent, size_t sent_len, const struct request *req)
{
	size_t pos = req->msg.prereq_start, at = pos;
	struct ref_rr was, is;

	while (pos < req->msg.additional_start) {
		pos = ref_read_rr(req->data, pos, req->len, &was);
		at = ref_read_rr(sent, at, sent_len, &is);
		FUZZ_CHECK(at != 0 && pos == at && was.rdata == is.rdata);
		FUZZ_CHECK(was.owner.len == is.owner.len &&
			   memcmp(was.owner.data, is.owner.data,
			       is.owner.len) == 0);
		FUZZ_CHECK(was.type == is.type && was.class == is.class &&
			   was.ttl == is.ttl);
	}
}

/* Checks that the forwarded update verifies and matches the request. */
static void
check_forwarded(const uint8_t *sent, size_t len, const struct request *req,
    const struct fuzz_key *key, const struct forward_state *copy)
{
	size_t additional = req->msg.additional_start;
	struct ref_msg m;
	struct ref_tsig t;

	FUZZ_CHECK(ref_signer(sent, len, NULL, &t) == key);
	FUZZ_CHECK(t.mac_len == key->mac_len && t.error == 0);
	FUZZ_CHECK(t.time_signed == copy->time_signed && t.other_len == 0);
	FUZZ_CHECK(copy->mac.len == t.mac_len &&
		   memcmp(copy->mac.data, t.mac, t.mac_len) == 0);
	FUZZ_CHECK(ref_read_msg(sent, len, &m));
	FUZZ_CHECK(m.tsig == additional && m.start[3] == additional);
	FUZZ_CHECK(m.start[1] == req->msg.prereq_start &&
		   m.start[2] == req->msg.update_start);
	FUZZ_CHECK(build_u16_at(sent, 0) == copy->id);
	FUZZ_CHECK(build_u16_at(sent, 2) == 0x2800 &&
		   build_u16_at(sent, 10) == 1);
	FUZZ_CHECK(memcmp(sent + 4, req->data + 4, 6) == 0);
	FUZZ_CHECK(memcmp(sent + 12, req->data + 12, additional - 12) == 0);
	check_records(sent, len, req);
}

/* Checks that a signed YXDOMAIN is accepted, and ignored once corrupted. */
static void
check_response(const struct forward_context *e, const struct fuzz_key *key)
{
	const struct msg *m = &e->req->msg;
	struct tsig_spec s = fuzz_spec(key);
	uint8_t *body = octets_dup(e->req->data, m->zone_end), *data;
	struct forward_response a;
	size_t len;

	memcpy(body + 2, "\xa8\006\0\1\0\0\0\0\0\0", 10);
	data = fuzz_sign(body, m->zone_end, &s, &e->forward->mac, &len);
	forward_check_response(e, data, len, &a);
	FUZZ_CHECK(a.kind == FORWARD_VALID && a.rcode == RCODE_YXDOMAIN);
	data[3] ^= 1;
	forward_check_response(e, data, len, &a);
	FUZZ_CHECK(a.kind == FORWARD_IGNORED && a.cause == TSTAT_WRONG_MAC);
	free(data);
	free(body);
}

static void
check_target(const struct fuzz_env *w, const struct request *req, size_t i)
{
	static uint8_t first[DNS_MSG_MAX], second[DNS_MSG_MAX];
	const struct conf_tsig *tsig = &w->conf.targets[i].tsig;
	struct forward_state copy = {
	    .id = (uint16_t)(0x1234 + i), .time_signed = FUZZ_NOW + 7};
	struct forward_state again = copy;
	struct forward_context e = {
	    req, tsig, w->target_hmacs[i], &copy, FUZZ_NOW};
	size_t len, expected = forward_len(req, tsig);

	fuzz_work_begin();
	len = forward_write(req, tsig, w->target_hmacs[i], &copy, first);
	fuzz_work_end(FUZZ_WORK_FIXED);
	FUZZ_CHECK(len == (expected <= DNS_MSG_MAX ? expected : 0));
	if (len == 0)
		return;
	memset(second, 0xa5, len);
	FUZZ_CHECK(forward_write(req, tsig, w->target_hmacs[i], &again,
		       second) == len);
	FUZZ_CHECK(memcmp(first, second, len) == 0);
	check_forwarded(first, len, req, w->target_keys[i], &copy);
	check_response(&e, w->target_keys[i]);
}

static void
check_accepted(const struct fuzz_env *w, const struct request *req)
{
	enum update_kind kind = route_classify(&req->forms);
	size_t i;

	FUZZ_CHECK(req->targets == conf_zone_targets(&w->conf, &req->msg.zone));
	FUZZ_CHECK((kind == KIND_PLAIN) == (req->msg.counts[MSG_PREREQ] == 0));
	for (i = 0; i < FUZZ_TARGETS; i++)
		check_target(w, req, i);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fuzz_env *w = fuzz_env();
	struct verifier v = {&w->conf, w->hmacs, FUZZ_NOW};
	struct tsig_spec s = fuzz_spec(&fuzz_keys[0]);
	struct request req = {.is_tcp = true};
	enum action action;
	struct response response;
	enum counter cause;
	struct addr from;
	uint8_t *bytes = fuzz_sign(data, size, &s, NULL, &req.len);

	req.data = bytes;
	addr_parse("192.0.2.7:5353", 0, &from);
	action = verify_message(&v, &from, &req, &response, &cause);
	if (action == ACTION_UPDATE)
		check_accepted(w, &req);
	free(bytes);
	return 0;
}
