/* SPDX-License-Identifier: ISC */
/* Tests lib/base/siphash and sync/rules/name_sums, the per-name checksums of a
 * zone. */
#include "check.h"

#include "lib/base/siphash.h"
#include "sync/rules/name_sums.h"

/* Lower the limit, so that the test can reach it. */
#undef NAME_SUMS_MAX
#define NAME_SUMS_MAX 16384
#include "sync/rules/name_sums.c"

#define NAMES 5000
#define NTABLES 3

/*
 * The vectors are from the SipHash paper's appendix and its authors' vectors.h.
 */
static void
test_siphash_matches_vectors(void **state)
{
	static const struct {
		size_t len;
		uint64_t hash;
	} vectors[] = {{0, 0x726fdb47dd0e0e31}, {1, 0x74f839c593dc67fd},
	    {7, 0xab0200f58b01d137}, {8, 0x93f5f5799a932462},
	    {15, 0xa129ca6149be45e5}, {63, 0x958a324ceb064572}};
	const uint64_t key[2] = {0x0706050403020100, 0x0f0e0d0c0b0a0908};
	uint8_t data[64], *copy;
	size_t i;

	(void)state;
	for (i = 0; i < sizeof(data); i++)
		data[i] = (uint8_t)i;
	for (i = 0; i < NELEM(vectors); i++) {
		copy = octets_dup(data, vectors[i].len);
		assert_true(siphash(key, copy, vectors[i].len) ==
			    vectors[i].hash);
		free(copy);
	}
}

static uint64_t
random_u64(void)
{
	static uint64_t x = 88172645463325252;

	x ^= x << 13;
	x ^= x >> 7;
	x ^= x << 17;
	return x;
}

static uint64_t names[NAMES];

static int
set_up(void **state)
{
	size_t i;

	(void)state;
	for (i = 0; i < NAMES; i++)
		names[i] = random_u64();
	names[0] = 0;
	names[1] = UINT64_MAX;
	names[2] = names[3] ^ 1;
	return 0;
}

static void
add(struct name_sums *s, size_t i, uint64_t record)
{
	assert_true(name_sums_add(s, names[i], record));
}

static void
test_sums_ignore_record_order(void **state)
{
	struct name_sums grouped = {.sums = NULL}, scattered = grouped;
	size_t i, round;

	(void)state;
	for (i = 0; i < NAMES; i++) {
		for (round = 1; round < 5; round++)
			add(&grouped, i, round * (i + 1));
	}
	for (round = 4; round > 0; round--) {
		for (i = NAMES; i-- > 0;)
			add(&scattered, i, round * (i + 1));
	}
	name_sums_finish(&grouped);
	name_sums_finish(&scattered);
	assert_int_equal(grouped.count, NAMES);
	check_row_octets("sums", grouped.sums, NAMES * sizeof(*grouped.sums),
	    scattered.sums, scattered.count * sizeof(*scattered.sums));
	for (i = 0; i < NAMES; i++)
		assert_true(name_sums_get(&grouped, names[i]) == 10 * (i + 1));
	assert_true(name_sums_get(&grouped, names[5] + 1) == 0);
	/* Memory use depends on the number of names, not of records. */
	assert_true(scattered.capacity <= 4 * NAMES);
	name_sums_free(&grouped);
	name_sums_free(&scattered);
	name_sums_finish(&grouped);
	assert_true(name_sums_get(&grouped, 0) == 0);
}

/*
 * Tries each combination of a name being absent, equal or different per table.
 */
static void
test_only_differing_names_are_kept(void **state)
{
	struct name_sums tables[NTABLES] = {{.sums = NULL}};
	size_t i, t, nwanted = 0, n;

	(void)state;
	for (i = 0; i < NAMES; i++) {
		unsigned has = i % 8, other = i / 8 % 8;

		for (t = 0; t < NTABLES; t++) {
			if ((has >> t & 1) != 0)
				add(&tables[t], i, 1 + (other >> t & 1));
		}
		nwanted += has != 0 && (has != 7 || (other != 0 && other != 7));
	}
	for (t = 0; t < NTABLES; t++)
		name_sums_finish(&tables[t]);
	n = name_sums_keep_different(tables, NTABLES);
	assert_int_equal(n, nwanted);
	for (i = 0; i < NAMES; i++) {
		unsigned has = i % 8, other = i / 8 % 8;
		bool is_wanted = has != 7 || (other != 0 && other != 7);

		for (t = 0; t < NTABLES; t++)
			assert_true(name_sums_get(&tables[t], names[i]) ==
				    (is_wanted && (has >> t & 1) != 0
					    ? 1 + (other >> t & 1)
					    : 0));
	}
	for (t = 0; t < NTABLES; t++)
		name_sums_free(&tables[t]);
	assert_int_equal(name_sums_keep_different(tables, NTABLES), 0);
}

static void
test_name_count_is_limited(void **state)
{
	struct name_sums s = {.sums = NULL};
	size_t n = 0;

	(void)state;
	while (name_sums_add(&s, random_u64(), 1))
		n++;
	assert_int_equal(n, NAME_SUMS_MAX);
	name_sums_free(&s);
}

static void
test_many_scattered_records_of_a_name_are_merged(void **state)
{
	struct name_sums s = {.sums = NULL};
	size_t i;

	(void)state;
	for (i = 0; i <= INSERTION_SORT_MAX; i++) {
		add(&s, 0, 1);
		add(&s, 1, 1);
	}
	name_sums_finish(&s);
	assert_int_equal(name_sums_get(&s, names[0]), INSERTION_SORT_MAX + 1);
	name_sums_free(&s);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_siphash_matches_vectors),
	    cmocka_unit_test(test_sums_ignore_record_order),
	    cmocka_unit_test(test_only_differing_names_are_kept),
	    cmocka_unit_test(test_name_count_is_limited),
	    cmocka_unit_test(test_many_scattered_records_of_a_name_are_merged),
	};

	return cmocka_run_group_tests_name("name_sums", tests, set_up, NULL);
}
