/* SPDX-License-Identifier: ISC */
/*
 * The signatures of a zone transfer's answers. Each MAC covers the one
 * before it, so that no message can be left out, moved or put in. The first
 * answer is for tsig_verify and tsig_write; this is for all that follow it.
 * Owner: the caller; nothing else may use the hmac until the stream ends.
 * Threads: any, one per stream.
 * Errors: as of tsig_verify. After one the stream can't go on.
 * RFC 8945 5.3.1.
 */
#ifndef DNS_TSIG_STREAM_H
#define DNS_TSIG_STREAM_H

#include "dns/tsig.h"

#define TSIG_UNSIGNED_MAX 99 /* messages in a row */

struct tsig_stream {
	struct hmac *hmac;
	struct mac prior; /* of the last message that was signed */
	unsigned nunsigned; /* messages since then; hmac has their octets */
};

/* first is the record of the first answer, which has been verified. All MACs
 * have to be as long as its MAC. */
void tsig_stream_init_verify(
    struct tsig_stream *s, struct hmac *hmac, const struct tsig *first);
/* The same for a stream of our own; first is the MAC that tsig_write gave. */
void tsig_stream_init_sign(
    struct tsig_stream *s, struct hmac *hmac, const struct mac *first);
/* Signs a message of ours, which fills w from its start. */
void tsig_stream_write(
    struct tsig_stream *s, struct wr *w, const struct tsig_params *p);
/* A message without a TSIG record: authentic only once a later one is. */
enum tsig_result tsig_stream_add_unsigned(
    struct tsig_stream *s, const uint8_t *wire, size_t len);
/* A message with a TSIG record, at offset start. Its time is not compared
 * with the clock: PowerDNS signs all answers with the time of the request,
 * which a long transfer leaves behind; and the MAC ties it to the first. */
enum tsig_result tsig_stream_verify(struct tsig_stream *s, const uint8_t *wire,
    size_t start, const struct tsig *t);

#endif
