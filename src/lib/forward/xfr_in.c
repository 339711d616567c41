/* SPDX-License-Identifier: ISC */
#include "lib/forward/xfr_in.h"

#include <string.h>

#include "lib/dns/rdata.h"

static bool
fail(struct xfr_in *transfer, const char *error)
{
	transfer->state = XFR_FAILED;
	transfer->error = error;
	return false;
}

static bool
fail_record(struct xfr_in *transfer, const struct rr *rr, const char *error)
{
	transfer->bad_owner = rr->owner;
	return fail(transfer, error);
}

size_t
xfr_in_start(struct xfr_in *transfer, const struct name *zone,
    const struct conf_tsig *tsig, struct hmac *hmac, uint16_t id,
    uint64_t now_s, uint8_t wire[DNS_MSG_MAX])
{
	const struct request query = {
	    .msg = {.flags = DNS_OPCODE_FLAGS(OPCODE_QUERY),
		.counts[MSG_QUESTION] = 1,
		.zone = *zone,
		.zone_type = TYPE_AXFR,
		.zone_class = CLASS_IN}};

	transfer->state = XFR_REQUESTED;
	transfer->error = NULL;
	transfer->bad_owner.len = 0;
	transfer->rcode = RCODE_NOERROR;
	transfer->signing = (struct signing){.nkeys = 0};
	transfer->bytes_left = XFR_SIZE_MAX;
	transfer->zone = zone;
	transfer->tsig = tsig;
	transfer->hmac = hmac;
	transfer->sent = (struct forward_state){.id = id, .time_signed = now_s};
	transfer->nrecords = 0;
	return forward_write(&query, tsig, hmac, &transfer->sent, wire);
}

static bool
verify(struct xfr_in *transfer, const uint8_t *wire, size_t len,
    const struct msg *msg, const struct tsig *tsig, uint64_t now_s)
{
	struct tsig_policy policy = {.hmac = transfer->hmac,
	    .alg = transfer->tsig->alg,
	    .mac_min = transfer->tsig->mac_min,
	    .max_fudge_s = UINT16_MAX,
	    .request = &transfer->sent.mac,
	    .now_s = now_s};
	enum tsig_result result;

	transfer->is_authenticated =
	    transfer->tsig->is_unsigned || msg->tsig_start != 0;
	if (transfer->tsig->is_unsigned)
		return true;
	if (transfer->is_authenticated &&
	    (!name_eq(&tsig->key, &transfer->tsig->name) ||
		!name_eq(&tsig->alg, &transfer->tsig->alg->wire)))
		return fail(transfer, "response is signed with the wrong key");
	if (transfer->state == XFR_REQUESTED && transfer->is_authenticated) {
		/* Verify the first TSIG like that of any signed response. */
		result = tsig_verify(wire, msg->tsig_start, tsig, &policy);
		if (result == TSIG_OK)
			tsig_stream_init_verify(&transfer->stream,
			    transfer->hmac, tsig);
	} else if (transfer->state == XFR_REQUESTED) {
		result = TSIG_BADSIG;
	} else if (transfer->is_authenticated) {
		result = tsig_stream_verify(&transfer->stream, wire,
		    msg->tsig_start, tsig);
	} else {
		result = tsig_stream_add_unsigned(&transfer->stream, wire, len);
	}
	switch (result) {
	case TSIG_OK:
		return true;
	case TSIG_BADTIME:
		return fail(transfer, "clock skew exceeds five minutes");
	case TSIG_FAILED:
		return fail(transfer, "HMAC computation failed");
	default:
		return fail(transfer, transfer->is_authenticated
					  ? "TSIG verification failed"
					  : "response is not signed");
	}
}

/* Returns whether msg responds to the query. The question section may be
 * omitted, except in the first response of an unsigned transfer. */
static bool
matches_query(const struct xfr_in *transfer, const struct msg *msg)
{
	if (msg->id != transfer->sent.id || (msg->flags & DNS_FLAG_QR) == 0 ||
	    DNS_OPCODE(msg->flags) != OPCODE_QUERY)
		return false;
	if (msg->counts[MSG_QUESTION] == 0)
		return transfer->state != XFR_REQUESTED ||
		       !transfer->tsig->is_unsigned;
	return msg_zone_is_single(msg) && name_eq(&msg->zone, transfer->zone) &&
	       msg->zone_type == TYPE_AXFR && msg->zone_class == CLASS_IN;
}

