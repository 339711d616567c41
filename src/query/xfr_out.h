/* SPDX-License-Identifier: ISC */
/*
 * A zone transfer as our client gets it: records in, signed messages out.
 * Owner: the caller; a message stays until the next record is added.
 * Threads: one per transfer, with a hmac of its own.
 * Errors: false, or length 0; the transfer can't go on.
 * RFC 5936, 8945 5.3.1. An IXFR gets the whole zone (RFC 1995 4): each target
 * has serials of its own, so that no difference between two of them is known.
 */
#ifndef QUERY_XFR_OUT_H
#define QUERY_XFR_OUT_H

#include "dns/tsig_stream.h"
#include "request/request.h"

struct xfr_out {
	const struct request *query;
	struct hmac *hmac; /* of its key */
	bool is_first; /* message */
	struct tsig_stream stream; /* of those behind the first */
	unsigned nrecords; /* of the message in hand */
	struct wr w;
	uint8_t data[DNS_MSG_MAX];
};

void xfr_out_init(
    struct xfr_out *x, const struct request *query, struct hmac *hmac);
/* false: there is no room for it, and the message has to be ended first. */
bool xfr_out_add(struct xfr_out *x, const struct rr *rr);
/* Signs the message, which stands in octets; its length. */
size_t xfr_out_end(struct xfr_out *x, uint64_t now_s);

#endif
