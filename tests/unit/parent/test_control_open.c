/* SPDX-License-Identifier: ISC */
/*
 * Tests control_open() against a symlink race: an attacker with write access to
 * the directory replaces the socket with a link just after bind().
 */
#include "parent/control.h"
#include "conf_build.h"
#include "check.h"

#include <sys/stat.h>
#include <sys/syscall.h>

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/conf/conf.h"

#ifdef __OpenBSD__
#define EXIT_SKIPPED 77 /* for Automake's test driver */

int
main(void)
{
	puts("skipped: the test needs syscall(2), which OpenBSD 7.5 removed");
	return EXIT_SKIPPED;
}
#else
static char directory[] = "/tmp/ddns-mux-open.XXXXXX";
static char file[64], path[64];

/* Overrides the C library's bind(), so that the attacker wins the race. */
int
bind(int fd, const struct sockaddr *sa, socklen_t len)
{
	int result = (int)syscall(SYS_bind, fd, sa, len);

	assert_int_equal(unlink(path), 0);
	assert_int_equal(symlink(file, path), 0);
	return result;
}

static void
test_symlink_is_not_followed(void **state)
{
	char none[] = "";
	struct conf conf;
	struct control control = {.fd = -1};
	struct stat st;

	(void)state;
	conf_build(&conf, 0, NULL, 0);
	conf.control_socket = path;
	conf.user = none;
	assert_non_null(mkdtemp(directory));
	snprintf(file, sizeof(file), "%s/file", directory);
	snprintf(path, sizeof(path), "%s/socket", directory);
	assert_int_not_equal(open(file, O_CREAT | O_WRONLY, 0600), -1);
	assert_true(control_open(&control, &conf));
	assert_int_not_equal(control.fd, -1);
	assert_int_equal(stat(file, &st), 0);
	assert_int_equal(st.st_mode & 0777, 0600);
	control_close(&control);
	assert_int_equal(unlink(file), 0);
	assert_int_equal(rmdir(directory), 0);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_symlink_is_not_followed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
#endif
