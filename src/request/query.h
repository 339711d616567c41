/* SPDX-License-Identifier: ISC */
/*
 * A client's question: what is sent to a target, and what the client gets
 * of its response. Whether it may be asked is said by frontend/verify.h.
 * Threads: the worker's main thread; query_write any.
 * RFC 1035 4.1, 2181 9, 6891 6.1, 8945 5.3.
 */
#ifndef REQUEST_QUERY_H
#define REQUEST_QUERY_H

#include "request/request.h"

/* AXFR, IXFR */
bool query_is_transfer(const struct request *req);

/* The question section, and an OPT record if the client sent one: its version
 * and DO are meant for whoever answers. */
void query_write(struct wr *w, const struct msg *m);

/* How large an answer this client takes by UDP. The source of an unsigned
 * datagram may be forged, and ANY has the longest answers: that is for TCP. */
size_t query_response_limit(const struct request *req);

/*
 * Makes of a target's answer, in place, the one that the client gets: with its
 * ID, and signed with its key (hmac) if the question was. Sections, RCODE and
 * AA are the target's. Above the limit the client gets TC, and asks by TCP.
 * Returns its length; 0 if crypto fails. octets: DNS_MSG_MAX of them,
 * of which len are an answer that forward_check_response has found authentic.
 */
size_t query_rewrite_response(const struct request *req, struct hmac *hmac,
    uint64_t now_s, size_t limit, uint8_t *wire, size_t len);

#endif
