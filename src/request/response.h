/* SPDX-License-Identifier: ISC */
/*
 * The one answer to a client's message that is ours, and not a target's.
 * Threads: the worker's main thread. Errors: length 0, send nothing.
 * RFC 2136 3.8, 6891 6.1.1, 8945 5.3.
 */
#ifndef REQUEST_RESPONSE_H
#define REQUEST_RESPONSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "request/request.h"

/* Header, zone, OPT, and a TSIG record with an empty MAC that repeats the
 * longest names; a signed one has a known algorithm, and is shorter. */
#define RESPONSE_LEN_MAX (12 + 259 + 11 + 255 + 10 + 255 + 16)

enum response_sign {
	RESPONSE_WITHOUT_TSIG, /* no TSIG record */
	RESPONSE_UNSIGNED, /* a TSIG record with an empty MAC */
	RESPONSE_SIGNED /* only if the request had a good MAC */
};

struct response {
	enum rcode rcode;
	enum response_sign sign;
	enum tsig_error error;
	bool has_zone; /* echo the zone section */
};

/* How large an answer this client takes (RFC 1035 4.2.1, 6891 6.2.3). The
 * source of a datagram may be forged: an unsigned answer by UDP is no longer
 * than the request, so that nobody can use us to flood that source. */
size_t response_limit(const struct request *req, const struct response *r);

/* The TSIG record of an answer to m. */
struct tsig_params response_tsig(const struct request *req,
    const struct response *r, struct hmac *hmac, uint64_t now_s);

/* hmac: the context of m->client, needed for RESPONSE_SIGNED only. If the
 * answer exceeds limit, the zone is left out first, then all but the TSIG (and
 * TC is set); an unsigned TSIG that is too long by itself is left out, too. */
size_t response_write(const struct request *req, const struct response *r,
    struct hmac *hmac, uint64_t now_s, size_t limit,
    uint8_t wire[RESPONSE_LEN_MAX]);

#endif
