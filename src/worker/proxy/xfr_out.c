/* SPDX-License-Identifier: ISC */
#include "worker/proxy/xfr_out.h"

#include "lib/request/response.h"

#define ZONE_POINTER (0xc000u | DNS_HEADER_LEN)

static struct tsig_params
tsig_params(const struct xfr_out *transfer, uint64_t now_s)
{
	const struct response response = {.sign = RESPONSE_SIGNED};

	return response_tsig(transfer->query, &response, transfer->hmac, now_s);
}

/* Each message repeats the question, as a target for name compression. */
static void
begin_message(struct xfr_out *transfer)
{
	const struct msg *msg = &transfer->query->msg;
	const struct tsig_params tsig = tsig_params(transfer, 0);

	transfer->nrecords = 0;
	wr_init(&transfer->w, transfer->data, sizeof(transfer->data));
	wr_u16(&transfer->w, msg->id);
	wr_u16(&transfer->w,
	    DNS_FLAG_QR | DNS_FLAG_AA | (msg->flags & DNS_FLAG_RD));
	wr_u16(&transfer->w, 1);
	wr_u48(&transfer->w, 0);
	name_write(&transfer->w, &msg->zone);
	wr_u16(&transfer->w, msg->zone_type);
	wr_u16(&transfer->w, msg->zone_class);
	transfer->w.end -= tsig_len(&tsig) + DNS_OPT_LEN;
}

void
xfr_out_init(struct xfr_out *transfer, const struct request *query,
    struct hmac *hmac)
{
	transfer->query = query;
	transfer->hmac = hmac;
	transfer->is_first = true;
	transfer->w.pos = 0;
}

bool
xfr_out_add(struct xfr_out *transfer, const struct rr *rr)
{
	const struct name *zone = &transfer->query->msg.zone;
	size_t start;

	if (transfer->w.pos == 0)
		begin_message(transfer);
	start = transfer->w.pos;
	if (name_is_subdomain(&rr->owner, zone)) {
		wr_bytes(&transfer->w, rr->owner.data,
		    rr->owner.len - zone->len);
		wr_u16(&transfer->w, ZONE_POINTER);
	} else {
		name_write(&transfer->w, &rr->owner);
	}
	rr_write_fields(&transfer->w, rr);
	if (!wr_ok(&transfer->w) || transfer->nrecords == UINT16_MAX) {
		transfer->w.pos = start;
		transfer->w.failed = false;
		return false;
	}
	transfer->nrecords++;
	return true;
}

size_t
xfr_out_end(struct xfr_out *transfer, uint64_t now_s)
{
	const struct tsig_params tsig = tsig_params(transfer, now_s);
	struct mac mac;
	size_t len;

	wr_patch_u16(&transfer->w, 6, transfer->nrecords);
	transfer->w.end = sizeof(transfer->data);
	if (transfer->is_first && transfer->query->msg.opt.is_present) {
		wr_patch_u16(&transfer->w, 10, 1);
		msg_write_opt(&transfer->w, RCODE_NOERROR,
		    transfer->query->msg.opt.dnssec_ok);
	}
	if (transfer->is_first) {
		tsig_write(&transfer->w, &tsig, &mac);
		tsig_stream_init_sign(&transfer->stream, transfer->hmac, &mac);
	} else {
		tsig_stream_write(&transfer->stream, &transfer->w, &tsig);
	}
	len = wr_ok(&transfer->w) ? transfer->w.pos : 0;
	transfer->is_first = false;
	transfer->w.pos = 0;
	return len;
}
