/* SPDX-License-Identifier: ISC */
/*
 * Completes a client's request, with a locally built response or none, and
 * counts it exactly once. The caller releases the request's slot (slot.h).
 * Threads: the worker's main thread.
 */
#ifndef WORKER_FRONTEND_RESPOND_H
#define WORKER_FRONTEND_RESPOND_H

#include "worker/frontend/frontend.h"

/*
 * Completes a request. Sends response, unless it is NULL or rate-limited.
 * signed_s is the Unix time for its Time Signed (RFC 8945 4.2). cause is
 * STAT_NO_CAUSE or the reason for rejection. A response that cannot be built,
 * or sent over UDP, is counted as STAT_SEND_FAILED.
 */
void respond_finish(struct frontend *frontend, const struct slot *slot,
    enum counter cause, const struct response *response, uint64_t signed_s);
/* Completes a request without a response. cause is the reason to count, or
 * STAT_NO_CAUSE for an accepted update. */
void respond_drop(struct frontend *frontend, const struct slot *slot,
    enum counter cause);
/*
 * Fails a request that has passed verify_message(), and counts cause. A TCP
 * client gets SERVFAIL. A UDP client gets no response and will retry, unless
 * its zone's targets stay disabled while other zones work (silence.h).
 */
void respond_fail(struct frontend *frontend, const struct slot *slot,
    enum counter cause);
/*
 * Responds to an accepted update with rcode, unless the setting "unconfirmed"
 * (ddns-mux.conf(5)) suppresses that, and stores the result in the replay
 * cache. If is_coalesced, the result is that of an earlier update, and this one
 * counts as a retransmission.
 */
void respond_to_update(struct frontend *frontend, struct slot *slot,
    enum rcode rcode, bool is_coalesced);
/* Charges an unsigned response to the source's rate limit, and returns whether
 * it may be sent. TCP is exempt, because its source cannot be spoofed. */
bool respond_allow_unsigned(struct frontend *frontend, const struct slot *slot);

#endif
