/* SPDX-License-Identifier: ISC */
/*
 * Where a client's message ends: with an answer of ours, or without one, and
 * counted once.
 * Threads: the worker's main thread.
 */
#ifndef FRONTEND_RESPOND_H
#define FRONTEND_RESPOND_H

#include "frontend/frontend.h"

/* The client gets this answer, signed at that time, or none (NULL). cause:
 * STAT_ACCEPTED, or why the message was not accepted. */
void respond_finish(struct frontend *fe, const struct slot *s,
    enum counter cause, const struct response *response, uint64_t signed_s);
/* Without an answer. */
void respond_drop(
    struct frontend *fe, const struct slot *s, enum counter cause);
/* Fails a verified request. A UDP client gets no response and will retry; a TCP
 * client gets SERVFAIL. */
void respond_fail(
    struct frontend *fe, const struct slot *s, enum counter cause);
/* An accepted update is settled for its client, who is answered once, or not at
 * all. */
void respond_to_update(
    struct frontend *fe, struct slot *s, bool is_silent, enum rcode rcode);
/* The source of an unsigned datagram may be forged: whoever has that address
 * would be flooded with our answers. */
bool respond_allow_unsigned(struct frontend *fe, const struct slot *s);

#endif
