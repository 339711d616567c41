/* SPDX-License-Identifier: ISC */
/*
 * The HMAC algorithms of TSIG (RFC 8945 6). configure selects the back end:
 * hmac_evp_mac.c or hmac_ctx.c. A context is keyed once and reset for each
 * message; OpenSSL 3.0 allocates memory on reset.
 *
 * Threads: no locking.
 * Errors: functions return false, and the MAC must not be used.
 */
#ifndef LIB_DNS_HMAC_H
#define LIB_DNS_HMAC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/dns/name.h"

#define HMAC_MAC_MAX 64 /* octets, SHA-512 */

/* The hash function on which an HMAC algorithm is based. */
enum hmac_hash {
	HASH_MD5,
	HASH_SHA1,
	HASH_SHA224,
	HASH_SHA256,
	HASH_SHA384,
	HASH_SHA512
};

/* A TSIG algorithm (RFC 8945 6). */
struct hmac_alg {
	const char *text; /* name in the configuration */
	struct name wire; /* name in TSIG records, in lower case */
	enum hmac_hash hash;
	uint8_t mac_len; /* full MAC length in octets */
	uint8_t mac_min; /* minimum truncated length in octets */
	bool is_weak;
};

/* Returns the algorithm with this name, ignoring case, or NULL. */
const struct hmac_alg *hmac_alg_by_text(const char *text);
/* Returns the algorithm after alg (NULL: the first), or NULL at the end. */
const struct hmac_alg *hmac_alg_next(const struct hmac_alg *alg);

/* An HMAC context (RFC 2104) for one key. */
struct hmac;

/*
 * Returns a context with a copy of the key (key_len bytes). The caller frees it
 * with hmac_free(). Returns NULL if out of memory or libcrypto does not support
 * the hash.
 */
struct hmac *hmac_new(enum hmac_hash hash, const uint8_t *key, size_t key_len);
/* Frees a context, which may be NULL. */
void hmac_free(struct hmac *hmac);
/* Starts to compute a MAC (RFC 2104 2), and discards any previous input.
 * Returns false if libcrypto fails. */
bool hmac_begin(struct hmac *hmac);
/* Adds len bytes to the MAC that hmac_begin() has started. Returns false if
 * libcrypto fails. */
bool hmac_add(struct hmac *hmac, const void *data, size_t len);
/* Finishes the MAC that hmac_begin() has started, and stores it untruncated.
 * Returns false if libcrypto fails. */
bool hmac_end(struct hmac *hmac, uint8_t mac[HMAC_MAC_MAX]);

#define HMAC_SHA256_LEN 32
/* Computes SHA-256 without a key (FIPS 180-4). Returns false on failure. */
bool hmac_plain_sha256(const void *data, size_t len,
    uint8_t digest[HMAC_SHA256_LEN]);

/* Returns whether two MACs of len octets are equal, in constant time. */
bool hmac_is_equal(const uint8_t *a, const uint8_t *b, size_t len);

#endif