bool
xfr_in_handle_response(struct xfr_in *transfer, const uint8_t *wire, size_t len,
    uint64_t now_s)
{
	enum msg_result parsed;
	struct tsig tsig = {.error = 0};
	struct msg msg;

	if (len > transfer->bytes_left)
		return fail(transfer,
		    "transfer exceeds the size limit of 8 GB");
	transfer->bytes_left -= len;
	parsed = msg_parse(wire, len, &msg);
	if (parsed == MSG_SHORT || !matches_query(transfer, &msg))
		return fail(transfer, "response does not match the query");
	if (parsed != MSG_OK ||
	    (msg.tsig_start != 0 &&
		!tsig_parse(wire, len, msg.tsig_start, &tsig)))
		return fail(transfer, "malformed response");
	transfer->rcode = DNS_RCODE(msg.flags);
	if (transfer->rcode != RCODE_NOERROR)
		return fail(transfer, "refused");
	if (!verify(transfer, wire, len, &msg, &tsig, now_s))
		return false;
	transfer->nrecords = msg.counts[MSG_ANSWER];
	if (transfer->nrecords == 0)
		return fail(transfer, "response has no records");
	transfer->steps_left = (unsigned)len * NAME_STEPS_PER_OCTET;
	transfer->records = rd_range(wire, msg.answer_start, len);
	transfer->records.steps_left = &transfer->steps_left;
	return true;
}

bool
xfr_in_next_rr(struct xfr_in *transfer, struct rr *rr)
{
	if (transfer->state == XFR_FAILED || transfer->nrecords == 0)
		return false;
	transfer->nrecords--;
	rr_read(&transfer->records, rr);
	if (!rd_ok(&transfer->records))
		return fail(transfer, "malformed record");
	if (rr->class != CLASS_IN || rdata_is_meta_type(rr->type))
		return fail_record(transfer, rr, "malformed record");
	if (!name_is_subdomain(&rr->owner, transfer->zone))
		return fail_record(transfer, rr, "out-of-zone record");
	if (transfer->state == XFR_ENDED)
		return fail(transfer, "data after the final SOA");
	if (rr->type != TYPE_SOA)
		return transfer->state == XFR_STARTED ||
		       fail(transfer, "the transfer does not begin with SOA");
	/* The apex SOA starts and ends the transfer (RFC 5936 2.2). */
	if (!name_eq(&rr->owner, transfer->zone))
		return fail_record(transfer, rr, "out-of-zone record");
	if (transfer->state == XFR_STARTED && !transfer->is_authenticated)
		return fail(transfer, "last response is not signed");
	if (transfer->state == XFR_REQUESTED)
		transfer->serial = msg_soa_serial(rr);
	transfer->state =
	    transfer->state == XFR_REQUESTED ? XFR_STARTED : XFR_ENDED;
	return true;
}

bool
xfr_in_next_canonical(struct xfr_in *transfer, struct record *record)
{
	struct rr rr;
	struct wr writer;

	do {
		if (!xfr_in_next_rr(transfer, &rr))
			return false;
		signing_add(&transfer->signing, transfer->zone, &rr);
	} while (rdata_is_server_generated(rr.type));
	name_lower(&rr.owner);
	wr_init(&writer, transfer->record, sizeof(transfer->record));
	name_write(&writer, &rr.owner);
	wr_u16(&writer, rr.type);
	wr_u32(&writer, rr.ttl);
	rdata_write_canonical(&writer, rr.type, rr.rdata);
	*record = (struct record){transfer->record, writer.pos, rr.rdata};
	return wr_ok(&writer) || fail_record(transfer, &rr, "malformed record");
}

void
xfr_in_read_record(const struct record *record, struct rr *rr)
{
	rd_init(&rr->rdata, record->data, record->len);
	name_read(&rr->rdata, &rr->owner);
	rr->type = rd_u16(&rr->rdata);
	rr->class = CLASS_IN;
	rr->ttl = rd_u32(&rr->rdata);
}
