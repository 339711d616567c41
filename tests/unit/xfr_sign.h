/* SPDX-License-Identifier: ISC */
/*
 * Signs zone transfer responses for tests, by concatenating the digest input of
 * RFC 8945 5.3.1 and hashing it in one call.
 */
#ifndef UNIT_XFR_SIGN_H
#define UNIT_XFR_SIGN_H

#include <string.h>

#include "conf/conf.h"
#include "dns/tsig.h"

#define XFR_SIGN_MAX 300000

struct xfr_signer {
	const struct conf_tsig *tsig;
	struct hmac *hmac;
	uint64_t now_s;
	const struct mac *request; /* NULL after the first response */
	struct mac prior;
	uint8_t covered[XFR_SIGN_MAX]; /* digest input of the next MAC */
	size_t covered_len;
};

static inline bool
xfr_sign_cover(struct xfr_signer *s, const void *data, size_t len)
{
	if (len > XFR_SIGN_MAX - s->covered_len)
		return false;
	memcpy(s->covered + s->covered_len, data, len);
	s->covered_len += len;
	return true;
}

/* Computes the MAC of a response other than the first. */
static inline bool
xfr_sign_mac(struct xfr_signer *s, const struct wr *response,
    const struct tsig_params *params, uint8_t mac[HMAC_MAC_MAX])
{
	uint8_t timers[8];
	struct hmac_part part;
	struct wr w;

	wr_init(&w, timers, sizeof(timers));
	wr_u48(&w, params->time_signed);
	wr_u16(&w, params->fudge_s);
	if (!xfr_sign_cover(s, response->base, response->pos) ||
	    !xfr_sign_cover(s, timers, sizeof(timers)))
		return false;
	part = (struct hmac_part){s->covered, s->covered_len};
	return hmac_compute(s->hmac, &part, 1, mac);
}

/* Appends the TSIG record. Returns false if it does not fit. */
static inline bool
xfr_sign(struct xfr_signer *s, struct wr *w)
{
	struct tsig_params params = {.key = &s->tsig->name,
	    .alg = &s->tsig->alg->wire,
	    .hmac = s->hmac,
	    .mac_len = s->tsig->alg->mac_len,
	    .request = s->request,
	    .time_signed = s->now_s,
	    .fudge_s = TSIG_FUDGE_S};
	uint8_t mac[HMAC_MAC_MAX], len[2] = {0, params.mac_len};

	if (s->request == NULL && !xfr_sign_mac(s, w, &params, mac))
		return false;
	tsig_write(w, &params, &s->prior);
	if (!wr_ok(w))
		return false;
	if (s->request == NULL) {
		/* Original ID, Error and Other Len follow the MAC. */
		memcpy(w->base + w->pos - 6 - s->prior.len, mac, s->prior.len);
		memcpy(s->prior.data, mac, s->prior.len);
	}
	s->request = NULL;
	s->covered_len = 0;
	return xfr_sign_cover(s, len, sizeof(len)) &&
	       xfr_sign_cover(s, s->prior.data, s->prior.len);
}

#endif
