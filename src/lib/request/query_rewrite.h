/* SPDX-License-Identifier: ISC */
/*
 * Builds the query sent to a target, and rewrites its response for the client
 * (RFC 1035 4.1, RFC 2181 9, RFC 6891 6.1, RFC 8945 5.3). No I/O.
 */
#ifndef LIB_REQUEST_QUERY_REWRITE_H
#define LIB_REQUEST_QUERY_REWRITE_H

#include "lib/request/request.h"

/* Returns whether the QTYPE is AXFR or IXFR. */
bool query_rewrite_is_transfer(const struct request *req);

/*
 * Writes the question section of msg and, if msg uses EDNS, an OPT record with
 * the same DO bit (RFC 1035 4.1.2, RFC 3225 3). Sets writer->failed on
 * overflow.
 */
void query_rewrite_request(struct wr *writer, const struct msg *msg);

/*
 * Returns the maximum length in octets of the UDP response to a query
 * (RFC 6891 6.2.3). For an unsigned ANY query it is 0, which forces TCP and
 * prevents amplification.
 */
size_t query_rewrite_response_limit(const struct request *req);

/* Returns whether a response has sync metadata in its answer section, to which
 * a CNAME or DNAME can lead. Returns false for a malformed response. */
bool query_rewrite_reveals_metadata(const struct conf *conf,
    const uint8_t *wire, size_t len);

/*
 * Cuts a response off, in place, before its first record that the client may
 * not read. A target adds such records if an alias, or the host in an MX, SRV
 * or NS record, is in another of its zones. wire holds DNS_MSG_MAX bytes, len
 * of them used. Returns the new length, or 0 if it does not fit. A malformed
 * response is unchanged.
 */
size_t query_rewrite_remove_foreign(const struct request *req, uint8_t *wire,
    size_t len);

/*
 * Rewrites a target's authenticated response in place: restores the client's
 * ID, and signs with hmac if the query was signed. If it exceeds limit octets,
 * omits the additional section or sets TC (RFC 2181 9). now_s is Unix time.
 * wire holds DNS_MSG_MAX bytes, len of them used. Returns the new length, or 0
 * if parsing or signing fails.
 */
size_t query_rewrite_response(const struct request *req, struct hmac *hmac,
    uint64_t now_s, size_t limit, uint8_t *wire, size_t len);

#endif
