/* SPDX-License-Identifier: ISC */
#include "lib/target/xfr_in.h"

#include <string.h>

#include "lib/dns/rdata.h"
#include "lib/target/forward.h"

static bool
fail(struct xfr_in *x, const char *error)
{
	x->state = XFR_FAILED;
	x->error = error;
	return false;
}

static bool
fail_record(struct xfr_in *x, const struct rr *rr, const char *error)
{
	x->bad_owner = rr->owner;
	return fail(x, error);
}

size_t
xfr_in_start(struct xfr_in *x, const struct name *zone,
    const struct conf_tsig *tsig, struct hmac *hmac, uint16_t id,
    uint64_t now_s, uint8_t wire[XFR_REQUEST_SIZE])
{
	struct wr w;

	x->state = XFR_REQUESTED;
	x->error = NULL;
	x->bad_owner.len = 0;
	x->rcode = RCODE_NOERROR;
	x->bytes_left = XFR_SIZE_MAX;
	x->zone = zone;
	x->tsig = tsig;
	x->hmac = hmac;
	x->id = id;
	x->nrecords = 0;
	wr_init(&w, wire, XFR_REQUEST_SIZE);
	wr_u16(&w, id);
	wr_u16(&w, DNS_OPCODE_FLAGS(OPCODE_QUERY));
	wr_u16(&w, 1);
	wr_u16(&w, 0);
	wr_u32(&w, 0);
	name_write(&w, zone);
	wr_u16(&w, TYPE_AXFR);
	wr_u16(&w, CLASS_IN);
	forward_sign(&w, tsig, hmac, now_s, &x->request);
	return wr_ok(&w) ? w.pos : 0;
}

static bool
verify(struct xfr_in *x, const uint8_t *wire, size_t len, const struct msg *m,
    const struct tsig *t, uint64_t now_s)
{
	struct tsig_policy policy = {.hmac = x->hmac,
	    .alg = x->tsig->alg,
	    .mac_min = x->tsig->mac_min,
	    .max_fudge_s = UINT16_MAX,
	    .request = &x->request,
	    .now_s = now_s};
	enum tsig_result result;

	x->is_verified = x->tsig->is_unsigned || m->tsig_start != 0;
	if (x->tsig->is_unsigned)
		return true;
	if (x->is_verified && (!name_eq(&t->key, &x->tsig->name) ||
				  !name_eq(&t->alg, &x->tsig->alg->wire)))
		return fail(x, "response is signed with the wrong key");
	if (x->state == XFR_REQUESTED && x->is_verified) {
		/* The first message is verified like any signed response. */
		result = tsig_verify(wire, m->tsig_start, t, &policy);
		if (result == TSIG_OK)
			tsig_stream_init_verify(&x->stream, x->hmac, t);
	} else if (x->state == XFR_REQUESTED) {
		result = TSIG_BADSIG;
	} else if (x->is_verified) {
		result = tsig_stream_verify(&x->stream, wire, m->tsig_start, t);
	} else {
		result = tsig_stream_add_unsigned(&x->stream, wire, len);
	}
	switch (result) {
	case TSIG_OK:
		return true;
	case TSIG_BADTIME:
		return fail(x, "clock skew exceeds five minutes");
	case TSIG_FAILED:
		return fail(x, "HMAC computation failed");
	default:
		return fail(x, x->is_verified ? "TSIG verification failed"
					      : "response is not signed");
	}
}

/* Returns whether m responds to the query. The question section may be omitted,
 * except in the first response of an unsigned transfer. */
static bool
matches_query(const struct xfr_in *x, const struct msg *m)
{
	if (m->id != x->id || (m->flags & DNS_FLAG_QR) == 0 ||
	    DNS_OPCODE(m->flags) != OPCODE_QUERY)
		return false;
	if (m->counts[MSG_ZONE] == 0)
		return x->state != XFR_REQUESTED || !x->tsig->is_unsigned;
	return msg_zone_is_single(m) && name_eq(&m->zone, x->zone) &&
	       m->zone_type == TYPE_AXFR && m->zone_class == CLASS_IN;
}

bool
xfr_in_handle_response(
    struct xfr_in *x, const uint8_t *wire, size_t len, uint64_t now_s)
{
	enum msg_result parsed;
	struct tsig t = {.error = 0};
	struct msg m;

	if (len > x->bytes_left)
		return fail(x, "transfer exceeds the size limit");
	x->bytes_left -= len;
	parsed = msg_parse(wire, len, &m);
	if (parsed == MSG_SHORT || !matches_query(x, &m))
		return fail(x, "response does not match the query");
	if (parsed != MSG_OK ||
	    (m.tsig_start != 0 && !tsig_parse(wire, len, m.tsig_start, &t)))
		return fail(x, "malformed response");
	x->rcode = DNS_RCODE(m.flags);
	if (x->rcode != RCODE_NOERROR)
		return fail(x, "refused");
	if (!verify(x, wire, len, &m, &t, now_s))
		return false;
	x->nrecords = m.counts[MSG_PREREQ]; /* ANCOUNT */
	if (x->nrecords == 0)
		return fail(x, "response has no records");
	x->steps_left = (unsigned)len * NAME_STEPS_PER_OCTET;
	rd_init(&x->records, wire, len);
	x->records.pos = m.prereq_start;
	x->records.steps_left = &x->steps_left;
	return true;
}

bool
xfr_in_next_rr(struct xfr_in *x, struct rr *rr)
{
	if (x->state == XFR_FAILED || x->nrecords == 0)
		return false;
	x->nrecords--;
	rr_read(&x->records, rr);
	if (!rd_ok(&x->records))
		return fail(x, "malformed record");
	if (rr->class != CLASS_IN || rdata_is_meta_type(rr->type))
		return fail_record(x, rr, "malformed record");
	if (!name_is_subdomain(&rr->owner, x->zone))
		return fail_record(x, rr, "out-of-zone record");
	if (x->state == XFR_ENDED)
		return fail(x, "data after the final SOA");
	if (rr->type != TYPE_SOA)
		return x->state == XFR_STARTED ||
		       fail(x, "the transfer does not begin with SOA");
	/* The apex SOA starts and ends the transfer (RFC 5936 2.2). */
	if (!name_eq(&rr->owner, x->zone))
		return fail_record(x, rr, "out-of-zone record");
	if (x->state == XFR_STARTED && !x->is_verified)
		return fail(x, "last response is not signed");
	if (x->state == XFR_REQUESTED)
		x->serial = msg_soa_serial(rr);
	x->state = x->state == XFR_REQUESTED ? XFR_STARTED : XFR_ENDED;
	return true;
}

bool
xfr_in_next_canonical(struct xfr_in *x, struct record *record)
{
	struct rr rr;
	struct wr w;

	do {
		if (!xfr_in_next_rr(x, &rr))
			return false;
	} while (rdata_is_server_generated(rr.type));
	name_lower(&rr.owner);
	wr_init(&w, x->record, sizeof(x->record));
	name_write(&w, &rr.owner);
	wr_u16(&w, rr.type);
	wr_u32(&w, rr.ttl);
	rdata_write_canonical(&w, rr.type, rr.rdata);
	*record = (struct record){x->record, w.pos, rr.rdata};
	return wr_ok(&w) || fail_record(x, &rr, "malformed record");
}
