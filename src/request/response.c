/* SPDX-License-Identifier: ISC */
#include "request/response.h"

#include "dns/dns.h"

size_t
reply_limit(const struct client_msg *m, const struct reply *r)
{
	size_t limit = DNS_UDP_OCTETS_MIN;

	if (m->is_tcp)
		return DNS_MSG_OCTETS_MAX;
	if (m->msg.opt.udp_size > limit)
		limit = m->msg.opt.udp_size;
	if (r->sign != REPLY_SIGNED && m->len < limit)
		limit = m->len;
	return limit;
}

/* The MAC is no shorter than the request's (RFC 8945 5.3). BADTIME repeats the
 * request's time, and tells ours in Other Data (5.3.2). */
struct tsig_params
reply_tsig(const struct client_msg *m, const struct reply *r, struct hmac *hmac,
    uint64_t now_s)
{
	bool is_badtime = r->error == TSIG_ERROR_BADTIME;
	struct tsig_params p = {
	    .key = &m->tsig.key,
	    .alg = &m->tsig.alg,
	    .request = &m->request_mac,
	    .time_signed = is_badtime ? m->tsig.time_signed : now_s,
	    .fudge_s = is_badtime ? m->tsig.fudge_s : TSIG_FUDGE_S,
	    .error = r->error,
	    .other_time = now_s,
	};

	if (r->sign == REPLY_SIGNED) {
		p.hmac = hmac;
		p.mac_len = m->client->tsig.mac_min;
		if (p.mac_len < m->request_mac.len)
			p.mac_len = m->request_mac.len;
	}
	return p;
}

size_t
reply_write(const struct client_msg *m, const struct reply *r,
    struct hmac *hmac, uint64_t now_s, size_t limit,
    uint8_t octets[REPLY_OCTETS_MAX])
{
	struct tsig_params p = reply_tsig(m, r, hmac, now_s);
	bool has_tsig = r->sign != REPLY_BARE, has_opt = m->msg.opt.is_present;
	bool has_zone = r->has_zone, is_truncated;
	size_t len = DNS_HEADER_OCTETS;
	unsigned flags = DNS_FLAG_QR;
	struct mac mac;
	struct wr w;

	if (r->sign == REPLY_SIGNED && hmac == NULL)
		return 0;
	if (r->sign == REPLY_UNSIGNED && len + tsig_len(&p) > limit)
		has_tsig = false;
	if (has_tsig)
		len += tsig_len(&p);
	if (has_opt)
		len += DNS_OPT_OCTETS;
	is_truncated = len > limit;
	if (is_truncated)
		has_opt = false;
	if (has_zone && len + m->msg.zone_end - DNS_HEADER_OCTETS > limit)
		has_zone = false;
	flags |= DNS_OPCODE_FLAGS(DNS_OPCODE(m->msg.flags));
	flags |= is_truncated ? DNS_FLAG_TC : DNS_RCODE(r->rcode);
	wr_init(&w, octets, REPLY_OCTETS_MAX);
	wr_u16(&w, m->msg.id);
	wr_u16(&w, flags);
	wr_u16(&w, has_zone);
	wr_u16(&w, 0);
	wr_u16(&w, 0);
	wr_u16(&w, has_opt);
	/* The octets of a question may be another message's by now. */
	if (has_zone) {
		name_write(&w, &m->msg.zone);
		wr_u16(&w, m->msg.zone_type);
		wr_u16(&w, m->msg.zone_class);
	}
	if (has_opt)
		msg_write_opt(&w, r->rcode, false);
	if (has_tsig)
		tsig_write(&w, &p, &mac);
	return wr_ok(&w) ? w.pos : 0;
}
