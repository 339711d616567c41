/* SPDX-License-Identifier: ISC */
/*
 * Completes a client's request, with a locally built response or none, and
 * counts it exactly once. The caller releases the request's slot (slot.h).
 * Threads: the worker's main thread.
 */
#ifndef WORKER_FRONTEND_RESPOND_H
#define WORKER_FRONTEND_RESPOND_H

#include "worker/frontend/frontend.h"

/* Completes a request. Sends response, unless NULL or rate-limited, with Time
 * Signed signed_s. cause is STAT_NO_CAUSE or the reason for rejection. */
void respond_finish(struct frontend *frontend, const struct slot *slot,
    enum counter cause, const struct response *response, uint64_t signed_s);
/* Completes a request without a response. */
void respond_drop(
    struct frontend *frontend, const struct slot *slot, enum counter cause);
/* Fails an authenticated request. A UDP client gets no response and will retry;
 * a TCP client gets SERVFAIL. */
void respond_fail(
    struct frontend *frontend, const struct slot *slot, enum counter cause);
/* Responds to an accepted update with rcode, unless the setting "unconfirmed"
 * suppresses that, and stores the result in the replay cache. If is_coalesced,
 * the result is that of an earlier update, and this one counts as a
 * retransmission. */
void respond_to_update(struct frontend *frontend, struct slot *slot,
    enum rcode rcode, bool is_coalesced);
/* Charges an unsigned response to the source's rate limit, and returns whether
 * it may be sent. TCP is exempt, because its source cannot be spoofed. */
bool respond_allow_unsigned(struct frontend *frontend, const struct slot *slot);

#endif
