/* SPDX-License-Identifier: ISC */
/* Tests TCP framing with arbitrary segmentation and with full buffers. */
#include "lib/net/stream.h"

#include <sys/socket.h>

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "check.h"

static const size_t lengths[] = {5, 0, 1, 300, 12, 255, 256, 0, 2};

#define NMESSAGES NELEM(lengths)

struct stream {
	int fds[2]; /* the peer has fds[1] */
	struct stream_in in;
	struct stream_out out;
};

/* Fills data with a pattern derived from the offset and the message index. */
static void
fill_message(uint8_t *data, size_t len, size_t which)
{
	size_t i;

	for (i = 0; i < len; i++)
		data[i] = (uint8_t)(i + i / 251 + 7 * which);
}

static size_t
put_frame(uint8_t *data, size_t len, size_t which)
{
	data[0] = (uint8_t)(len >> 8);
	data[1] = (uint8_t)len;
	fill_message(data + STREAM_PREFIX_LEN, len, which);
	return STREAM_PREFIX_LEN + len;
}

static size_t
build_stream(uint8_t *data)
{
	size_t i, len = 0;

	for (i = 0; i < NMESSAGES; i++)
		len += put_frame(data + len, lengths[i], i);
	return len;
}

static void
open_stream(struct stream *s, size_t out_cap)
{
	int i;

	memset(s, 0, sizeof(*s));
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, s->fds), 0);
	for (i = 0; i < 2; i++)
		assert_int_equal(fcntl(s->fds[i], F_SETFL, O_NONBLOCK), 0);
	s->in.cap = STREAM_FRAME_MAX;
	s->in.buf = malloc(s->in.cap);
	s->out.cap = out_cap;
	s->out.buf = malloc(out_cap);
	assert_true(s->in.buf != NULL && s->out.buf != NULL);
}

static void
close_stream(struct stream *s)
{
	close(s->fds[0]);
	if (s->fds[1] != -1)
		close(s->fds[1]);
	free(s->in.buf);
	free(s->out.buf);
}

static void
peer_sends(struct stream *s, const uint8_t *data, size_t len)
{
	assert_int_equal(send(s->fds[1], data, len, 0), (ssize_t)len);
}

/* Checks all buffered messages, and returns the running total. */
static size_t
check_messages(const char *row, struct stream *s, size_t seen)
{
	uint8_t want[512];
	const uint8_t *msg;
	size_t len;

	while ((msg = stream_next(&s->in, &len)) != NULL) {
		check_row(row, seen < NMESSAGES);
		fill_message(want, lengths[seen], seen);
		check_row_octets(row, msg, len, want, lengths[seen]);
		seen++;
	}
	return seen;
}

/* Returns the number of complete messages in the first len bytes. */
static size_t
count_complete(size_t len)
{
	size_t i, at = 0;

	for (i = 0; i < NMESSAGES; i++) {
		at += STREAM_PREFIX_LEN + lengths[i];
		if (at > len)
			return i;
	}
	return i;
}

static void
check_part(const char *row, struct stream *s, const uint8_t *data, size_t from,
    size_t to)
{
	size_t seen = count_complete(from), i, at = 0;

	if (from < to) {
		peer_sends(s, data + from, to - from);
		check_row_int(row, stream_fill(&s->in, s->fds[0]), STREAM_OK);
	}
	seen = check_messages(row, s, seen);
	check_row_int(row, seen, count_complete(to));
	for (i = 0; i < seen; i++)
		at += STREAM_PREFIX_LEN + lengths[i];
	check_row(row, !stream_has_message(&s->in));
	check_row_int(row, stream_has_data(&s->in), at != to);
	check_row_int(row, stream_fill(&s->in, s->fds[0]), STREAM_AGAIN);
}

/* Splits the stream into three segments at varying offsets. */
static void
test_segments_are_reassembled(void **state)
{
	uint8_t data[2048];
	size_t len = build_stream(data), i, j;
	struct stream s;
	char row[40];

	(void)state;
	open_stream(&s, 1);
	for (i = 0; i <= len; i++) {
		/* Try all offsets near the first split, then a sample. */
		for (j = i; j <= len; j += j < i + 20 ? 1 : 41) {
			snprintf(row, sizeof(row), "cut at %zu, %zu", i, j);
			check_part(row, &s, data, 0, i);
			check_part(row, &s, data, i, j);
			check_part(row, &s, data, j, len);
		}
	}
	close_stream(&s);
}

static void
test_single_bytes_are_reassembled(void **state)
{
	uint8_t data[2048];
	size_t len = build_stream(data), i;
	struct stream s;
	char row[40];

	(void)state;
	open_stream(&s, 1);
	for (i = 0; i < len; i++) {
		snprintf(row, sizeof(row), "octet %zu", i);
		check_part(row, &s, data, i, i + 1);
	}
	close_stream(&s);
}

