/* SPDX-License-Identifier: ISC */
#include "target/forward.h"

#include <string.h>

#include "dns/dns.h"
#include "request/query.h"

void
forward_sign(struct wr *w, const struct conf_tsig *tsig, struct hmac *hmac,
    uint64_t time_signed, struct mac *mac)
{
	if (tsig->is_unsigned) {
		mac->len = 0;
		return;
	}
	tsig_write(w,
	    &(struct tsig_params){.key = &tsig->name,
		.alg = &tsig->alg->wire,
		.hmac = hmac,
		.mac_len = tsig->alg->mac_len,
		.time_signed = time_signed,
		.fudge_s = TSIG_FUDGE_S},
	    mac);
}

static bool
is_question(const struct request *req)
{
	return DNS_OPCODE(req->msg.flags) == OPCODE_QUERY;
}

static bool
has_opt(const struct request *req)
{
	return is_question(req) && req->msg.opt.is_present;
}

size_t
forward_len(const struct request *req, const struct conf_tsig *tsig)
{
	size_t len = req->msg.additional_start;

	if (has_opt(req))
		len += DNS_OPT_LEN;
	/* 10 octets of record and 16 of RDATA, the names, and the MAC. */
	if (!tsig->is_unsigned)
		len += 26u + tsig->name.len + tsig->alg->wire.len +
		       tsig->alg->mac_len;
	return len;
}

/*
 * Header, then zone, prerequisites and updates verbatim: nothing moves,
 * so that compression pointers keep their meaning, even those we can't
 * see in unknown types. The additional section stays behind: an OPT is
 * hop-by-hop (RFC 6891 6.1.1), glue is optional (RFC 2136 2.6).
 * A question is written anew: a former target's answer may have its place.
 */
size_t
forward_write(const struct request *req, const struct conf_tsig *tsig,
    struct hmac *hmac, struct forward_state *forward, uint8_t wire[DNS_MSG_MAX])
{
	const struct msg *m = &req->msg;
	struct wr w;

	wr_init(&w, wire, DNS_MSG_MAX);
	wr_u16(&w, forward->id);
	wr_u16(&w, DNS_OPCODE_FLAGS(DNS_OPCODE(m->flags)));
	wr_u16(&w, m->counts[MSG_ZONE]);
	wr_u16(&w, m->counts[MSG_PREREQ]);
	wr_u16(&w, m->counts[MSG_UPDATE]);
	wr_u16(&w, has_opt(req));
	if (is_question(req))
		query_write(&w, m);
	else
		wr_bytes(&w, req->data + DNS_HEADER_LEN,
		    m->additional_start - DNS_HEADER_LEN);
	forward_sign(&w, tsig, hmac, forward->time_signed, &forward->mac);
	return wr_ok(&w) ? w.pos : 0;
}

static void
ignore(struct forward_response *a, enum target_counter cause)
{
	a->kind = FORWARD_IGNORED;
	a->cause = cause;
}

static void
fail(struct forward_response *a, enum target_counter cause)
{
	a->kind = FORWARD_FAILED;
	a->cause = cause;
}

/* RFC 5452 9.1: the zone that we sent, or none if a TSIG ties the answer to our
 * message. */
static bool
is_our_zone(const struct forward_context *e, const struct msg *m)
{
	const struct msg *sent = &e->req->msg;

	if (m->counts[MSG_ZONE] == 0)
		return !e->tsig->is_unsigned;
	return m->counts[MSG_ZONE] == 1 && name_eq(&m->zone, &sent->zone) &&
	       m->zone_type == sent->zone_type &&
	       m->zone_class == sent->zone_class;
}

