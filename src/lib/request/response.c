/* SPDX-License-Identifier: ISC */
#include "lib/request/response.h"

#include "lib/dns/dns.h"

size_t
response_limit(const struct request *req, const struct response *response)
{
	size_t limit = DNS_UDP_SIZE_MIN;

	if (req->is_tcp)
		return DNS_MSG_MAX;
	if (req->msg.opt.udp_size > limit)
		limit = req->msg.opt.udp_size;
	if (response->sign != RESPONSE_SIGNED && req->len < limit)
		limit = req->len;
	return limit;
}

/* The MAC is no shorter than the request's (RFC 8945 5.3). BADTIME echoes the
 * request's time, with the local time in Other Data (5.3.2). */
struct tsig_params
response_tsig(const struct request *req, const struct response *response,
    struct hmac *hmac, uint64_t now_s)
{
	bool is_badtime = response->error == TSIG_ERROR_BADTIME;
	struct tsig_params params = {
	    .key = &req->tsig.key,
	    .alg = &req->tsig.alg,
	    .request = &req->request_mac,
	    .time_signed = is_badtime ? req->tsig.time_signed : now_s,
	    .fudge_s = is_badtime ? req->tsig.fudge_s : TSIG_FUDGE_S,
	    .error = response->error,
	    .other_time = now_s,
	};

	if (response->sign == RESPONSE_SIGNED) {
		params.hmac = hmac;
		params.mac_len = req->client->tsig.mac_min;
		if (params.mac_len < req->request_mac.len)
			params.mac_len = req->request_mac.len;
	}
	return params;
}

size_t
response_write(const struct request *req, const struct response *response,
    struct hmac *hmac, uint64_t now_s, size_t limit,
    uint8_t wire[RESPONSE_LEN_MAX])
{
	struct tsig_params params = response_tsig(req, response, hmac, now_s);
	bool has_tsig = response->sign != RESPONSE_WITHOUT_TSIG,
	     has_opt = req->msg.opt.is_present;
	bool has_zone = response->has_zone, is_truncated;
	size_t len = DNS_HEADER_LEN;
	unsigned flags = DNS_FLAG_QR;
	struct mac mac;
	struct wr writer;

	if (response->sign == RESPONSE_SIGNED && hmac == NULL)
		return 0;
	if (response->sign == RESPONSE_UNSIGNED &&
	    len + tsig_len(&params) > limit)
		has_tsig = false;
	if (has_tsig)
		len += tsig_len(&params);
	if (has_opt)
		len += DNS_OPT_LEN;
	is_truncated = len > limit;
	if (is_truncated)
		has_opt = false;
	if (has_zone && len + req->msg.zone_end - DNS_HEADER_LEN > limit)
		has_zone = false;
	flags |= DNS_OPCODE_FLAGS(DNS_OPCODE(req->msg.flags));
	flags |= is_truncated ? DNS_FLAG_TC : DNS_RCODE(response->rcode);
	wr_init(&writer, wire, RESPONSE_LEN_MAX);
	wr_u16(&writer, req->msg.id);
	wr_u16(&writer, flags);
	wr_u16(&writer, has_zone);
	wr_u16(&writer, 0);
	wr_u16(&writer, 0);
	wr_u16(&writer, has_opt);
	/* Use the parsed name: a response may have overwritten req->data. */
	if (has_zone) {
		name_write(&writer, &req->msg.zone);
		wr_u16(&writer, req->msg.zone_type);
		wr_u16(&writer, req->msg.zone_class);
	}
	if (has_opt)
		msg_write_opt(&writer, response->rcode, false);
	if (has_tsig)
		tsig_write(&writer, &params, &mac);
	return wr_ok(&writer) ? writer.pos : 0;
}
