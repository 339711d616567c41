/* SPDX-License-Identifier: ISC */
/*
 * TSIG for multi-message responses (RFC 8945 5.3.1). Each MAC covers the prior
 * one, so messages cannot be removed, reordered or inserted. The first message
 * uses tsig_verify() or tsig_write() instead.
 *
 * Ownership: the caller; the stream needs exclusive use of the HMAC context.
 * Threads: no locking. Errors: as for tsig_verify(); all are final.
 */
#ifndef LIB_DNS_TSIG_STREAM_H
#define LIB_DNS_TSIG_STREAM_H

#include "lib/dns/tsig.h"

#define TSIG_UNSIGNED_MAX 99 /* consecutive unsigned messages */

/* The MAC chain of one response, for signing or for verification. */
struct tsig_stream {
	struct hmac *hmac;
	struct mac prior; /* MAC of the last signed message */
	unsigned nunsigned; /* messages since then, already added to hmac */
};

/* Starts verifying a stream, given the TSIG of its first message, which
 * tsig_verify() has accepted. All later MACs must have the same length. */
void tsig_stream_init_verify(struct tsig_stream *stream, struct hmac *hmac,
    const struct tsig *first);
/* Starts signing a stream, given the MAC of its first message. */
void tsig_stream_init_sign(struct tsig_stream *stream, struct hmac *hmac,
    const struct mac *first);
/* Signs the next message of a stream, which is in writer (RFC 8945 5.3.1). Sets
 * writer->failed on overflow or a libcrypto error. */
void tsig_stream_write(struct tsig_stream *stream, struct wr *writer,
    const struct tsig_params *params);
/*
 * Adds an unsigned message to the stream's next MAC (RFC 8945 5.3.1). It is
 * untrusted until a later message is authenticated. Returns TSIG_BADSIG if
 * TSIG_UNSIGNED_MAX unsigned messages directly precede it, and TSIG_FAILED if
 * libcrypto fails.
 */
enum tsig_result tsig_stream_add_unsigned(struct tsig_stream *stream,
    const uint8_t *wire, size_t len);
/*
 * Verifies the TSIG of a stream's next message (RFC 8945 5.3.1); start is the
 * record's offset. Returns TSIG_BADSIG if the MAC or its length is wrong, and
 * TSIG_FAILED if libcrypto fails.
 *
 * Time Signed is not checked: PowerDNS uses the request's time throughout a
 * long transfer, and the MAC chain already prevents replay.
 */
enum tsig_result tsig_stream_verify(struct tsig_stream *stream,
    const uint8_t *wire, size_t start, const struct tsig *tsig);

#endif
