/* SPDX-License-Identifier: ISC */
#include "lib/dns/tsig.h"

#include <string.h>

#include "lib/dns/dns.h"
#include "lib/dns/msg.h"

/* The fixed-size fields, Time Signed to Other Len (RFC 8945 4.2). */
#define RDATA_FIXED_LEN 16u
#define RR_FIXED_LEN 10u
/* Maximum size of the TSIG variables. */
#define VARIABLES_MAX (2 * NAME_LEN_MAX + 6 + 12 + TSIG_OTHER_TIME_LEN)

bool
tsig_parse(const uint8_t *wire, size_t len, size_t start, struct tsig *tsig)
{
	struct rd reader = rd_range(wire, start, len), *rdata;
	struct rr rr;

	rr_read(&reader, &rr);
	rdata = &rr.rdata;
	name_read(rdata, &tsig->alg);
	tsig->time_signed = rd_u48(rdata);
	tsig->fudge_s = rd_u16(rdata);
	tsig->mac_len = rd_u16(rdata);
	tsig->mac = rd_bytes(rdata, tsig->mac_len);
	tsig->original_id = rd_u16(rdata);
	tsig->error = rd_u16(rdata);
	tsig->other_len = rd_u16(rdata);
	tsig->other = rd_bytes(rdata, tsig->other_len);
	tsig->key = rr.owner;
	name_lower(&tsig->key);
	name_lower(&tsig->alg);
	return rd_at_end(&reader) && rd_at_end(rdata) && rr.type == TYPE_TSIG &&
	       rr.class == CLASS_ANY && rr.ttl == 0;
}

bool
tsig_begin_mac(struct hmac *hmac, const struct mac *prior)
{
	const uint8_t len[2] = {0, prior != NULL ? prior->len : 0};

	if (prior == NULL || prior->len == 0)
		return hmac_begin(hmac);
	return hmac_begin(hmac) && hmac_add(hmac, len, sizeof(len)) &&
	       hmac_add(hmac, prior->data, prior->len);
}

/*
 * Computes the MAC over the request MAC, the message without its TSIG record,
 * and the variables (RFC 8945 4.3), which end with the Other Data. header
 * replaces the first 12 octets of wire, so that the message need not be
 * modified.
 */
static bool
compute_mac(const struct tsig_params *params,
    const uint8_t header[DNS_HEADER_LEN], const uint8_t *wire, size_t len,
    const uint8_t *other, uint16_t other_len, uint8_t mac[HMAC_MAC_MAX])
{
	struct hmac *hmac = params->hmac;
	uint8_t vars[VARIABLES_MAX];
	struct wr writer;

	wr_init(&writer, vars, sizeof(vars));
	name_write(&writer, params->key);
	wr_u16(&writer, CLASS_ANY);
	wr_u32(&writer, 0);
	name_write(&writer, params->alg);
	wr_u48(&writer, params->time_signed);
	wr_u16(&writer, params->fudge_s);
	wr_u16(&writer, params->error);
	wr_u16(&writer, other_len);
	return wr_ok(&writer) && tsig_begin_mac(hmac, params->request) &&
	       hmac_add(hmac, header, DNS_HEADER_LEN) &&
	       hmac_add(hmac, wire + DNS_HEADER_LEN, len - DNS_HEADER_LEN) &&
	       hmac_add(hmac, vars, writer.pos) &&
	       (other_len == 0 || hmac_add(hmac, other, other_len)) &&
	       hmac_end(hmac, mac);
}

void
tsig_signed_header(const uint8_t wire[DNS_HEADER_LEN], const struct tsig *tsig,
    uint8_t header[DNS_HEADER_LEN])
{
	unsigned arcount = ((unsigned)wire[10] << 8 | wire[11]) - 1;

	memcpy(header, wire, DNS_HEADER_LEN);
	header[0] = (uint8_t)(tsig->original_id >> 8);
	header[1] = (uint8_t)tsig->original_id;
	header[10] = (uint8_t)(arcount >> 8);
	header[11] = (uint8_t)arcount;
}

