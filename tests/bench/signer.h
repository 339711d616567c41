/* SPDX-License-Identifier: ISC */
/* Signs and verifies the benchmark's messages with lib/dns/tsig and
 * hmac-sha256. */
#ifndef BENCH_SIGNER_H
#define BENCH_SIGNER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/dns/tsig.h"

#define SIGNER_MAC_LEN 32
#define SIGNER_NAME_MAX 64 /* maximum length of a key name */
#define SIGNER_RECORD_MAX (SIGNER_NAME_MAX + 10 + 13 + 16 + SIGNER_MAC_LEN)

struct signer {
	struct name key;
	const struct hmac_alg *alg;
	struct hmac *hmac;
	size_t record_len; /* octets that signer_sign() appends */
};

/* Initialises a signer. The secret is the SHA-256 of the key name's text. */
void signer_init(struct signer *s, const char *key);

/*
 * Appends a TSIG record, stores its MAC in mac and returns the new length.
 * request is the request MAC when signing a response, otherwise NULL.
 */
size_t signer_sign(const struct signer *s, uint8_t *data, size_t len,
    uint64_t now_s, const uint8_t *request, uint8_t mac[SIGNER_MAC_LEN]);

/* Verifies a message. Stores its MAC in mac unless that is NULL. */
bool signer_verify(const struct signer *s, const uint8_t *data, size_t len,
    uint64_t now_s, const uint8_t *request, uint8_t *mac);

#endif