/* EOF at any offset preserves the complete messages before it. */
static void
test_eof_keeps_complete_messages(void **state)
{
	uint8_t data[2048];
	size_t len = build_stream(data), i, at, k;
	struct stream s;
	char row[40];

	(void)state;
	for (i = 0; i <= len; i++) {
		snprintf(row, sizeof(row), "end at %zu", i);
		open_stream(&s, 1);
		if (i > 0)
			peer_sends(&s, data, i);
		close(s.fds[1]);
		s.fds[1] = -1;
		if (i > 0)
			check_row_int(row, stream_fill(&s.in, s.fds[0]),
			    STREAM_OK);
		check_row_int(row, check_messages(row, &s, 0),
		    count_complete(i));
		check_row_int(row, stream_fill(&s.in, s.fds[0]), STREAM_CLOSED);
		for (k = at = 0; k < count_complete(i); k++)
			at += STREAM_PREFIX_LEN + lengths[k];
		check_row_int(row, stream_has_data(&s.in), at != i);
		close_stream(&s);
	}
}

static void
test_read_error_is_reported(void **state)
{
	struct stream s;

	(void)state;
	open_stream(&s, 1);
	check_row_int("nothing yet", stream_fill(&s.in, s.fds[0]),
	    STREAM_AGAIN);
	check_row("nothing yet", !stream_has_data(&s.in));
	check_row_int("no descriptor", stream_fill(&s.in, -1), STREAM_ERROR);
	check_row_int("no descriptor", errno, EBADF);
	close_stream(&s);
}

/* Maximum-size messages alternate with short ones. */
static void
test_largest_messages_arrive(void **state)
{
	static const size_t lens[] = {65535, 1, 65535, 0, 65534};
	static uint8_t data[4 * STREAM_FRAME_MAX], want[65535];
	size_t len = 0, sent = 0, seen = 0, msg_len, i;
	const uint8_t *msg;
	struct stream s;

	(void)state;
	open_stream(&s, 1);
	for (i = 0; i < NELEM(lens); i++)
		len += put_frame(data + len, lens[i], i);
	while (seen < NELEM(lens)) {
		ssize_t n = send(s.fds[1], data + sent, len - sent, 0);
		enum stream_io io;

		sent += n > 0 ? (size_t)n : 0;
		io = stream_fill(&s.in, s.fds[0]);
		check_row("longest", io == STREAM_OK || io == STREAM_AGAIN);
		check_row("longest", io == STREAM_OK || sent < len);
		while ((msg = stream_next(&s.in, &msg_len)) != NULL) {
			fill_message(want, lens[seen], seen);
			check_row_octets("longest", msg, msg_len, want,
			    lens[seen]);
			seen++;
		}
	}
	check_row("longest", !stream_has_data(&s.in));
	close_stream(&s);
}

/* Reading pauses while the input buffer is full, and no data is lost. */
static void
test_full_buffer_pauses_reading(void **state)
{
	static uint8_t data[STREAM_FRAME_MAX + 100];
	size_t len = put_frame(data, 65535, 3), msg_len;
	struct stream s;

	(void)state;
	open_stream(&s, 1);
	memset(data + len, 0, sizeof(data) - len);
	memcpy(s.in.buf, data, len);
	s.in.end = len;
	peer_sends(&s, data + len, 100);
	check_row_int("full", stream_fill(&s.in, s.fds[0]), STREAM_OK);
	check_row_int("full", s.in.end, STREAM_FRAME_MAX);
	check_row("full", stream_next(&s.in, &msg_len) != NULL);
	check_row_int("full", msg_len, 65535);
	check_row("full", stream_next(&s.in, &msg_len) == NULL);
	check_row_int("emptied", stream_fill(&s.in, s.fds[0]), STREAM_OK);
	check_row_int("emptied", s.in.end - s.in.start, 100);
	check_row("emptied", stream_next(&s.in, &msg_len) == s.in.buf + 2);
	check_row_int("emptied", msg_len, 0);
	close_stream(&s);
}

/* State for sending messages of varying length to a slow reader. */
struct slow {
	struct stream s;
	size_t which, len; /* the next message to queue */
	size_t got_which, got_len, got_at; /* the octet expected next */
	uint64_t total;
};

static void
read_some(struct slow *o, size_t max)
{
	static uint8_t buf[8192], want[STREAM_FRAME_MAX];
	ssize_t n = recv(o->s.fds[1], buf, max, 0), i;

	for (i = 0; i < n; i++) {
		if (o->got_at == 0)
			(void)put_frame(want, o->got_len, o->got_which);
		if (buf[i] != want[o->got_at])
			fail_msg("message %zu octet %zu differs", o->got_which,
			    o->got_at);
		o->got_at++;
		o->total++;
		if (o->got_at < STREAM_PREFIX_LEN + o->got_len)
			continue;
		o->got_at = 0;
		o->got_which++;
		o->got_len = o->got_len * 3 % 2999;
	}
}

