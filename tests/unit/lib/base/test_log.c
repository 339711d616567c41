/* SPDX-License-Identifier: ISC */
/* Tests the log's rate limit, its packets and its queue. */
#include "lib/base/log.h"

#include "check.h"
#include "lib/net/sock.h"

static void
log_rate_counts_suppressed_lines(void **state)
{
	struct log_rate rate = {0};
	unsigned suppressed = 99;

	(void)state;
	assert_true(log_rate_allow(&rate, 5, &suppressed));
	assert_int_equal(suppressed, 0);
	assert_false(log_rate_allow(&rate, 5, &suppressed));
	assert_false(log_rate_allow(&rate, 10000004, &suppressed));
	assert_true(log_rate_allow(&rate, 10000005, &suppressed));
	assert_int_equal(suppressed, 2);
	assert_false(log_rate_allow(&rate, 10000006, &suppressed));
	assert_true(log_rate_allow(&rate, 90000000, &suppressed));
	assert_int_equal(suppressed, 1);
	assert_true(log_rate_allow(&rate, 190000000, &suppressed));
	assert_int_equal(suppressed, 0);
}

/* A worker's log packet is either rejected or made printable. */
static void
test_log_packets_are_sanitised(void **state)
{
	struct log_packet p;
	size_t head = offsetof(struct log_packet, text), i;
	char text[LOG_LINE_MAX];

	(void)state;
	memset(&p, 'x', sizeof(p));
	for (i = 0; i < 256; i++) {
		p.kind = (uint8_t)i;
		assert_int_equal(log_packet_text(&p, head + 5, text),
		    i <= LEVEL_DEBUG || i == LOG_RECORD || i == LOG_DROPPED);
	}
	p.kind = LEVEL_INFO;
	assert_false(log_packet_text(&p, 0, text));
	assert_false(log_packet_text(&p, head, text));
	assert_true(log_packet_text(&p, head + 1, text));
	assert_string_equal(text, "x");
	assert_true(log_packet_text(&p, sizeof(p) - 1, text));
	assert_int_equal(strlen(text), LOG_LINE_MAX - 1);
	assert_false(log_packet_text(&p, sizeof(p),
	    text)); /* no space for NUL */
	for (i = 0; i < 256; i++) {
		p.text[0] = (char)i;
		assert_true(log_packet_text(&p, head + 1, text));
		assert_int_equal(text[0], i >= 0x20 && i < 0x7f ? (int)i : '?');
	}
}

/* Every line is either delivered, in order, or counted and reported. The queue
 * is refilled while it drains, so that it wraps around. */
static void
test_log_queue_accounts_for_every_line(void **state)
{
	unsigned long sent = 0, received = 0, reported = 0, last = 0, number;
	char text[LOG_LINE_MAX], *end;
	struct log_packet p;
	int fds[2];
	ssize_t n;

	(void)state;
	assert_int_equal(sock_packet_pair(fds), 0);
	log_to_channel(fds[1]);
	while (log_dropped() < 10)
		log_error("%0900lu", ++sent);
	assert_true(sent > 4000);
	do {
		while ((n = recv(fds[0], &p, sizeof(p), 0)) > 0) {
			assert_true(log_packet_text(&p, (size_t)n, text));
			number = strtoul(text, &end, 10);
			if (p.kind == LOG_DROPPED) {
				reported += number;
				continue;
			}
			assert_int_equal(end - text, 900);
			assert_true(number > last);
			last = number;
			if (++received < 10000)
				log_error("%0900lu", ++sent);
		}
	} while (log_flush() != UINT64_MAX ||
		 recv(fds[0], &p, sizeof(p), MSG_PEEK) > 0);
	assert_int_equal(reported, log_dropped());
	assert_int_equal(received + reported, sent);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(log_rate_counts_suppressed_lines),
	    cmocka_unit_test(test_log_packets_are_sanitised),
	    cmocka_unit_test(test_log_queue_accounts_for_every_line),
	};

	return cmocka_run_group_tests_name("log", tests, NULL, NULL);
}
