/* SPDX-License-Identifier: ISC */
/*
 * DNS messages on a TCP stream: two octets of length, then the message
 * (RFC 1035 4.2.2). Bytes only, in buffers of a fixed size.
 * Owner: the caller gives and keeps the memory. Threads: one per stream.
 * Errors: enum stream_io.
 */
#ifndef NET_STREAM_H
#define NET_STREAM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define STREAM_PREFIX_LEN 2
#define STREAM_FRAME_MAX (STREAM_PREFIX_LEN + 65535)

enum stream_io {
	STREAM_OK, /* something moved, or there was nothing to do */
	STREAM_AGAIN, /* poll first */
	STREAM_CLOSED, /* end of file from the peer */
	STREAM_ERROR /* errno says which */
};

/* Received octets that no message has been made of yet are
 * buf[start, end). cap is at least STREAM_FRAME_MAX. */
struct stream_in {
	uint8_t *buf;
	size_t cap;
	size_t start;
	size_t end;
};

/* Octets still to be sent are buf[start, end). */
struct stream_out {
	uint8_t *buf;
	size_t cap;
	size_t start;
	size_t end;
	uint64_t sent; /* octets since the stream began */
};

/* Reads once. What stream_next gave before is overwritten. */
enum stream_io stream_fill(struct stream_in *in, int fd);
/* The next whole message, or NULL. */
const uint8_t *stream_next(struct stream_in *in, size_t *len);
/* Is there one? */
bool stream_has_message(const struct stream_in *in);
/* Is there anything, be it a part of one? */
bool stream_has_data(const struct stream_in *in);

/* Room for a message of len octets, behind what is queued? */
bool stream_has_space(const struct stream_out *out, size_t len);
/* Queues it; false: there is no room. */
bool stream_put(struct stream_out *out, const uint8_t *msg, size_t len);
/* STREAM_OK once all is sent. */
enum stream_io stream_flush(struct stream_out *out, int fd);

#endif