static void
put_all(struct slow *o)
{
	uint8_t msg[3000];

	while (stream_has_space(&o->s.out, o->len)) {
		fill_message(msg, o->len, o->which);
		stream_put(&o->s.out, msg, o->len);
		o->which++;
		o->len = o->len * 3 % 2999;
	}
}

static void
test_slow_reader_loses_nothing(void **state)
{
	struct slow o = {.len = 1, .got_len = 1};
	size_t round, blocked = 0;

	(void)state;
	open_stream(&o.s, 40000);
	for (round = 0; round < 3000; round++) {
		enum stream_io io;

		put_all(&o);
		io = stream_flush(&o.s.out, o.s.fds[0]);
		check_row("flush", io == STREAM_OK || io == STREAM_AGAIN);
		check_row_int("flush", io == STREAM_OK,
		    o.s.out.start == o.s.out.end);
		blocked += io == STREAM_AGAIN;
		read_some(&o, 1 + round * 37 % 8192);
	}
	check_row("the socket was full", blocked > 100);
	while (stream_flush(&o.s.out, o.s.fds[0]) == STREAM_AGAIN)
		read_some(&o, 8192);
	while (o.got_which < o.which)
		read_some(&o, 8192);
	check_row_int("all sent", o.s.out.sent, o.total);
	check_row_int("nothing to do", stream_flush(&o.s.out, o.s.fds[0]),
	    STREAM_OK);
	close_stream(&o.s);
}

static const struct {
	const char *name;
	size_t start, end, len;
	bool has_space;
} space_cases[] = {
    {"empty, exact", 0, 0, 98, true},
    {"empty, one more", 0, 0, 99, false},
    {"empty, nothing", 0, 0, 0, true},
    {"queued, exact", 0, 50, 48, true},
    {"queued, one more", 0, 50, 49, false},
    {"sent in part, exact", 30, 50, 78, true},
    {"sent in part, one more", 30, 50, 79, false},
    {"at the end, sent", 100, 100, 98, true},
    {"at the end, last octet unsent", 99, 100, 97, true},
    {"full but for the length", 0, 98, 0, true},
    {"full but for one", 0, 99, 0, false},
    {"full", 0, 100, 0, false},
    {"longest", 0, 0, 65535, false},
};

static void
test_output_capacity_is_exact(void **state)
{
	uint8_t msg[100], want[200];
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(space_cases); i++) {
		struct stream_out out = {.buf = malloc(100),
		    .cap = 100,
		    .start = space_cases[i].start,
		    .end = space_cases[i].end};
		size_t queued = out.end - out.start;

		assert_non_null(out.buf);
		fill_message(out.buf, 100, 1);
		check_row_int(space_cases[i].name,
		    stream_has_space(&out, space_cases[i].len),
		    space_cases[i].has_space);
		if (space_cases[i].has_space) {
			memcpy(want, out.buf + out.start, queued);
			(void)put_frame(want + queued, space_cases[i].len, 2);
			fill_message(msg, space_cases[i].len, 2);
			stream_put(&out, msg, space_cases[i].len);
			check_row_octets(space_cases[i].name,
			    out.buf + out.start, out.end - out.start, want,
			    queued + STREAM_PREFIX_LEN + space_cases[i].len);
		}
		free(out.buf);
	}
}

/* Writing to a closed connection fails with EPIPE, without SIGPIPE. */
static void
test_broken_pipe_raises_no_signal(void **state)
{
	struct stream s;

	(void)state;
	assert_true(signal(SIGPIPE, SIG_DFL) != SIG_ERR);
	open_stream(&s, 100);
	close(s.fds[1]);
	s.fds[1] = -1;
	stream_put(&s.out, (const uint8_t *)"abc", 3);
	check_row_int("gone", stream_flush(&s.out, s.fds[0]), STREAM_ERROR);
	check_row_int("gone", errno, EPIPE);
	check_row_int("gone", s.out.sent, 0);
	close_stream(&s);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_segments_are_reassembled),
	    cmocka_unit_test(test_single_bytes_are_reassembled),
	    cmocka_unit_test(test_eof_keeps_complete_messages),
	    cmocka_unit_test(test_read_error_is_reported),
	    cmocka_unit_test(test_largest_messages_arrive),
	    cmocka_unit_test(test_full_buffer_pauses_reading),
	    cmocka_unit_test(test_slow_reader_loses_nothing),
	    cmocka_unit_test(test_output_capacity_is_exact),
	    cmocka_unit_test(test_broken_pipe_raises_no_signal),
	};

	return cmocka_run_group_tests_name("stream", tests, NULL, NULL);
}
