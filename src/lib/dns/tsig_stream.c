/* SPDX-License-Identifier: ISC */
#include "lib/dns/tsig_stream.h"

#include <string.h>

#define TIMERS_LEN 8 /* Time Signed, Fudge */

static void
save_prior_mac(struct tsig_stream *s, const struct tsig *t)
{
	s->prior.len = (uint8_t)t->mac_len;
	memcpy(s->prior.data, t->mac, t->mac_len);
	s->nunsigned = 0;
}

void
tsig_stream_init_verify(
    struct tsig_stream *s, struct hmac *hmac, const struct tsig *first)
{
	s->hmac = hmac;
	save_prior_mac(s, first);
}

void
tsig_stream_init_sign(
    struct tsig_stream *s, struct hmac *hmac, const struct mac *first)
{
	*s = (struct tsig_stream){.hmac = hmac, .prior = *first};
}

/* Starts the next MAC with the prior MAC, unless it is already started. */
static bool
begin_mac(struct tsig_stream *s)
{
	const uint8_t len[2] = {0, s->prior.len};

	return s->nunsigned > 0 ||
	       (hmac_begin(s->hmac) && hmac_add(s->hmac, len, sizeof(len)) &&
		   hmac_add(s->hmac, s->prior.data, s->prior.len));
}

enum tsig_result
tsig_stream_add_unsigned(struct tsig_stream *s, const uint8_t *wire, size_t len)
{
	if (s->nunsigned == TSIG_UNSIGNED_MAX)
		return TSIG_BADSIG;
	if (!begin_mac(s) || !hmac_add(s->hmac, wire, len))
		return TSIG_FAILED;
	s->nunsigned++;
	return TSIG_OK;
}

/* Finishes the MAC. header replaces the first 12 octets of wire. */
static bool
compute_mac(struct tsig_stream *s, const uint8_t header[DNS_HEADER_LEN],
    const uint8_t *wire, size_t len, uint64_t time_signed, uint16_t fudge_s,
    uint8_t mac[HMAC_MAC_MAX])
{
	uint8_t timers[TIMERS_LEN];
	struct wr w;

	wr_init(&w, timers, sizeof(timers));
	wr_u48(&w, time_signed);
	wr_u16(&w, fudge_s);
	return begin_mac(s) && hmac_add(s->hmac, header, DNS_HEADER_LEN) &&
	       hmac_add(s->hmac, wire + DNS_HEADER_LEN, len - DNS_HEADER_LEN) &&
	       hmac_add(s->hmac, timers, sizeof(timers)) &&
	       hmac_end(s->hmac, mac);
}

void
tsig_stream_write(
    struct tsig_stream *s, struct wr *w, const struct tsig_params *p)
{
	if (!wr_ok(w) || w->pos < DNS_HEADER_LEN ||
	    !compute_mac(s, w->base, w->base, w->pos, p->time_signed,
		p->fudge_s, s->prior.data)) {
		w->failed = true;
		return;
	}
	tsig_write_record(w, p, &s->prior);
}

enum tsig_result
tsig_stream_verify(struct tsig_stream *s, const uint8_t *wire, size_t start,
    const struct tsig *t)
{
	uint8_t header[DNS_HEADER_LEN], mac[HMAC_MAC_MAX];

	if (t->mac_len != s->prior.len)
		return TSIG_BADSIG;
	tsig_signed_header(wire, t, header);
	if (!compute_mac(
		s, header, wire, start, t->time_signed, t->fudge_s, mac))
		return TSIG_FAILED;
	if (!hmac_is_equal(mac, t->mac, t->mac_len))
		return TSIG_BADSIG;
	save_prior_mac(s, t);
	return TSIG_OK;
}
