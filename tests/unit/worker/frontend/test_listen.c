/* SPDX-License-Identifier: ISC */
/* Tests which senders count as the daemon's own host. */
#include "worker/frontend/listen.h"

#include "check.h"

static void
test_own_host_is_recognised(void **state)
{
	static const char *const listeners[] = {
	    "192.0.2.1:53", "[2001:db8::1]:53", "0.0.0.0:54"};
	static const struct {
		const char *name, *from;
		const char *to; /* NULL if unknown */
		bool is_own;
	} rows[] = {
	    {"UDP listener", "192.0.2.1:999", NULL, true},
	    {"TCP listener", "[2001:db8::1]:999", "[::1]:53", true},
	    {"destination", "192.0.2.2:999", "192.0.2.2:54", true},
	    {"to a listener", "192.0.2.3:53", "192.0.2.1:53", false},
	    {"to the wildcard", "192.0.2.3:54", "192.0.2.2:54", false},
	    {"same network", "[2001:db8::2]:53", "[2001:db8::1]:53", false},
	    {"unknown destination", "192.0.2.3:999", NULL, false},
	};
	struct listen_set set = {.count = NELEM(listeners)};
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(listeners); i++)
		assert_true(addr_parse(listeners[i], 0,
		    &set.listeners[i].addr));
	set.listeners[1].is_tcp = true;
	for (i = 0; i < NELEM(rows); i++) {
		struct addr from, to = {.sa.sa_family = AF_UNSPEC};

		assert_true(addr_parse(rows[i].from, 0, &from));
		if (rows[i].to != NULL)
			assert_true(addr_parse(rows[i].to, 0, &to));
		check_row_int(rows[i].name,
		    listen_is_own_host(&set, &from, &to), rows[i].is_own);
	}
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_own_host_is_recognised),
	};

	return cmocka_run_group_tests_name("listen", tests, NULL, NULL);
}
