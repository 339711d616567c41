/* SPDX-License-Identifier: ISC */
/*
 * Builds the responses that ddns-mux generates itself: update results and
 * errors (RFC 2136 3.8, RFC 6891 6.1.1, RFC 8945 5.3). No I/O.
 */
#ifndef LIB_REQUEST_RESPONSE_H
#define LIB_REQUEST_RESPONSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/request/request.h"

/*
 * The octets that response_write() can need: header, zone, OPT, and an unsigned
 * TSIG that echoes maximum-length names. A signed TSIG is shorter, because its
 * algorithm name is a known one.
 */
#define RESPONSE_LEN_MAX (12 + 259 + 11 + 255 + 10 + 255 + 16)

/* Whether a response has a TSIG record, and a MAC in it (RFC 8945 5.3). */
enum response_sign {
	RESPONSE_WITHOUT_TSIG, /* no TSIG record */
	RESPONSE_UNSIGNED, /* a TSIG record with an empty MAC */
	RESPONSE_SIGNED /* with a MAC; requires a valid MAC in the request */
};

/* The contents of a response that ddns-mux generates itself. */
struct response {
	enum rcode rcode;
	enum response_sign sign;
	enum tsig_error error;
	bool has_zone; /* echo the zone section */
};

/*
 * Returns the maximum response length in octets (RFC 1035 4.2.1,
 * RFC 6891 6.2.3). To prevent amplification, an unsigned UDP response may not
 * exceed the request.
 */
size_t response_limit(const struct request *req,
    const struct response *response);

/* Returns the TSIG parameters for a response at Unix time now_s (RFC 8945 5.3).
 * They point into req. */
struct tsig_params response_tsig(const struct request *req,
    const struct response *response, struct hmac *hmac, uint64_t now_s);

/*
 * Writes a response (RFC 2136 3.8) at Unix time now_s. Returns its length in
 * octets, or 0 if it cannot be signed. hmac is the context of req->client,
 * needed only for RESPONSE_SIGNED. To fit limit, it omits the zone, then the
 * OPT (setting TC). A TSIG without a MAC is omitted if it alone exceeds limit;
 * one with a MAC is written regardless.
 */
size_t response_write(const struct request *req,
    const struct response *response, struct hmac *hmac, uint64_t now_s,
    size_t limit, uint8_t wire[RESPONSE_LEN_MAX]);

#endif
