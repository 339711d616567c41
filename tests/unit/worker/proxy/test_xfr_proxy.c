/* SPDX-License-Identifier: ISC */
/* Tests how a transfer thread waits for its socket. */
#include "worker/proxy/xfr_proxy.c"

#include "check.h"

#define WAIT_US 20000

/*
 * A job's wakeup may arrive when the thread is already running. It must not be
 * mistaken for shutdown or for a timeout.
 */
static void
test_late_wakeup_is_ignored(void **state)
{
	static struct xfr_thread c;
	uint64_t began_us;
	int fds[2];

	(void)state;
	assert_true(wakeup_init(&c.wakeup));
	assert_int_equal(sock_pipe(fds), 0);
	wakeup_begin_wait(&c.wakeup);
	wakeup_signal(&c.wakeup);
	began_us = mono_us();
	assert_false(wait_for(&c, fds[0], POLLIN, began_us + WAIT_US));
	assert_true(mono_us() - began_us >= WAIT_US);
	assert_int_equal(write(fds[1], "", 1), 1);
	assert_true(wait_for(&c, fds[0], POLLIN, MONO_NEVER));
	wakeup_stop(&c.wakeup);
	assert_false(wait_for(&c, fds[0], POLLIN, MONO_NEVER));
	sock_close(fds[0]);
	sock_close(fds[1]);
	wakeup_free(&c.wakeup);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_late_wakeup_is_ignored),
	};

	return cmocka_run_group_tests_name("xfr_proxy", tests, NULL, NULL);
}
