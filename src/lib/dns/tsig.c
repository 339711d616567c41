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
tsig_parse(const uint8_t *wire, size_t len, size_t start, struct tsig *t)
{
	struct rd r, *rdata;
	struct rr rr;

	rd_init(&r, wire, len);
	r.pos = start;
	rr_read(&r, &rr);
	rdata = &rr.rdata;
	name_read(rdata, &t->alg);
	t->time_signed = rd_u48(rdata);
	t->fudge_s = rd_u16(rdata);
	t->mac_len = rd_u16(rdata);
	t->mac = rd_bytes(rdata, t->mac_len);
	t->original_id = rd_u16(rdata);
	t->error = rd_u16(rdata);
	t->other_len = rd_u16(rdata);
	t->other = rd_bytes(rdata, t->other_len);
	t->key = rr.owner;
	name_lower(&t->key);
	name_lower(&t->alg);
	return rd_at_end(&r) && rd_at_end(rdata) && rr.type == TYPE_TSIG &&
	       rr.class == CLASS_ANY && rr.ttl == 0;
}

/* The TSIG variables (RFC 8945 4.3.3). */
struct variables {
	const struct name *key;
	const struct name *alg;
	uint64_t time_signed;
	uint16_t fudge_s;
	uint16_t error;
	uint16_t other_len;
	const uint8_t *other;
};

/*
 * Computes the MAC over the request MAC, the message without its TSIG record,
 * and the variables (RFC 8945 4.3). header replaces the first 12 octets of
 * wire, so that the message need not be modified.
 */
static bool
compute_mac(struct hmac *hmac, const struct mac *request, const uint8_t *wire,
    size_t len, const uint8_t header[DNS_HEADER_LEN], const struct variables *v,
    uint8_t mac[HMAC_MAC_MAX])
{
	uint8_t vars[VARIABLES_MAX], request_len[2] = {0, 0};
	struct hmac_part parts[6];
	size_t n = 0;
	struct wr w;

	wr_init(&w, vars, sizeof(vars));
	name_write(&w, v->key);
	wr_u16(&w, CLASS_ANY);
	wr_u32(&w, 0);
	name_write(&w, v->alg);
	wr_u48(&w, v->time_signed);
	wr_u16(&w, v->fudge_s);
	wr_u16(&w, v->error);
	wr_u16(&w, v->other_len);
	if (!wr_ok(&w))
		return false;
	if (request != NULL && request->len > 0) {
		request_len[1] = request->len;
		parts[n++] = (struct hmac_part){request_len, 2};
		parts[n++] = (struct hmac_part){request->data, request->len};
	}
	parts[n++] = (struct hmac_part){header, DNS_HEADER_LEN};
	parts[n++] =
	    (struct hmac_part){wire + DNS_HEADER_LEN, len - DNS_HEADER_LEN};
	parts[n++] = (struct hmac_part){vars, w.pos};
	if (v->other_len > 0)
		parts[n++] = (struct hmac_part){v->other, v->other_len};
	return hmac_compute(hmac, parts, n, mac);
}

void
tsig_signed_header(const uint8_t wire[DNS_HEADER_LEN], const struct tsig *t,
    uint8_t header[DNS_HEADER_LEN])
{
	unsigned arcount = ((unsigned)wire[10] << 8 | wire[11]) - 1;

	memcpy(header, wire, DNS_HEADER_LEN);
	header[0] = (uint8_t)(t->original_id >> 8);
	header[1] = (uint8_t)t->original_id;
	header[10] = (uint8_t)(arcount >> 8);
	header[11] = (uint8_t)arcount;
}

enum tsig_result
tsig_verify(const uint8_t *wire, size_t start, const struct tsig *t,
    const struct tsig_policy *policy)
{
	const struct variables v = {&t->key, &t->alg, t->time_signed,
	    t->fudge_s, t->error, t->other_len, t->other};
	uint64_t now = policy->now_s, then = t->time_signed;
	uint64_t skew_s = now > then ? now - then : then - now;
	uint8_t header[DNS_HEADER_LEN], mac[HMAC_MAC_MAX];

	/* Only unsigned error responses have an empty MAC. */
	if (t->mac_len == 0)
		return TSIG_BADSIG;
	if (t->mac_len > policy->alg->mac_len ||
	    t->mac_len < policy->alg->mac_min)
		return TSIG_FORMERR;
	tsig_signed_header(wire, t, header);
	if (!compute_mac(
		policy->hmac, policy->request, wire, start, header, &v, mac))
		return TSIG_FAILED;
	if (!hmac_is_equal(mac, t->mac, t->mac_len))
		return TSIG_BADSIG;
	if (skew_s > t->fudge_s || skew_s > policy->max_fudge_s)
		return TSIG_BADTIME;
	if (t->mac_len < policy->mac_min)
		return TSIG_BADTRUNC;
	return TSIG_OK;
}

static uint16_t
other_len(const struct tsig_params *p)
{
	return p->error == TSIG_ERROR_BADTIME ? TSIG_OTHER_TIME_LEN : 0;
}

size_t
tsig_len(const struct tsig_params *p)
{
	return p->key->len + RR_FIXED_LEN + p->alg->len + RDATA_FIXED_LEN +
	       (p->hmac != NULL ? p->mac_len : 0u) + other_len(p);
}

void
tsig_write_record(
    struct wr *w, const struct tsig_params *p, const struct mac *mac)
{
	unsigned arcount = (unsigned)w->base[10] << 8 | w->base[11];
	uint16_t other = other_len(p);

	name_write(w, p->key);
	wr_u16(w, TYPE_TSIG);
	wr_u16(w, CLASS_ANY);
	wr_u32(w, 0);
	wr_u16(w, p->alg->len + RDATA_FIXED_LEN + mac->len + other);
	name_write(w, p->alg);
	wr_u48(w, p->time_signed);
	wr_u16(w, p->fudge_s);
	wr_u16(w, mac->len);
	wr_bytes(w, mac->data, mac->len);
	wr_bytes(w, w->base, 2);
	wr_u16(w, p->error);
	wr_u16(w, other);
	if (other > 0)
		wr_u48(w, p->other_time);
	wr_patch_u16(w, 10, arcount + 1);
}

void
tsig_write(struct wr *w, const struct tsig_params *p, struct mac *mac)
{
	uint8_t other[TSIG_OTHER_TIME_LEN];
	struct variables v = {p->key, p->alg, p->time_signed, p->fudge_s,
	    (uint16_t)p->error, other_len(p), other};
	struct wr ow;

	mac->len = p->hmac != NULL ? p->mac_len : 0;
	wr_init(&ow, other, sizeof(other));
	wr_u48(&ow, p->other_time);
	if (!wr_ok(w) || !wr_ok(&ow) || w->pos < DNS_HEADER_LEN ||
	    mac->len > HMAC_MAC_MAX ||
	    (mac->len > 0 && !compute_mac(p->hmac, p->request, w->base, w->pos,
				 w->base, &v, mac->data))) {
		w->failed = true;
		return;
	}
	tsig_write_record(w, p, mac);
}
