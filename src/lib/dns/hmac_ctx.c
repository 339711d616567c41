/* SPDX-License-Identifier: ISC */
/* The back end for LibreSSL and OpenSSL 1.1: HMAC_CTX. */
#include "lib/dns/hmac.h"

/* OpenSSL 3 deprecates HMAC_CTX; there this file is built for tests only. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <limits.h>

struct hmac {
	HMAC_CTX *ctx;
};

static const EVP_MD *(*const digests[])(void) = {
    [HASH_MD5] = EVP_md5,
    [HASH_SHA1] = EVP_sha1,
    [HASH_SHA224] = EVP_sha224,
    [HASH_SHA256] = EVP_sha256,
    [HASH_SHA384] = EVP_sha384,
    [HASH_SHA512] = EVP_sha512,
};

struct hmac *
hmac_new(enum hmac_hash hash, const uint8_t *key, size_t key_len)
{
	struct hmac *hmac;

	if (key_len > INT_MAX || (hmac = OPENSSL_malloc(sizeof(*hmac))) == NULL)
		return NULL;
	hmac->ctx = HMAC_CTX_new();
	if (hmac->ctx == NULL || HMAC_Init_ex(hmac->ctx, key, (int)key_len,
				     digests[hash](), NULL) != 1) {
		hmac_free(hmac);
		return NULL;
	}
	return hmac;
}

void
hmac_free(struct hmac *hmac)
{
	if (hmac == NULL)
		return;
	HMAC_CTX_free(hmac->ctx);
	OPENSSL_free(hmac);
}

/* A NULL key resets the context and keeps the current key. */
bool
hmac_begin(struct hmac *hmac)
{
	return HMAC_Init_ex(hmac->ctx, NULL, 0, NULL, NULL) == 1;
}

bool
hmac_add(struct hmac *hmac, const void *data, size_t len)
{
	return HMAC_Update(hmac->ctx, data, len) == 1;
}

bool
hmac_end(struct hmac *hmac, uint8_t mac[HMAC_MAC_MAX])
{
	unsigned len;

	return HMAC_Final(hmac->ctx, mac, &len) == 1;
}
