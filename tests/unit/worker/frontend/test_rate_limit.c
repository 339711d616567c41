/* SPDX-License-Identifier: ISC */
/* Tests the per-source rate limit. */
#include "worker/frontend/rate_limit.h"

#include "check.h"

#define SECOND_US 1000000
#define START_US 5000000000

static struct rate_limit limiter;

static struct addr
source_of(const char *text)
{
	struct addr a;

	assert_true(addr_parse(text, 53, &a));
	return a;
}

/* Makes count requests, and returns how many are allowed. */
static unsigned
count_allowed(const char *source, unsigned per_second, unsigned count,
    uint64_t now_us)
{
	struct addr a = source_of(source);
	unsigned n = 0;

	while (count-- > 0)
		n += rate_limit_allow(&limiter, per_second, &a, now_us);
	return n;
}

static int
reset(void **state)
{
	(void)state;
	memset(&limiter, 0, sizeof(limiter));
	return 0;
}

static void
test_limit_resets_each_second(void **state)
{
	static const struct {
		const char *name;
		uint64_t at_us;
		unsigned want;
	} rows[] = {
	    {"first", START_US, 10},
	    {"in the same second", START_US + SECOND_US - 1, 0},
	    {"next", START_US + SECOND_US, 10},
	    {"exhausted again", START_US + SECOND_US + 1, 0},
	    {"long after", START_US + 1000 * (uint64_t)SECOND_US, 10},
	};
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++)
		check_row_int(rows[i].name,
		    count_allowed("192.0.2.1", 10, 1000, rows[i].at_us),
		    rows[i].want);
}

/* The monotonic clock may start at 0. */
static void
test_limit_applies_at_time_zero(void **state)
{
	(void)state;
	assert_int_equal(count_allowed("192.0.2.1", 10, 100, 0), 10);
	assert_int_equal(count_allowed("192.0.2.1", 10, 100, SECOND_US), 10);
}

static void
test_limit_is_per_source(void **state)
{
	static const struct {
		const char *source;
		unsigned want;
	} rows[] = {
	    {"192.0.2.1", 5},
	    {"192.0.2.2", 5},
	    {"192.0.2.1:1", 0}, /* the port is ignored */
	    {"[2001:db8::1]", 5},
	    {"[2001:db8::ffff:1]", 0}, /* same /64 */
	    {"[2001:db8:0:1::1]", 5},
	};
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++)
		check_row_int(rows[i].source,
		    count_allowed(rows[i].source, 5, 20, START_US),
		    rows[i].want);
}

/* Consecutive addresses, one per bucket, must use at least half the buckets. */
static void
test_sources_spread_over_buckets(void **state)
{
	char text[32];
	unsigned i, served = 0;

	(void)state;
	for (i = 0; i < RATE_LIMIT_BUCKETS; i++) {
		snprintf(text, sizeof(text), "192.0.%u.%u", i / 256, i % 256);
		served += count_allowed(text, 1, 2, START_US);
	}
	assert_true(served >= RATE_LIMIT_BUCKETS / 2);
	assert_true(served <= RATE_LIMIT_BUCKETS);
}

/*
 * Sources that collide under one hash secret do not under another, so an
 * attacker cannot choose an address that shares a victim's bucket.
 */
static void
test_collisions_depend_on_secret(void **state)
{
	char text[32];
	unsigned i = 0;

	(void)state;
	do {
		assert_true(i < 65536);
		reset(state);
		snprintf(text, sizeof(text), "198.51.%u.%u", i / 256, i % 256);
		assert_int_equal(count_allowed("192.0.2.1", 1, 1, START_US), 1);
		i++;
	} while (count_allowed(text, 1, 1, START_US) == 1);
	reset(state);
	limiter.secret[0] = 1;
	assert_int_equal(count_allowed("192.0.2.1", 1, 1, START_US), 1);
	assert_int_equal(count_allowed(text, 1, 1, START_US), 1);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(test_limit_resets_each_second, reset),
	    cmocka_unit_test_setup(test_limit_applies_at_time_zero, reset),
	    cmocka_unit_test_setup(test_limit_is_per_source, reset),
	    cmocka_unit_test_setup(test_sources_spread_over_buckets, reset),
	    cmocka_unit_test(test_collisions_depend_on_secret),
	};

	return cmocka_run_group_tests_name("rate_limit", tests, NULL, NULL);
}
