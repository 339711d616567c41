/* SPDX-License-Identifier: ISC */
/*
 * TSIG parsing, verification and signing (RFC 8945). No I/O.
 *
 * Ownership: struct tsig points into the caller's message.
 * Threads: any, with a struct hmac per thread.
 * Errors: the MAC is valid only with TSIG_OK, TSIG_BADTIME and TSIG_BADTRUNC.
 */
#ifndef LIB_DNS_TSIG_H
#define LIB_DNS_TSIG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/dns/dns.h"
#include "lib/dns/hmac.h"
#include "lib/dns/name.h"
#include "lib/dns/wire.h"

/* The Fudge sent, and the maximum clock skew of a client (RFC 8945 10). */
#define TSIG_FUDGE_S 300
#define TSIG_OTHER_TIME_LEN 6 /* octets of Other Data with BADTIME */

/* Values of the Error field (RFC 8945 3). */
enum tsig_error {
	TSIG_ERROR_NONE = 0,
	TSIG_ERROR_BADSIG = 16,
	TSIG_ERROR_BADKEY = 17,
	TSIG_ERROR_BADTIME = 18,
	TSIG_ERROR_BADTRUNC = 22
};

/* A MAC with its length in octets; 0 for none. */
struct mac {
	uint8_t len;
	uint8_t data[HMAC_MAC_MAX];
};

/* A parsed TSIG record (RFC 8945 4.2). */
struct tsig {
	struct name key; /* key and alg are in lower case */
	struct name alg;
	uint64_t time_signed; /* seconds of Unix time, 48 bits */
	uint16_t fudge_s;
	const uint8_t *mac;
	uint16_t mac_len;
	uint16_t original_id;
	uint16_t error;
	const uint8_t *other;
	uint16_t other_len;
};

/* The key, limits and current Unix time for verification. */
struct tsig_policy {
	struct hmac *hmac;
	const struct hmac_alg *alg;
	uint8_t mac_min; /* octets; shorter MACs are BADTRUNC */
	uint16_t max_fudge_s; /* upper bound on the sender's Fudge */
	const struct mac *request; /* request MAC for a response, else NULL */
	uint64_t now_s;
};

/* The result of verifying a TSIG record (RFC 8945 5.2). */
enum tsig_result {
	TSIG_OK,
	TSIG_FORMERR, /* invalid MAC length (RFC 8945 5.2.2.1) */
	TSIG_BADSIG,
	TSIG_BADTIME,
	TSIG_BADTRUNC,
	TSIG_FAILED /* libcrypto error */
};

/*
 * Parses the TSIG record (RFC 8945 4.2) at offset start of a message that
 * msg_parse() accepted. Returns false if the record is malformed. *tsig points
 * into wire.
 */
bool tsig_parse(const uint8_t *wire, size_t len, size_t start,
    struct tsig *tsig);

/*
 * Checks MAC, time and truncation, in this order (RFC 8945 5.2). start is the
 * offset of the TSIG record in wire. The caller has already matched key name
 * and algorithm. Returns TSIG_OK, or the first error. The MAC is also valid
 * with TSIG_BADTIME and TSIG_BADTRUNC.
 */
enum tsig_result tsig_verify(const uint8_t *wire, size_t start,
    const struct tsig *tsig, const struct tsig_policy *policy);

/* Starts a MAC with the request's or the previous message's MAC (RFC 8945
 * 4.3.1), unless prior is NULL or empty. Returns false if libcrypto fails. */
bool tsig_begin_mac(struct hmac *hmac, const struct mac *prior);
/* Reconstructs the header as it was signed: with the Original ID, and with an
 * ARCOUNT that excludes the TSIG record (RFC 8945 4.3.2). */
void tsig_signed_header(const uint8_t wire[DNS_HEADER_LEN],
    const struct tsig *tsig, uint8_t header[DNS_HEADER_LEN]);

/* Parameters for signing a message. */
struct tsig_params {
	const struct name *key;
	const struct name *alg;
	struct hmac *hmac; /* NULL: an empty MAC (BADKEY, BADSIG) */
	uint8_t mac_len; /* octets to send */
	const struct mac *request; /* request MAC for a response, else NULL */
	uint64_t time_signed; /* seconds of Unix time */
	uint16_t fudge_s;
	enum tsig_error error;
	uint64_t other_time; /* the server's clock, sent with BADTIME only */
};

/* Returns the length in octets of the record that tsig_write() appends (RFC
 * 8945 4.2). */
size_t tsig_len(const struct tsig_params *params);

/*
 * Signs the message in writer (RFC 8945 4.3): appends the TSIG record,
 * increments ARCOUNT and sets *mac. The message ID becomes the Original ID.
 * Sets writer->failed on overflow or a libcrypto error.
 */
void tsig_write(struct wr *writer, const struct tsig_params *params,
    struct mac *mac);
/* Appends a TSIG record with a precomputed MAC (RFC 8945 4.2) to the message in
 * writer, and increments ARCOUNT. Sets writer->failed on overflow. */
void tsig_write_record(struct wr *writer, const struct tsig_params *params,
    const struct mac *mac);

#endif
