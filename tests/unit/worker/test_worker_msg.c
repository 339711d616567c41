/* SPDX-License-Identifier: ISC */
/* Tests the pipe from the parent to a worker, within one process. */
#include "worker/worker_msg.h"

#include <unistd.h>

#include "check.h"
#include "lib/net/sock.h"

static void
test_messages_are_written_atomically(void **state)
{
	struct worker_msg sent = {.type = WORKER_MSG_SETTINGS}, got;
	int fds[2];
	unsigned n = 0, i;

	(void)state;
	sent.live_settings = (struct live_settings){
	    .disabled = 0x80000001, .level = LEVEL_DEBUG, .may_serve = true};
	assert_int_equal(sock_pipe(fds), 0);
	assert_int_equal(worker_msg_read(fds[0], &got), 0);
	while (worker_msg_write(fds[1], &sent))
		n++;
	assert_true(n > 1); /* the pipe is full, with no partial message */
	for (i = 0; i < n; i++) {
		assert_int_equal(worker_msg_read(fds[0], &got), 1);
		assert_int_equal(got.live_settings.disabled, 0x80000001);
		assert_true(got.live_settings.may_serve);
	}
	assert_int_equal(worker_msg_read(fds[0], &got), 0);
	close(fds[1]);
	assert_int_equal(worker_msg_read(fds[0], &got), -1);
	close(fds[0]);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_messages_are_written_atomically),
	};

	return cmocka_run_group_tests_name("worker_msg", tests, NULL, NULL);
}
