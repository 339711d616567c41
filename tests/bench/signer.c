/* SPDX-License-Identifier: ISC */
#include "signer.h"

#include <err.h>
#include <string.h>

#include "lib/dns/dns.h"

static struct mac
mac_of(const uint8_t *data)
{
	struct mac mac = {.len = data != NULL ? SIGNER_MAC_LEN : 0};

	if (data != NULL)
		memcpy(mac.data, data, SIGNER_MAC_LEN);
	return mac;
}

static struct tsig_params
params_of(const struct signer *s)
{
	return (struct tsig_params){.key = &s->key,
	    .alg = &s->alg->wire,
	    .hmac = s->hmac,
	    .mac_len = SIGNER_MAC_LEN,
	    .fudge_s = TSIG_FUDGE_S};
}

size_t
signer_sign(const struct signer *s, uint8_t *data, size_t len, uint64_t now_s,
    const uint8_t *request, uint8_t mac[SIGNER_MAC_LEN])
{
	struct tsig_params p = params_of(s);
	struct mac request_mac = mac_of(request), written;
	struct wr w;

	p.request = request != NULL ? &request_mac : NULL;
	p.time_signed = now_s;
	wr_init(&w, data, len + s->record_len);
	w.pos = len;
	tsig_write(&w, &p, &written);
	if (!wr_ok(&w))
		errx(1, "cannot sign");
	memcpy(mac, written.data, SIGNER_MAC_LEN);
	return w.pos;
}

bool
signer_verify(const struct signer *s, const uint8_t *data, size_t len,
    uint64_t now_s, const uint8_t *request, uint8_t *mac)
{
	struct mac request_mac = mac_of(request);
	struct tsig_policy policy = {.hmac = s->hmac,
	    .alg = s->alg,
	    .mac_min = SIGNER_MAC_LEN,
	    .max_fudge_s = TSIG_FUDGE_S,
	    .request = request != NULL ? &request_mac : NULL,
	    .now_s = now_s};
	struct tsig t;

	/* The record has a fixed length, so the rest need not be parsed. */
	if (len < DNS_HEADER_LEN + s->record_len ||
	    !tsig_parse(data, len, len - s->record_len, &t) ||
	    !name_eq(&t.key, &s->key) || t.error != TSIG_ERROR_NONE ||
	    tsig_verify(data, len - s->record_len, &t, &policy) != TSIG_OK)
		return false;
	if (mac != NULL)
		memcpy(mac, t.mac, SIGNER_MAC_LEN);
	return true;
}

void
signer_init(struct signer *s, const char *key)
{
	uint8_t secret[HMAC_SHA256_LEN];
	struct tsig_params p;

	if (!name_from_text(key, &s->key) || s->key.len > SIGNER_NAME_MAX)
		errx(2, "invalid key name: %s", key);
	s->alg = hmac_alg_by_text("hmac-sha256");
	if (!hmac_plain_sha256(key, strlen(key), secret) ||
	    (s->hmac = hmac_new(s->alg->hash, secret, sizeof(secret))) == NULL)
		errx(1, "libcrypto failed");
	p = params_of(s);
	s->record_len = tsig_len(&p);
}
