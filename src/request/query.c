/* SPDX-License-Identifier: ISC */
#include "request/query.h"

#include "request/response.h"

bool
question_is_transfer(const struct client_msg *m)
{
	return m->msg.zone_type == TYPE_AXFR || m->msg.zone_type == TYPE_IXFR;
}

void
question_write(struct wr *w, const struct msg *m)
{
	name_write(w, &m->zone);
	wr_u16(w, m->zone_type);
	wr_u16(w, m->zone_class);
	if (m->opt.is_present)
		msg_write_opt(w, RCODE_NOERROR, m->opt.wants_dnssec);
}

size_t
question_limit(const struct client_msg *m)
{
	size_t limit = m->msg.opt.udp_size;

	if (!m->has_tsig && m->msg.zone_type == TYPE_ANY)
		return 0;
	if (limit < DNS_UDP_OCTETS_MIN)
		return DNS_UDP_OCTETS_MIN;
	return limit < DNS_UDP_SIZE ? limit : DNS_UDP_SIZE;
}

size_t
question_answer(const struct client_msg *m, struct hmac *hmac, uint64_t now_s,
    size_t limit, uint8_t *octets, size_t len)
{
	struct reply reply = {.sign = m->has_tsig ? REPLY_SIGNED : REPLY_BARE};
	struct tsig_params tsig = reply_tsig(m, &reply, hmac, now_s);
	size_t tsig_octets = m->has_tsig ? tsig_len(&tsig) : 0, end = len;
	size_t opt_octets = m->msg.opt.is_present ? DNS_OPT_OCTETS : 0;
	bool is_whole, is_enough;
	struct msg answer;
	unsigned flags;
	struct mac mac;
	struct wr w;

	if (msg_parse(octets, len, &answer) != MSG_OK)
		return 0;
	/* The signature for us; an unsigned target has made none. */
	if (answer.tsig_start != 0) {
		end = answer.tsig_start;
		answer.counts[MSG_ADDITIONAL]--;
	}
	/* What the target says of the name, and what the client has asked. */
	flags = DNS_FLAG_QR | (m->msg.flags & (DNS_FLAG_RD | DNS_FLAG_CD)) |
		(answer.flags & (DNS_FLAG_AA | DNS_FLAG_AD)) |
		DNS_RCODE(answer.flags);
	is_whole = end + tsig_octets <= limit;
	/* Additional records can be left out (RFC 2181 9), but for those of a
	 * referral (RFC 9471). */
	is_enough = (flags & DNS_FLAG_AA) != 0 &&
		    answer.additional_start + opt_octets + tsig_octets <= limit;
	wr_init(&w, octets, DNS_MSG_OCTETS_MAX);
	wr_u16(&w, m->msg.id);
	if (is_whole) {
		wr_u16(&w, flags);
		w.pos = end;
		wr_patch_u16(&w, 10, answer.counts[MSG_ADDITIONAL]);
	} else if (is_enough) {
		wr_u16(&w, flags);
		w.pos = answer.additional_start;
		wr_patch_u16(&w, 10, m->msg.opt.is_present);
		if (m->msg.opt.is_present)
			msg_write_opt(
			    &w, RCODE_NOERROR, m->msg.opt.wants_dnssec);
	} else {
		wr_u16(&w, flags | DNS_FLAG_TC);
		wr_u16(&w, 1);
		wr_u32(&w, 0);
		wr_u16(&w, m->msg.opt.is_present);
		question_write(&w, &m->msg);
	}
	if (m->has_tsig)
		tsig_write(&w, &tsig, &mac);
	return wr_ok(&w) ? w.pos : 0;
}
