/* SPDX-License-Identifier: ISC */
/*
 * Packs records into the signed messages of an outgoing zone transfer
 * (RFC 5936, RFC 8945 5.3.1). IXFR gets the full zone (RFC 1995 4), because the
 * targets' serials are unrelated.
 * Ownership: the caller. Threads: no locking; needs its own HMAC context.
 */
#ifndef WORKER_PROXY_XFR_OUT_H
#define WORKER_PROXY_XFR_OUT_H

#include "lib/dns/tsig_stream.h"
#include "lib/request/request.h"

/* One outgoing zone transfer, and its current message. */
struct xfr_out {
	const struct request *query;
	struct hmac *hmac; /* for the client's key */
	bool is_first; /* the first message is not yet finished */
	struct tsig_stream stream; /* signs the subsequent messages */
	unsigned nrecords; /* in the current message */
	struct wr w;
	uint8_t data[DNS_MSG_MAX];
};

/*
 * Starts the response to a signed AXFR or IXFR query (RFC 5936 2.2, RFC 1995
 * 4). hmac is the context of the client's key. query and hmac must outlive the
 * transfer.
 */
void xfr_out_init(struct xfr_out *transfer, const struct request *query,
    struct hmac *hmac);
/*
 * Appends a record to the answer section of the current message (RFC 5936 2.2).
 * Returns false, and appends nothing, if the record does not fit. The caller
 * can try again after xfr_out_end().
 */
bool xfr_out_add(struct xfr_out *transfer, const struct rr *rr);
/*
 * Finishes the message in transfer->data, and signs it with the Unix time now_s
 * (RFC 8945 5.3.1). The message stays valid until the next xfr_out_add().
 * Returns its length in octets, or 0 if signing fails.
 */
size_t xfr_out_end(struct xfr_out *transfer, uint64_t now_s);

#endif