enum tsig_result
tsig_verify(const uint8_t *wire, size_t start, const struct tsig *tsig,
    const struct tsig_policy *policy)
{
	const struct tsig_params params = {.key = &tsig->key,
	    .alg = &tsig->alg,
	    .hmac = policy->hmac,
	    .request = policy->request,
	    .time_signed = tsig->time_signed,
	    .fudge_s = tsig->fudge_s,
	    .error = (enum tsig_error)tsig->error};
	uint64_t now = policy->now_s, then = tsig->time_signed;
	uint64_t skew_s = now > then ? now - then : then - now;
	uint8_t header[DNS_HEADER_LEN], mac[HMAC_MAC_MAX];

	/* Only unsigned error responses have an empty MAC. */
	if (tsig->mac_len == 0)
		return TSIG_BADSIG;
	if (tsig->mac_len > policy->alg->mac_len ||
	    tsig->mac_len < policy->alg->mac_min)
		return TSIG_FORMERR;
	tsig_signed_header(wire, tsig, header);
	if (!compute_mac(&params, header, wire, start, tsig->other,
		tsig->other_len, mac))
		return TSIG_FAILED;
	if (!hmac_is_equal(mac, tsig->mac, tsig->mac_len))
		return TSIG_BADSIG;
	if (skew_s > tsig->fudge_s || skew_s > policy->max_fudge_s)
		return TSIG_BADTIME;
	if (tsig->mac_len < policy->mac_min)
		return TSIG_BADTRUNC;
	return TSIG_OK;
}

static uint16_t
other_len(const struct tsig_params *params)
{
	return params->error == TSIG_ERROR_BADTIME ? TSIG_OTHER_TIME_LEN : 0;
}

size_t
tsig_len(const struct tsig_params *params)
{
	return params->key->len + RR_FIXED_LEN + params->alg->len +
	       RDATA_FIXED_LEN + (params->hmac != NULL ? params->mac_len : 0u) +
	       other_len(params);
}

void
tsig_write_record(struct wr *writer, const struct tsig_params *params,
    const struct mac *mac)
{
	unsigned arcount = (unsigned)writer->base[10] << 8 | writer->base[11];
	uint16_t other = other_len(params);

	name_write(writer, params->key);
	wr_u16(writer, TYPE_TSIG);
	wr_u16(writer, CLASS_ANY);
	wr_u32(writer, 0);
	wr_u16(writer, params->alg->len + RDATA_FIXED_LEN + mac->len + other);
	name_write(writer, params->alg);
	wr_u48(writer, params->time_signed);
	wr_u16(writer, params->fudge_s);
	wr_u16(writer, mac->len);
	wr_bytes(writer, mac->data, mac->len);
	wr_bytes(writer, writer->base, 2);
	wr_u16(writer, params->error);
	wr_u16(writer, other);
	if (other > 0)
		wr_u48(writer, params->other_time);
	wr_patch_u16(writer, 10, arcount + 1);
}

void
tsig_write(struct wr *writer, const struct tsig_params *params, struct mac *mac)
{
	uint8_t other[TSIG_OTHER_TIME_LEN];
	struct wr ow;

	mac->len = params->hmac != NULL ? params->mac_len : 0;
	wr_init(&ow, other, sizeof(other));
	wr_u48(&ow, params->other_time);
	if (!wr_ok(writer) || !wr_ok(&ow) || writer->pos < DNS_HEADER_LEN ||
	    mac->len > HMAC_MAC_MAX ||
	    (mac->len > 0 &&
		!compute_mac(params, writer->base, writer->base, writer->pos,
		    other, other_len(params), mac->data))) {
		writer->failed = true;
		return;
	}
	tsig_write_record(writer, params, mac);
}
