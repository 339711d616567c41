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
#define REPLY_OCTETS_MAX (12 + 259 + 11 + 255 + 10 + 255 + 16)

enum reply_sign {
	REPLY_BARE, /* no TSIG record */
	REPLY_UNSIGNED, /* a TSIG record with an empty MAC */
	REPLY_SIGNED /* only if the request had a good MAC */
};

struct reply {
	enum rcode rcode;
	enum reply_sign sign;
	enum tsig_error error;
	bool has_zone; /* echo the zone section */
};

/* How large an answer this client takes (RFC 1035 4.2.1, 6891 6.2.3). The
 * source of a datagram may be forged: an unsigned answer by UDP is no longer
 * than the request, so that nobody can use us to flood that source. */
size_t reply_limit(const struct client_msg *m, const struct reply *r);

/* The TSIG record of an answer to m. */
struct tsig_params reply_tsig(const struct client_msg *m, const struct reply *r,
    struct hmac *hmac, uint64_t now_s);

/* hmac: the context of m->client, needed for REPLY_SIGNED only. If the answer
 * exceeds limit, the zone is left out first, then all but the TSIG (and TC is
 * set); an unsigned TSIG that is too long by itself is left out, too. */
size_t reply_write(const struct client_msg *m, const struct reply *r,
    struct hmac *hmac, uint64_t now_s, size_t limit,
    uint8_t octets[REPLY_OCTETS_MAX]);

#endif
