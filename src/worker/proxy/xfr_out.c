/* SPDX-License-Identifier: ISC */
#include "worker/proxy/xfr_out.h"

#include "lib/dns/rdata.h"
#include "lib/request/response.h"

#define ZONE_POINTER (0xc000u | DNS_HEADER_LEN)

static struct tsig_params
tsig_params(const struct xfr_out *x, uint64_t now_s)
{
	const struct response response = {.sign = RESPONSE_SIGNED};

	return response_tsig(x->query, &response, x->hmac, now_s);
}

/* Each message repeats the question, as a target for name compression. */
static void
begin_message(struct xfr_out *x)
{
	const struct msg *m = &x->query->msg;
	const struct tsig_params tsig = tsig_params(x, 0);

	x->nrecords = 0;
	wr_init(&x->w, x->data, sizeof(x->data));
	wr_u16(&x->w, m->id);
	wr_u16(&x->w, DNS_FLAG_QR | DNS_FLAG_AA | (m->flags & DNS_FLAG_RD));
	wr_u16(&x->w, 1);
	wr_u48(&x->w, 0);
	name_write(&x->w, &m->zone);
	wr_u16(&x->w, m->zone_type);
	wr_u16(&x->w, m->zone_class);
	x->w.end -= tsig_len(&tsig) + DNS_OPT_LEN;
}

void
xfr_out_init(struct xfr_out *x, const struct request *query, struct hmac *hmac)
{
	x->query = query;
	x->hmac = hmac;
	x->is_first = true;
	x->w.pos = 0;
}

bool
xfr_out_add(struct xfr_out *x, const struct rr *rr)
{
	const struct name *zone = &x->query->msg.zone;
	size_t start, rdata;

	if (x->w.pos == 0)
		begin_message(x);
	start = x->w.pos;
	if (name_is_subdomain(&rr->owner, zone)) {
		wr_bytes(&x->w, rr->owner.data, rr->owner.len - zone->len);
		wr_u16(&x->w, ZONE_POINTER);
	} else {
		name_write(&x->w, &rr->owner);
	}
	wr_u16(&x->w, rr->type);
	wr_u16(&x->w, rr->class);
	wr_u32(&x->w, rr->ttl);
	rdata = x->w.pos + 2;
	wr_u16(&x->w, 0);
	rdata_write(&x->w, rr->type, rr->rdata);
	if (!wr_ok(&x->w) || x->nrecords == UINT16_MAX) {
		x->w.pos = start;
		x->w.failed = false;
		return false;
	}
	wr_patch_u16(&x->w, rdata - 2, (unsigned)(x->w.pos - rdata));
	x->nrecords++;
	return true;
}

size_t
xfr_out_end(struct xfr_out *x, uint64_t now_s)
{
	const struct tsig_params tsig = tsig_params(x, now_s);
	struct mac mac;
	size_t len;

	wr_patch_u16(&x->w, 6, x->nrecords);
	x->w.end = sizeof(x->data);
	if (x->is_first && x->query->msg.opt.is_present) {
		wr_patch_u16(&x->w, 10, 1);
		msg_write_opt(
		    &x->w, RCODE_NOERROR, x->query->msg.opt.dnssec_ok);
	}
	if (x->is_first) {
		tsig_write(&x->w, &tsig, &mac);
		tsig_stream_init_sign(&x->stream, x->hmac, &mac);
	} else {
		tsig_stream_write(&x->stream, &x->w, &tsig);
	}
	len = wr_ok(&x->w) ? x->w.pos : 0;
	x->is_first = false;
	x->w.pos = 0;
	return len;
}
