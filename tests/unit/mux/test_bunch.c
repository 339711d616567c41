/* SPDX-License-Identifier: ISC */
/* Which names may be healed with one message. */
#include "mux/bunch.h"

#include "dns/dns.h"
#include "hex.h"

#define NAMES (BUNCH_NAMES + 8)
#define HOLDS 1u /* target 0 */
#define LACKS 2u /* target 1 */

static struct doubt records[NAMES];
static struct doubt_entry entries[NAMES];
static struct doubt_copies copies[NAMES][2];
static struct doubts ds = {.record = records, .entry = entries};

/* Each holds nothing of two types. */
static int
set_up(void **state)
{
	uint8_t octets[1];
	struct content nothing = {.octets = octets};
	uint32_t i;

	(void)state;
	for (i = 0; i < NAMES; i++) {
		struct doubt *d = &records[i];

		*d = (struct doubt){.types = {TYPE_A, TYPE_DHCID},
		    .ntypes = 2,
		    .name_octets = 7,
		    .zone_at = 2,
		    .text = {1, 'h', 3, 'o', 'r', 'g', 0}};
		doubt_set(d, HOLDS, 0);
		doubt_keep_content(d, &nothing);
		memset(copies[i], 0, sizeof(copies[i]));
		entries[i] = (struct doubt_entry){
		    .copies = copies[i], .served = HOLDS | LACKS};
	}
	return 0;
}

static void
test_who_may(void **state)
{
	struct bunch b;

	(void)state;
	assert_true(bunch_of(&b, &ds, 0, HOLDS | LACKS));
	assert_int_equal(b.source, 0);
	assert_int_equal(b.lagging, 1);
	assert_int_equal(b.records, 2);
	/* One of the two is away. */
	assert_false(bunch_of(&b, &ds, 0, HOLDS));
	assert_false(bunch_of(&b, &ds, 0, LACKS));
	/* It did not work with others. */
	entries[1].tries = 1;
	assert_false(bunch_of(&b, &ds, 1, HOLDS | LACKS));
	entries[2].refused = LACKS;
	assert_false(bunch_of(&b, &ds, 2, HOLDS | LACKS));
	/* Its last copy may still be answered. */
	copies[3][1].awaited = 1;
	assert_false(bunch_of(&b, &ds, 3, HOLDS | LACKS));
	/* Nobody knows what it holds. */
	doubt_set(&records[4], HOLDS, 0);
	assert_false(bunch_of(&b, &ds, 4, HOLDS | LACKS));
	doubt_set(&records[5], HOLDS, DOUBT_KNOWN | DOUBT_TORN);
	assert_false(bunch_of(&b, &ds, 5, HOLDS | LACKS));
}

static void
test_who_fits(void **state)
{
	struct bunch all, one;
	uint32_t i;

	(void)state;
	assert_true(bunch_of(&all, &ds, 0, HOLDS | LACKS));
	for (i = 1; i < BUNCH_NAMES; i++) {
		assert_true(bunch_of(&one, &ds, i, HOLDS | LACKS));
		assert_false(bunch_join(&all, &one, i, BUNCH_RECORDS_MAX));
		assert_false(bunch_join(&all, &one, NAMES, 2 * i + 1));
		assert_true(bunch_join(&all, &one, i + 1, 2 * i + 2));
	}
	assert_true(bunch_of(&one, &ds, i, HOLDS | LACKS));
	assert_false(bunch_join(&all, &one, NAMES, BUNCH_RECORDS_MAX));

	assert_true(bunch_of(&all, &ds, 0, HOLDS | LACKS));
	doubt_set(&records[1], LACKS, DOUBT_KNOWN);
	assert_true(bunch_of(&one, &ds, 1, HOLDS | LACKS));
	assert_false(bunch_join(&all, &one, NAMES, BUNCH_RECORDS_MAX));
	records[2].text[6 - 1] = 'x';
	assert_true(bunch_of(&one, &ds, 2, HOLDS | LACKS));
	assert_false(bunch_join(&all, &one, NAMES, BUNCH_RECORDS_MAX));
}

static void
test_an_update_came(void **state)
{
	struct bunch b;

	(void)state;
	assert_true(bunch_of(&b, &ds, 0, HOLDS | LACKS));
	assert_true(bunch_is_unchanged(&b, &ds, 0));
	entries[0].change++;
	assert_false(bunch_is_unchanged(&b, &ds, 0));
}

/* Targets that need so long for a message, and for each record in it. */
static void
test_size(void **state)
{
	static const struct {
		uint64_t message_us, record_us;
		unsigned least, most; /* records, once the size has settled */
	} rows[] = {
	    {50000, 5, BUNCH_RECORDS_MAX, BUNCH_RECORDS_MAX}, /* a slow disk */
	    {500, 20, BUNCH_RECORDS_MAX, BUNCH_RECORDS_MAX},
	    {1000, 500, 96, 256}, /* a database far away */
	    {1000, 2000, BUNCH_RECORDS, BUNCH_RECORDS}, /* one that is ill */
	};
	size_t row, i;

	(void)state;
	for (row = 0; row < NELEM(rows); row++) {
		struct bunch_size size = {0};
		uint64_t now_us = 1;
		struct bunch b;

		assert_int_equal(
		    bunch_records_max(&size, now_us), BUNCH_RECORDS);
		for (i = 0; i < 50; i++) {
			b.records = bunch_records_max(&size, now_us);
			assert_in_range(b.records,
			    i < 10 ? BUNCH_RECORDS : rows[row].least,
			    rows[row].most);
			b.took_us = rows[row].message_us +
				    b.records * rows[row].record_us;
			now_us += b.took_us;
			bunch_written(&size, &b, now_us);
		}
		/* The last names of a zone say nothing against the size. */
		b = (struct bunch){
		    .records = 2, .took_us = rows[row].message_us};
		bunch_written(&size, &b, now_us);
		assert_in_range(bunch_records_max(&size, now_us),
		    rows[row].least, rows[row].most);
		assert_int_equal(
		    bunch_records_max(&size, now_us + 2000000), BUNCH_RECORDS);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(test_who_may, set_up),
	    cmocka_unit_test_setup(test_who_fits, set_up),
	    cmocka_unit_test_setup(test_an_update_came, set_up),
	    cmocka_unit_test(test_size),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
