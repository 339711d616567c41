/* SPDX-License-Identifier: ISC */
#include "lib/request/response.h"

#include "lib/dns/dns.h"

size_t
response_limit(const struct request *req, const struct response *r)
{
	size_t limit = DNS_UDP_SIZE_MIN;

	if (req->is_tcp)
		return DNS_MSG_MAX;
	if (req->msg.opt.udp_size > limit)
		limit = req->msg.opt.udp_size;
	if (r->sign != RESPONSE_SIGNED && req->len < limit)
		limit = req->len;
	return limit;
}

/* The MAC is no shorter than the request's (RFC 8945 5.3). BADTIME echoes the
 * request's time, with the local time in Other Data (5.3.2). */
struct tsig_params
response_tsig(const struct request *req, const struct response *r,
    struct hmac *hmac, uint64_t now_s)
{
	bool is_badtime = r->error == TSIG_ERROR_BADTIME;
	struct tsig_params p = {
	    .key = &req->tsig.key,
	    .alg = &req->tsig.alg,
	    .request = &req->request_mac,
	    .time_signed = is_badtime ? req->tsig.time_signed : now_s,
	    .fudge_s = is_badtime ? req->tsig.fudge_s : TSIG_FUDGE_S,
	    .error = r->error,
	    .other_time = now_s,
	};

	if (r->sign == RESPONSE_SIGNED) {
		p.hmac = hmac;
		p.mac_len = req->client->tsig.mac_min;
		if (p.mac_len < req->request_mac.len)
			p.mac_len = req->request_mac.len;
	}
	return p;
}

size_t
response_write(const struct request *req, const struct response *r,
    struct hmac *hmac, uint64_t now_s, size_t limit,
    uint8_t wire[RESPONSE_LEN_MAX])
{
	struct tsig_params p = response_tsig(req, r, hmac, now_s);
	bool has_tsig = r->sign != RESPONSE_WITHOUT_TSIG,
	     has_opt = req->msg.opt.is_present;
	bool has_zone = r->has_zone, is_truncated;
	size_t len = DNS_HEADER_LEN;
	unsigned flags = DNS_FLAG_QR;
	struct mac mac;
	struct wr w;

	if (r->sign == RESPONSE_SIGNED && hmac == NULL)
		return 0;
	if (r->sign == RESPONSE_UNSIGNED && len + tsig_len(&p) > limit)
		has_tsig = false;
	if (has_tsig)
		len += tsig_len(&p);
	if (has_opt)
		len += DNS_OPT_LEN;
	is_truncated = len > limit;
	if (is_truncated)
		has_opt = false;
	if (has_zone && len + req->msg.zone_end - DNS_HEADER_LEN > limit)
		has_zone = false;
	flags |= DNS_OPCODE_FLAGS(DNS_OPCODE(req->msg.flags));
	flags |= is_truncated ? DNS_FLAG_TC : DNS_RCODE(r->rcode);
	wr_init(&w, wire, RESPONSE_LEN_MAX);
	wr_u16(&w, req->msg.id);
	wr_u16(&w, flags);
	wr_u16(&w, has_zone);
	wr_u16(&w, 0);
	wr_u16(&w, 0);
	wr_u16(&w, has_opt);
	/* Use the parsed name: a response may have overwritten req->data. */
	if (has_zone) {
		name_write(&w, &req->msg.zone);
		wr_u16(&w, req->msg.zone_type);
		wr_u16(&w, req->msg.zone_class);
	}
	if (has_opt)
		msg_write_opt(&w, r->rcode, false);
	if (has_tsig)
		tsig_write(&w, &p, &mac);
	return wr_ok(&w) ? w.pos : 0;
}