static void
judge_authentic(
    const struct msg *m, const struct tsig *t, struct forward_response *a)
{
	struct rd other;

	a->is_verified = true;
	a->target_time = t->time_signed;
	if (t->error == TSIG_ERROR_NONE) {
		a->kind = (m->flags & DNS_FLAG_TC) != 0 ? FORWARD_TRUNCATED
							: FORWARD_VALID;
		return;
	}
	if (t->error == TSIG_ERROR_BADTRUNC) {
		fail(a, TSTAT_BADTRUNC);
		return;
	}
	ignore(a, TSTAT_INVALID_TSIG_ERROR);
	if (t->error != TSIG_ERROR_BADTIME || a->rcode != RCODE_NOTAUTH)
		return;
	/* RFC 8945 5.4.3: other data is the target's clock. */
	rd_init(&other, t->other, t->other_len);
	a->target_time = rd_u48(&other);
	if (rd_at_end(&other))
		fail(a, TSTAT_BADTIME);
}

/* An answer that proves nothing: a hint for the log, and TC for a try by
 * TCP, which does no harm if it was forged. */
static void
judge_unsigned(const struct msg *m, struct forward_response *a)
{
	ignore(a, TSTAT_UNSIGNED);
	if ((m->flags & DNS_FLAG_TC) != 0)
		a->kind = FORWARD_TRUNCATED;
}

static void
judge_signed(const struct forward_context *e, const uint8_t *wire,
    const struct msg *m, struct forward_response *a, const struct tsig *t)
{
	struct tsig_policy policy = {.hmac = e->hmac,
	    .alg = e->tsig->alg,
	    .mac_min = e->tsig->mac_min,
	    .max_fudge_s = UINT16_MAX,
	    .request = &e->forward->mac,
	    .now_s = e->now_s};

	a->error = t->error;
	/* BADKEY and BADSIG come with an empty MAC: unsigned. */
	if (t->mac_len == 0) {
		judge_unsigned(m, a);
		return;
	}
	if (!name_eq(&t->key, &e->tsig->name) ||
	    !name_eq(&t->alg, &e->tsig->alg->wire)) {
		ignore(a, TSTAT_WRONG_KEY);
		return;
	}
	switch (tsig_verify(wire, m->tsig_start, t, &policy)) {
	case TSIG_OK:
		judge_authentic(m, t, a);
		return;
	case TSIG_BADTIME:
		a->is_verified = true;
		a->target_time = t->time_signed;
		fail(a, TSTAT_CLOCK_SKEW);
		return;
	case TSIG_FAILED:
		fail(a, TSTAT_CRYPTO_ERROR);
		return;
	case TSIG_FORMERR:
	case TSIG_BADSIG:
	case TSIG_BADTRUNC:
		break;
	}
	ignore(a, TSTAT_WRONG_MAC);
}

void
forward_check_response(const struct forward_context *e, const uint8_t *wire,
    size_t len, struct forward_response *a)
{
	static const struct tsig no_tsig = {.error = TSIG_ERROR_NONE};
	enum msg_result parsed;
	struct tsig t;
	struct msg m;

	memset(a, 0, sizeof(*a));
	parsed = msg_parse(wire, len, &m);
	if (parsed == MSG_SHORT) {
		ignore(a, TSTAT_SHORT_RESPONSE);
		return;
	}
	a->rcode = DNS_RCODE(m.flags);
	a->has_records = m.counts[MSG_PREREQ] > 0;
	if ((m.flags & DNS_FLAG_QR) == 0) {
		ignore(a, TSTAT_NOT_RESPONSE);
	} else if (DNS_OPCODE(m.flags) != DNS_OPCODE(e->req->msg.flags)) {
		ignore(a, TSTAT_WRONG_OPCODE);
	} else if (parsed == MSG_FORMERR ||
		   (m.tsig_start != 0 &&
		       !tsig_parse(wire, len, m.tsig_start, &t))) {
		/* A truncated answer may be cut anywhere. */
		judge_unsigned(&m, a);
		a->cause = TSTAT_MALFORMED;
	} else if (!is_our_zone(e, &m)) {
		ignore(a, TSTAT_WRONG_ZONE);
	} else if (e->tsig->is_unsigned) {
		judge_authentic(&m, &no_tsig, a);
	} else if (m.tsig_start == 0) {
		judge_unsigned(&m, a);
	} else {
		judge_signed(e, wire, &m, a, &t);
	}
}
