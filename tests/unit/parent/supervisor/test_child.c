/* SPDX-License-Identifier: ISC */
/* Tests how the parent reads a worker's log and reports, within one process. */
#include <errno.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "check.h"
#include "lib/net/sock.h"
#include "parent/supervisor/child.h"

static void
send_lines(int fd, unsigned kind, size_t n)
{
	struct log_packet p = {.kind = (uint8_t)kind, .text = "line"};

	while (n-- > 0)
		assert_int_not_equal(
		    send(fd, &p, offsetof(struct log_packet, text) + 4, 0), -1);
}

static size_t
count_lines(int fd)
{
	struct log_packet p;
	size_t n = 0;

	while (recv(fd, &p, sizeof(p), 0) > 0)
		n++;
	return n;
}

/* A compromised worker cannot fill the disk with log messages. */
static void
test_worker_log_is_rate_limited(void **state)
{
	struct child child;
	int from[2], to[2];

	(void)state;
	child_init(&child, 0);
	assert_int_equal(sock_packet_pair(from), 0);
	assert_int_equal(sock_packet_pair(to), 0);
	child.log_fd = from[0];
	log_to_channel(to[1]);
	send_lines(from[1], LEVEL_INFO, 50);
	child_read(&child);
	assert_int_equal(count_lines(to[0]), 0); /* filtered by the log level */
	log_set_level(LEVEL_INFO);
	send_lines(from[1], LEVEL_INFO, 150);
	child_read(&child);
	assert_int_equal(count_lines(to[0]), 150);
	send_lines(from[1], LEVEL_ERROR, 1);
	child_read(&child);
	child.nlines = 999;
	send_lines(from[1], LEVEL_ERROR, 150);
	child_read(&child);
	assert_int_equal(count_lines(to[0]), 2);
	child.lines_until_us = 0; /* start the next interval */
	send_lines(from[1], LEVEL_ERROR, 1);
	child_read(&child);
	assert_int_equal(count_lines(to[0]), 2); /* includes the drop notice */
	assert_int_equal(log_dropped(), 149);

	/* Records are limited only by volume, and ignore the log level. */
	log_set_level(LEVEL_WARNING);
	child.nlines = 1000;
	send_lines(from[1], LOG_RECORD, 15);
	send_lines(from[1], LEVEL_ERROR, 1);
	child_read(&child);
	assert_int_equal(count_lines(to[0]), 15);
	assert_int_equal(log_dropped(), 149 + 1);
	child_read_remaining(&child);
	assert_int_equal(count_lines(to[0]), 1); /* the drop notice */
}

/* As the volume grows, verbose lines are suppressed, then all lines wait. Only
 * a worker that has to exit loses records. */
static void
test_worker_log_is_limited_in_bytes(void **state)
{
	const uint64_t megabyte = 1000000;
	struct child child;
	int from[2], to[2];

	(void)state;
	child_init(&child, 0);
	assert_int_equal(sock_packet_pair(from), 0);
	assert_int_equal(sock_packet_pair(to), 0);
	child.log_fd = from[0];
	child.msg_fd = dup(from[0]);
	log_to_channel(to[1]);
	log_set_level(LEVEL_INFO);

	child.log_empty_us = mono_us() + 55 * megabyte;
	send_lines(from[1], LEVEL_INFO, 3);
	send_lines(from[1], LOG_RECORD, 5);
	child_read(&child);
	assert_int_equal(count_lines(to[0]), 5);
	assert_true(child_log_due(&child) == UINT64_MAX);

	child.log_empty_us = mono_us() + 63 * megabyte;
	send_lines(from[1], LOG_RECORD, 5);
	child_read(&child);
	assert_int_equal(count_lines(to[0]), 0);
	assert_true(child_log_due(&child) < child.log_empty_us);
	child_drain(&child);
	child_read(&child);
	assert_int_equal(count_lines(to[0]), 5);
	assert_int_equal(log_dropped(), 3);

	child.log_empty_us = mono_us() + 100 * megabyte;
	send_lines(from[1], LOG_RECORD, 5);
	child_read(&child);
	assert_int_equal(count_lines(to[0]), 0);
	assert_int_equal(log_dropped(), 3 + 5);
}

/* A compromised worker cannot stall the parent with endless reports. A file
 * stands in for a pipe that never becomes empty. */
static void
test_report_flood_does_not_stall_parent(void **state)
{
	static const struct report report = {.type = REPORT_READY};
	enum { NREPORTS = 10000 };
	FILE *flood = tmpfile();
	struct child c;
	off_t nread;
	size_t i;

	(void)state;
	assert_non_null(flood);
	for (i = 0; i < NREPORTS; i++)
		assert_int_equal(fwrite(&report, sizeof(report), 1, flood), 1);
	assert_int_equal(fflush(flood), 0);
	child_init(&c, 0);
	c.stats_fd = fileno(flood);
	assert_int_equal(lseek(c.stats_fd, 0, SEEK_SET), 0);
	child_read(&c);
	nread = lseek(c.stats_fd, 0, SEEK_CUR) / (off_t)sizeof(report);
	assert_true(nread >= 2 && nread < NREPORTS);
	fclose(flood);
}

/* At the end of a pipe, Linux reports POLLHUP, and BSD also POLLIN. */
static void
test_end_of_reports_is_detected(void **state)
{
	static const short events[] = {POLLHUP, POLLHUP | POLLIN};
	struct pollfd pfd[CHILD_PFDS] = {{0}};
	struct child c;
	int fds[2];
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(events); i++) {
		assert_int_equal(sock_pipe(fds), 0);
		child_init(&c, 0);
		c.stats_fd = fds[0];
		close(fds[1]);
		pfd[0].revents = events[i];
		child_handle_events(&c, pfd);
		assert_int_equal(c.stats_fd, -1);
	}
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_worker_log_is_rate_limited),
	    cmocka_unit_test(test_worker_log_is_limited_in_bytes),
	    cmocka_unit_test(test_report_flood_does_not_stall_parent),
	    cmocka_unit_test(test_end_of_reports_is_detected),
	};

	return cmocka_run_group_tests_name("child", tests, NULL, NULL);
}
