/* SPDX-License-Identifier: ISC */
/*
 * DNS over TCP framing in fixed-size buffers: a two-octet length precedes each
 * message (RFC 1035 4.2.2).
 * Ownership: the caller provides the buffers. Threads: no locking.
 * Errors: enum stream_io.
 */
#ifndef LIB_NET_STREAM_H
#define LIB_NET_STREAM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define STREAM_PREFIX_LEN 2
#define STREAM_FRAME_MAX (STREAM_PREFIX_LEN + 65535)

/* The result of reading from or writing to a connection. */
enum stream_io {
	STREAM_OK, /* data was transferred, or there was nothing to do */
	STREAM_AGAIN, /* would block */
	STREAM_CLOSED, /* end of file from the peer */
	STREAM_ERROR /* see errno */
};

/* Input: buf[start, end) is unconsumed. cap is at least STREAM_FRAME_MAX. */
struct stream_in {
	uint8_t *buf;
	size_t cap;
	size_t start;
	size_t end;
};

/* Output: buf[start, end) is unsent. */
struct stream_out {
	uint8_t *buf;
	size_t cap;
	size_t start;
	size_t end;
	uint64_t sent; /* total bytes */
};

/*
 * Reads from fd once, unless the buffer is full. Invalidates the pointers that
 * stream_next() has returned. Returns STREAM_AGAIN if no data is waiting,
 * STREAM_CLOSED at end of file, and STREAM_ERROR with errno on failure.
 */
enum stream_io stream_fill(struct stream_in *in, int fd);
/*
 * Consumes the next message, and returns it without its length prefix
 * (RFC 1035 4.2.2). Its *len bytes are valid until stream_fill(). Returns NULL
 * if no complete message is buffered.
 */
const uint8_t *stream_next(struct stream_in *in, size_t *len);
/* Returns whether a complete message is buffered. */
bool stream_has_message(const struct stream_in *in);
/* Returns whether any input is buffered, including a partial message. */
bool stream_has_data(const struct stream_in *in);

/* Returns whether a message of len bytes can be queued. */
bool stream_has_space(const struct stream_out *out, size_t len);
/* Queues a copy of msg, of at most 65535 bytes, with its length prefix
 * (RFC 1035 4.2.2). Returns false if it does not fit. */
bool stream_put(struct stream_out *out, const uint8_t *msg, size_t len);
/* Sends queued data. Returns STREAM_OK when none is left, STREAM_AGAIN if the
 * socket is full, and STREAM_ERROR with errno on failure. */
enum stream_io stream_flush(struct stream_out *out, int fd);

#endif
