/* SPDX-License-Identifier: ISC */
#include "lib/request/query_rewrite.h"

#include "lib/dns/rdata.h"
#include "lib/request/response.h"

/* In the header (RFC 1035 4.1.1). */
#define FLAGS_OFFSET 2
#define COUNTS_OFFSET 4
#define ARCOUNT_OFFSET 10

bool
query_rewrite_is_transfer(const struct request *req)
{
	return req->msg.zone_type == TYPE_AXFR ||
	       req->msg.zone_type == TYPE_IXFR;
}

void
query_rewrite_request(struct wr *writer, const struct msg *msg)
{
	name_write(writer, &msg->zone);
	wr_u16(writer, msg->zone_type);
	wr_u16(writer, msg->zone_class);
	if (msg->opt.is_present)
		msg_write_opt(writer, RCODE_NOERROR, msg->opt.dnssec_ok);
}

size_t
query_rewrite_response_limit(const struct request *req)
{
	size_t limit = req->msg.opt.udp_size;

	if (!req->has_tsig && req->msg.zone_type == TYPE_ANY)
		return 0;
	if (limit < DNS_UDP_SIZE_MIN)
		return DNS_UDP_SIZE_MIN;
	return limit < DNS_UDP_SIZE ? limit : DNS_UDP_SIZE;
}

bool
query_rewrite_reveals_metadata(const struct conf *conf, const uint8_t *wire,
    size_t len)
{
	struct rr rr;
	struct rd reader;

	if (conf->sync_zones.count == 0)
		return false;
	reader = msg_section(wire, len, MSG_ANSWER);
	while (rr_read(&reader, &rr)) {
		if (conf_is_sync_metadata(conf, &rr.owner))
			return true;
	}
	return false;
}

/* Returns whether the client may read a record. An unsigned SOA query is
 * forwarded with the target's key only to find the name's zone. */
static bool
may_read(const struct request *req, const struct rr *rr)
{
	if (req->has_tsig)
		return zone_set_covers(&req->client->zones, &rr->owner);
	/* The response to an SOA query can also have aliases and addresses. */
	if (req->is_from_stranger && rr->type != TYPE_SOA)
		return false;
	return req->is_anonymous ||
	       name_is_subdomain(&req->msg.zone, &rr->owner);
}

size_t
query_rewrite_remove_foreign(const struct request *req, uint8_t *wire,
    size_t len)
{
	uint16_t kept[MSG_ADDITIONAL + 1] = {0};
	enum msg_section section;
	struct msg msg;
	struct rr rr;
	struct rd reader;
	struct wr writer;

	if (msg_parse(wire, len, &msg) != MSG_OK)
		return len;
	reader = rd_range(wire, msg.answer_start, len);
	wr_init(&writer, wire, DNS_MSG_MAX);
	for (section = MSG_ANSWER; section <= MSG_ADDITIONAL; section++) {
		for (; kept[section] < msg.counts[section]; kept[section]++) {
			writer.pos = reader.pos;
			rr_read(&reader, &rr);
			if (!rdata_is_meta_type(rr.type) && !may_read(req, &rr))
				break;
		}
		if (kept[section] < msg.counts[section])
			break;
	}
	if (section > MSG_ADDITIONAL)
		return len;

	/* Compression pointers point backwards, so what precedes stays
	 * valid. */
	if (section == MSG_ADDITIONAL)
		writer.pos = msg.additional_start;
	kept[MSG_ADDITIONAL] = req->msg.opt.is_present;
	if (req->msg.opt.is_present)
		msg_write_opt(&writer, RCODE_NOERROR, req->msg.opt.dnssec_ok);
	for (section = MSG_ANSWER; section <= MSG_ADDITIONAL; section++)
		wr_patch_u16(&writer,
		    COUNTS_OFFSET + section * sizeof(uint16_t), kept[section]);
	/* After an alias, the RCODE is about its target (RFC 6604 3). */
	if (msg.counts[MSG_ANSWER] > 0)
		wr_patch_u16(&writer, FLAGS_OFFSET,
		    msg.flags - DNS_RCODE(msg.flags));
	return wr_ok(&writer) ? writer.pos : 0;
}

size_t
query_rewrite_response(const struct request *req, struct hmac *hmac,
    uint64_t now_s, size_t limit, uint8_t *wire, size_t len)
{
	struct response response = {
	    .sign = req->has_tsig ? RESPONSE_SIGNED : RESPONSE_WITHOUT_TSIG};
	struct tsig_params tsig = response_tsig(req, &response, hmac, now_s);
	size_t tsig_size = req->has_tsig ? tsig_len(&tsig) : 0, end = len;
	size_t opt_size = req->msg.opt.is_present ? DNS_OPT_LEN : 0;
	bool fits, fits_minimal;
	struct msg parsed;
	unsigned flags;
	struct mac mac;
	struct wr writer;

	if (msg_parse(wire, len, &parsed) != MSG_OK)
		return 0;
	/* Strip the target's TSIG, if any. */
	if (parsed.tsig_start != 0) {
		end = parsed.tsig_start;
		parsed.counts[MSG_ADDITIONAL]--;
	}
	/* RD and CD come from the query; AA, AD and RCODE from the target. */
	flags = DNS_FLAG_QR | (req->msg.flags & (DNS_FLAG_RD | DNS_FLAG_CD)) |
		(parsed.flags & (DNS_FLAG_AA | DNS_FLAG_AD)) |
		DNS_RCODE(parsed.flags);
	fits = end + tsig_size <= limit;
	/* Additional records may be omitted (RFC 2181 9), except in a referral
	 * (RFC 9471). */
	fits_minimal = (flags & DNS_FLAG_AA) != 0 &&
		       parsed.additional_start + opt_size + tsig_size <= limit;
	wr_init(&writer, wire, DNS_MSG_MAX);
	wr_u16(&writer, req->msg.id);
	if (fits) {
		wr_u16(&writer, flags);
		writer.pos = end;
		wr_patch_u16(&writer, ARCOUNT_OFFSET,
		    parsed.counts[MSG_ADDITIONAL]);
	} else if (fits_minimal) {
		wr_u16(&writer, flags);
		writer.pos = parsed.additional_start;
		wr_patch_u16(&writer, ARCOUNT_OFFSET, req->msg.opt.is_present);
		if (req->msg.opt.is_present)
			msg_write_opt(&writer, RCODE_NOERROR,
			    req->msg.opt.dnssec_ok);
	} else {
		wr_u16(&writer, flags | DNS_FLAG_TC);
		wr_u16(&writer, 1);
		wr_u32(&writer, 0);
		wr_u16(&writer, req->msg.opt.is_present);
		query_rewrite_request(&writer, &req->msg);
	}
	if (req->has_tsig)
		tsig_write(&writer, &tsig, &mac);
	return wr_ok(&writer) ? writer.pos : 0;
}
