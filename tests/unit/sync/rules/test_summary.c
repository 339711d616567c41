/* SPDX-License-Identifier: ISC */
/* What the summary of a zone remembers, and its stored digests. */
#include "sync/rules/summary.h"

#include "check.h"
#include "lib/base/siphash.h"
#include "sync_build.h"

#define TARGETS 2

static struct name_hash
hash_of(const struct name *name)
{
	struct name_hash hash;

	assert_true(metadata_hash(name, &hash));
	return hash;
}

static void
add_name(struct name_sums *names, const struct name *name, const char *records)
{
	const uint64_t key[2] = {0};
	uint64_t id = siphash(key, name->data, name->len);
	struct name_hash hash = hash_of(name);

	for (; *records != '\0'; records += 2 + (records[2] == ' ')) {
		struct rr rr = rr_of(name, records);

		assert_true(summary_add(names, id, &hash, &rr));
	}
}

/* Also frees the names. */
static struct summary_sums
end_transfer(struct name_sums *names)
{
	struct summary_sums sums;

	name_sums_finish(names);
	sums = summary_sum(names);
	name_sums_free(names);
	return sums;
}

static struct summary_sums
sum_name(const struct name *name, const char *records)
{
	struct name_sums names = {0};

	add_name(&names, name, records);
	return end_transfer(&names);
}

/* The rows are successive complete passes. The apex is in another group. */
static void
test_digest_stays_until_all_copies_agree(void **state)
{
	static const struct row {
		const char *name;
		const char *copies[TARGETS];
		const char *kept; /* NULL: the group is unknown */
	} rows[] = {
	    {"never equal", {"a1", "a2"}, NULL},
	    {"equal", {"a1", "a1"}, "a1"},
	    {"the second is edited", {"a1", "a2"}, "a1"},
	    {"the first is edited", {"a2", "a1"}, "a1"},
	    {"both are edited", {"a2", "a3"}, "a1"},
	    {"both are edited alike", {"a1 t1", "t1 a1"}, "a1 t1"},
	    {"another TTL", {"A1 t1", "a1 t1"}, "a1 t1"},
	    {"empty", {"", ""}, ""},
	    {"a lease on the first", {"a1 z1", ""}, ""},
	    {"different leases", {"z1 a1", "a2 z2 t1"}, ""},
	};
	struct name_hash host = hash_of(&sync_host), apex = hash_of(&sync_zone);
	struct summary summary = {.groups = {SUMMARY_UNKNOWN}};
	const struct row *row;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		struct summary_sums sums[TARGETS] = {
		    sum_name(&sync_host, row->copies[0]),
		    sum_name(&sync_host, row->copies[1])};
		struct summary_sums kept =
		    sum_name(&sync_host, row->kept != NULL ? row->kept : "");

		summary_renew(&summary, sums, targets_below(TARGETS));
		check_row_int(row->name,
		    summary_matches(&summary, &kept, &host), row->kept != NULL);
		check_row_int(row->name, summary.groups[0] == SUMMARY_UNKNOWN,
		    row->kept == NULL);
		check_row(row->name, summary_matches(&summary, &kept, &apex));
		summary_correct(&kept, &apex, 2);
		check_row(row->name, !summary_matches(&summary, &kept, &apex));
	}
}

static size_t
random_below(size_t limit)
{
	static uint64_t x = 88172645463325252;

	x ^= x << 13;
	x ^= x >> 7;
	x ^= x << 17;
	return x % limit;
}

/* There are more names than groups, so leases share a group with others. */
static void
test_leases_and_the_order_of_names_do_not_count(void **state)
{
	enum { NAMES = 100, ROUNDS = 20 };
	static const char *const leases[] = {
	    "z1", "z1 a1 t1", "a1 z1 t1", "a1 t1 z1", "z1 a1 z2"};
	struct name_sums transfer = {0};
	struct summary_sums expected;
	struct name names[NAMES];
	char text[32];
	size_t round, i;

	(void)state;
	for (i = 0; i < NAMES; i++) {
		snprintf(text, sizeof(text), "s%zu.example.test", i);
		names[i] = name_of(text);
		add_name(&transfer, &names[i], "a1 t1");
	}
	expected = end_transfer(&transfer);
	for (round = 0; round < ROUNDS; round++) {
		struct summary_sums sums;

		for (i = NAMES; i > 0; i--) {
			size_t chosen = random_below(i);
			struct name name = names[chosen];

			names[chosen] = names[i - 1];
			names[i - 1] = name;
			add_name(&transfer, &name,
			    random_below(2) == 0 ? "a1 t1" : "t1 a1");
			name.data[1] = 'l';
			if (random_below(2) == 0)
				add_name(&transfer, &name,
				    leases[random_below(NELEM(leases))]);
		}
		sums = end_transfer(&transfer);
		assert_memory_equal(sums.groups, expected.groups,
		    sizeof(sums.groups));
	}
}

/* Other values need another first line in parent/supervisor/summaries.c. */
static void
test_stored_format(void **state)
{
	static const struct row {
		const char *owner, *record;
		size_t group;
		uint32_t digest;
	} rows[] = {
	    {"h.example.test", "a1", 0, 0x281de5af},
	    {"h.example.test", "a2", 0, 0xc98b93ed},
	    {"h.example.test", "A1", 0, 0x0f963aa1},
	    {"h.example.test", "t1", 0, 0xf159de04},
	    {"example.test", "a1", 3, 0x3821e32d},
	    {"www.example.test", "a1", 5, 0xbdc8a1dc},
	};
	const struct row *row;
	size_t i;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		struct summary summary = {.groups = {SUMMARY_UNKNOWN}};
		struct name owner = name_of(row->owner);
		struct rr rr = rr_of(&owner, row->record);
		struct summary_sums sums = sum_name(&owner, row->record);

		check_row_int(row->owner, summary_digest_record(&rr),
		    row->digest);
		summary_renew(&summary, &sums, targets_only(0));
		for (i = 0; i < SUMMARY_GROUPS; i++)
			check_row_int(row->owner, summary.groups[i],
			    i == row->group ? row->digest | 1 : 1);
	}
}

static void
test_group_is_the_first_digit_of_the_hash(void **state)
{
	static const char digits[] = "0123456789abcdefghijklmnopqrstuv";
	struct rr rr = rr_of(&sync_host, "a1");
	unsigned octet;

	(void)state;
	assert_int_equal(SUMMARY_GROUPS, strlen(digits));
	/* A malformed stamp can have any octet there. */
	for (octet = 0; octet <= UINT8_MAX; octet++) {
		struct name_hash hash = {.label = {(uint8_t)octet}};
		const char *digit = strchr(digits, (int)octet);
		struct name_sums names = {0};
		struct summary_sums sums;
		size_t group = 0;

		assert_true(summary_add(&names, UINT64_MAX, &hash, &rr));
		sums = end_transfer(&names);
		while (group < SUMMARY_GROUPS && sums.groups[group] == 0)
			group++;
		assert_true(group < SUMMARY_GROUPS);
		if (octet != 0 && digit != NULL)
			assert_int_equal(group, digit - digits);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_digest_stays_until_all_copies_agree),
	    cmocka_unit_test(test_leases_and_the_order_of_names_do_not_count),
	    cmocka_unit_test(test_stored_format),
	    cmocka_unit_test(test_group_is_the_first_digit_of_the_hash),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
