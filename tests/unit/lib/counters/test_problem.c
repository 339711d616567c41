/* SPDX-License-Identifier: ISC */
/* The parent's list of recent problems. */
#include "lib/counters/problem.h"

#include "conf_build.h"
#include "hex.h"

static struct conf_client keys[2];
static struct conf conf;
static const struct problem valid = {
    .cause = STAT_NAME_TAKEN, .name = {4, "\2xx"}};
static struct problem_list list;

static bool
add(struct problem p)
{
	struct stats_frame f;

	problem_encode(&p, &f);
	return problem_list_add(&list, &f, &conf, 0);
}

static void
test_invalid_frames_are_rejected(void **state)
{
	struct problem p[] = {valid, valid, valid, valid, valid, valid};
	size_t i;

	(void)state;
	p[0].cause = STAT_COUNT;
	p[1].cause = STAT_NO_CAUSE;
	p[2].key = 2;
	p[3].targets = 2;
	p[4].address.sa.sa_family = AF_UNIX;
	p[5].name.data[0] = 9;
	for (i = 0; i < NELEM(p); i++)
		assert_false(add(p[i]));
	assert_int_equal(list.count, 0);
}

static void
test_one_key_cannot_displace_the_others(void **state)
{
	struct problem p = valid;
	unsigned i;

	(void)state;
	assert_true(add(p) && add(p));
	p.key = 1;
	for (i = 0; i < 2 * PROBLEMS_MAX; i++) {
		p.name.data[1] = (uint8_t)('a' + i % 26);
		p.name.data[2] = (uint8_t)('a' + i / 26);
		assert_true(add(p));
	}
	assert_int_equal(list.count, PROBLEMS_MAX);
	assert_true(name_eq(&list.entries[0].name, &p.name));
	assert_int_equal(list.entries[PROBLEMS_MAX - 1].count, 2);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_invalid_frames_are_rejected),
	    cmocka_unit_test(test_one_key_cannot_displace_the_others),
	};

	conf_build(&conf, 1, keys, NELEM(keys));
	keys[0].tsig.name = (struct name){sizeof("\1a"), "\1a"};
	keys[1].tsig.name = (struct name){sizeof("\1b"), "\1b"};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
