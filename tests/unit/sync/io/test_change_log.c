/* SPDX-License-Identifier: ISC */
/* The log lines of removed records. The tests play the log and its reader. */
#define log_flush fake_flush
#define log_is_congested fake_is_congested
#define log_record fake_record
#define sock_poll fake_poll
#include "sync/io/change_log.c"

#include "conf_build.h"
#include "check.h"
#include "sync_build.h"

static struct {
	struct conf conf;
	struct session session;
	unsigned backlog; /* flushes until the congestion ends */
	unsigned nlines;
	char last_line[LOG_LINE_MAX];
} x;

uint64_t
fake_flush(void)
{
	assert_true(x.backlog > 0);
	x.backlog--;
	return 0;
}

bool
fake_is_congested(void)
{
	return x.backlog > 0;
}

void
fake_record(const char *text)
{
	x.nlines++;
	snprintf(x.last_line, sizeof(x.last_line), "%s", text);
}

void
fake_poll(struct pollfd *pfd, size_t count, uint64_t until_us)
{
	(void)pfd;
	(void)count;
	(void)until_us;
}

static void
set_up(void)
{
	memset(&x, 0, sizeof(x));
	conf_build(&x.conf, 1, NULL, 0);
	x.session.conf = &x.conf;
	x.session.zone = &sync_zone;
	x.session.usable = TARGETS_ALL;
}

static void
remove_record(struct rr rr)
{
	struct change_log log = {.text = NULL};

	assert_true(change_log_init(&log, &x.session));
	change_log_record(&log, 0, &rr, false, true);
	change_log_free(&log);
}

static void
test_reader_is_awaited_unless_the_worker_stops(void **state)
{
	(void)state;
	set_up();
	x.backlog = 2;
	remove_record(rr_of(&sync_host, "a1"));
	assert_int_equal(x.backlog, 0);

	x.backlog = 2;
	x.session.usable = TARGETS_EMPTY;
	remove_record(rr_of(&sync_host, "a1"));
	assert_int_equal(x.backlog, 2);
	assert_int_equal(x.nlines, 2);
}

static void
test_long_record_is_continued(void **state)
{
	static const uint8_t rdata[LOG_PART_LEN / 2]; /* two digits each */
	struct rr rr = rr_of(&sync_host, "x1");

	(void)state;
	set_up();
	rd_init(&rr.rdata, rdata, sizeof(rdata));
	remove_record(rr);
	assert_int_equal(x.nlines, 2);
	assert_non_null(strstr(x.last_line, ": continued: 00"));
}

static void
test_equals_sign_is_escaped_except_in_a_dhcid(void **state)
{
	(void)state;
	set_up();
	remove_record(rr_of(&sync_host, "t="));
	assert_non_null(strstr(x.last_line, "x\\061"));
	remove_record(rr_of(&sync_host, "z1"));
	assert_non_null(strstr(x.last_line, "AngxAA=="));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_reader_is_awaited_unless_the_worker_stops),
	    cmocka_unit_test(test_long_record_is_continued),
	    cmocka_unit_test(test_equals_sign_is_escaped_except_in_a_dhcid),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
