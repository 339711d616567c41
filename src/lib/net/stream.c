/* SPDX-License-Identifier: ISC */
#include "lib/net/stream.h"

#include <errno.h>
#include <string.h>

#include "lib/net/sock.h"

/* Moves the unconsumed data to the start of the buffer. */
static void
compact(uint8_t *buf, size_t *start, size_t *end)
{
	if (*start == 0)
		return;
	memmove(buf, buf + *start, *end - *start);
	*end -= *start;
	*start = 0;
}

enum stream_io
stream_fill(struct stream_in *in, int fd)
{
	ssize_t n;

	compact(in->buf, &in->start, &in->end);
	if (in->end == in->cap)
		return STREAM_OK;
	n = sock_receive(fd, in->buf + in->end, in->cap - in->end);
	if (n == 0)
		return STREAM_CLOSED;
	if (n == -1)
		return sock_is_transient(errno) ? STREAM_AGAIN : STREAM_ERROR;
	in->end += (size_t)n;
	return STREAM_OK;
}

const uint8_t *
stream_next(struct stream_in *in, size_t *len)
{
	const uint8_t *next = in->buf + in->start;
	size_t have = in->end - in->start;

	if (have < STREAM_PREFIX_LEN)
		return NULL;
	*len = (size_t)next[0] << 8 | next[1];
	if (have - STREAM_PREFIX_LEN < *len)
		return NULL;
	in->start += STREAM_PREFIX_LEN + *len;
	return next + STREAM_PREFIX_LEN;
}

bool
stream_has_message(const struct stream_in *in)
{
	struct stream_in copy = *in;
	size_t len;

	return stream_next(&copy, &len) != NULL;
}

bool
stream_has_data(const struct stream_in *in)
{
	return in->start != in->end;
}

bool
stream_has_space(const struct stream_out *out, size_t len)
{
	return out->cap - (out->end - out->start) >= len + STREAM_PREFIX_LEN;
}

bool
stream_put(struct stream_out *out, const uint8_t *msg, size_t len)
{
	if (!stream_has_space(out, len))
		return false;
	compact(out->buf, &out->start, &out->end);
	out->buf[out->end++] = (uint8_t)(len >> 8);
	out->buf[out->end++] = (uint8_t)len;
	memcpy(out->buf + out->end, msg, len);
	out->end += len;
	return true;
}

enum stream_io
stream_flush(struct stream_out *out, int fd)
{
	while (out->start < out->end) {
		ssize_t n =
		    sock_send(fd, out->buf + out->start, out->end - out->start);

		if (n == -1)
			return sock_is_transient(errno) ? STREAM_AGAIN
							: STREAM_ERROR;
		out->start += (size_t)n;
		out->sent += (uint64_t)n;
	}
	return STREAM_OK;
}
