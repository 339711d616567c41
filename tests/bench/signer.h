/* SPDX-License-Identifier: ISC */
/*
 * A fast TSIG implementation for one fixed format: untruncated hmac-sha256,
 * fudge 300, no Other Data, uncompressed names. It caches the keyed hash states
 * and parses nothing. signer_init() checks its output against tsig_write().
 */
#ifndef BENCH_SIGNER_H
#define BENCH_SIGNER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <openssl/sha.h>

#include "dns/name.h"

#define SIGNER_MAC_LEN 32
#define SIGNER_NAME_MAX 64 /* maximum length of a key name */
#define SIGNER_RECORD_MAX (SIGNER_NAME_MAX + 10 + 13 + 16 + SIGNER_MAC_LEN)

struct signer {
	SHA256_CTX inner; /* state after hashing the padded key */
	SHA256_CTX outer;
	size_t record_len;
	size_t vars_len;
	uint8_t record[SIGNER_RECORD_MAX];
	uint8_t vars[SIGNER_RECORD_MAX]; /* as hashed, RFC 8945 4.3.3 */
};

/* Initialises a signer. The secret is the SHA-256 of the key name's text. */
void signer_init(struct signer *s, const char *key);

/*
 * Appends a TSIG record, stores its MAC in mac and returns the new length.
 * request is the request MAC when signing a response, otherwise NULL.
 */
size_t signer_sign(const struct signer *s, uint8_t *data, size_t len,
    uint64_t now_s, const uint8_t *request, uint8_t mac[SIGNER_MAC_LEN]);

/* Verifies a message. Stores the computed MAC in mac unless that is NULL. */
bool signer_verify(const struct signer *s, const uint8_t *data, size_t len,
    uint64_t now_s, const uint8_t *request, uint8_t *mac);

#endif
