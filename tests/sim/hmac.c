/* SPDX-License-Identifier: ISC */
/* A fast, insecure implementation of lib/dns/hmac.h for the simulation. */
#include "lib/dns/hmac.h"

#include <stdlib.h>
#include <string.h>

#include <openssl/evp.h>

struct hmac {
	uint64_t key, sum;
};

static uint64_t
mix(uint64_t h, const uint8_t *data, size_t len)
{
	uint64_t word;
	size_t n;

	for (; len > 0; data += n, len -= n) {
		n = len < sizeof(word) ? len : sizeof(word);
		word = n;
		/* A constant size makes the usual case a single load. */
		if (n == sizeof(word))
			memcpy(&word, data, sizeof(word));
		else
			memcpy(&word, data, n);
		h = (h ^ word) * UINT64_C(0x9e3779b97f4a7c15);
		h ^= h >> 29;
	}
	return h;
}

struct hmac *
hmac_new(enum hmac_hash hash, const uint8_t *key, size_t key_len)
{
	struct hmac *h = malloc(sizeof(*h));

	if (h != NULL)
		h->key = mix(hash + 1, key, key_len);
	return h;
}

void
hmac_free(struct hmac *h)
{
	free(h);
}

bool
hmac_begin(struct hmac *h)
{
	h->sum = h->key;
	return true;
}

bool
hmac_add(struct hmac *h, const void *data, size_t len)
{
	h->sum = mix(h->sum, data, len);
	return true;
}

bool
hmac_end(struct hmac *h, uint8_t mac[HMAC_MAC_MAX])
{
	size_t i;

	for (i = 0; i < HMAC_MAC_MAX; i += sizeof(h->sum)) {
		h->sum = mix(h->sum, (const uint8_t *)"hmac", 4);
		memcpy(mac + i, &h->sum, sizeof(h->sum));
	}
	return true;
}

const struct hmac_alg *
hmac_alg_by_text(const char *text)
{
	static const struct hmac_alg alg = {
	    "hmac-sha256", {13, "\013hmac-sha256"}, HASH_SHA256, 32, 16, false};

	(void)text;
	return &alg;
}

const struct hmac_alg *
hmac_alg_next(const struct hmac_alg *alg)
{
	return alg == NULL ? hmac_alg_by_text("hmac-sha256") : NULL;
}

bool
hmac_plain_sha256(const void *data, size_t len, uint8_t digest[HMAC_SHA256_LEN])
{
	return EVP_Digest(data, len, digest, NULL, EVP_sha256(), NULL);
}

bool
hmac_is_equal(const uint8_t *a, const uint8_t *b, size_t len)
{
	return memcmp(a, b, len) == 0;
}
