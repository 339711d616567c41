/* SPDX-License-Identifier: ISC */
/*
 * Tests that the cost of parsing and checking a message is linear in its
 * length. The cost is counted, not timed: each rd_*() call is one unit.
 */
#include "dns/wire.h"
#include "hex.h"

static unsigned long work;

static uint8_t
counted_u8(struct rd *r)
{
	work++;
	return rd_u8(r);
}

static uint16_t
counted_u16(struct rd *r)
{
	work++;
	return rd_u16(r);
}

static uint32_t
counted_u32(struct rd *r)
{
	work++;
	return rd_u32(r);
}

static const uint8_t *
counted_bytes(struct rd *r, size_t len)
{
	work++;
	return rd_bytes(r, len);
}

#define rd_u8 counted_u8
#define rd_u16 counted_u16
#define rd_u32 counted_u32
#define rd_bytes counted_bytes
#include "dns/msg.c"
#include "dns/name.c"
#include "dns/rdata.c"
#include "dns/update.c"
#undef rd_u8
#undef rd_u16
#undef rd_u32
#undef rd_bytes

#define ZONE "076578616d706c65047465737400 00060001"
/*
 * A label or pointer costs two reads, a record a few more, and a string one.
 * There are two passes.
 */
#define UNITS_PER_OCTET (2 * (2 * NAME_STEPS_PER_OCTET + 2))

static uint8_t buf[DNS_MSG_MAX];

static struct wr
begin(void)
{
	struct wr w;

	wr_init(&w, buf, sizeof(buf));
	w.pos = hex_octets("beef 2800 0001 0000 0000 0000" ZONE, buf, 64);
	return w;
}

static void
put_head(struct wr *w, unsigned type, size_t rdlen)
{
	wr_u16(w, type);
	wr_u16(w, 1);
	wr_u32(w, 60);
	wr_u16(w, (unsigned)rdlen);
}

/*
 * Writes, at offset 30, an opaque record with a chain of 120 names. Each is a
 * one-octet label and a pointer to the previous name. Returns the offset of the
 * last name.
 */
static size_t
put_chain(struct wr *w)
{
	size_t target = 12, i;

	wr_u16(w, 0xc00c);
	put_head(w, 0xff00, 120 * 4);
	for (i = 0; i < 120; i++) {
		size_t at = w->pos;

		wr_u16(w, 0x0161);
		wr_u16(w, 0xc000u | (unsigned)target);
		target = at;
	}
	return target;
}

static void
put_count(unsigned section, size_t n)
{
	buf[4 + 2 * section] = (uint8_t)(n >> 8);
	buf[5 + 2 * section] = (uint8_t)n;
}

/* Checks the cost of the message in w, and whether it is accepted. */
static void
check_work(const char *row, const struct wr *w, unsigned section, size_t count,
    bool is_accepted)
{
	struct update_forms forms;
	bool was_accepted;
	struct msg m;

	assert_true(wr_ok(w));
	put_count(section, count);
	work = 0;
	was_accepted = msg_parse(buf, w->pos, &m) == MSG_OK;
	if (was_accepted && section != MSG_ADDITIONAL)
		was_accepted = update_check(buf, &m, &forms) == RCODE_NOERROR;
	check_row_int(row, was_accepted, is_accepted);
	check_row(row, work >= count);
	check_row(row, work <= UNITS_PER_OCTET * w->pos);
}

struct kind {
	const char *name;
	unsigned type;
	size_t size; /* RDATA octets before the names */
	size_t names;
	size_t trailing;
};

/*
 * Appends records up to offset end, using pointer for every name. Returns their
 * number.
 */
static size_t
put_records(struct wr *w, const struct kind *k, unsigned pointer, size_t end)
{
	size_t rdlen = k->size + 2 * k->names + k->trailing, n, count = 0;

	while (end - w->pos >= 12 + rdlen) {
		wr_u16(w, pointer);
		put_head(w, k->type, rdlen);
		for (n = 0; n < k->size; n++)
			wr_u8(w, 0);
		for (n = 0; n < k->names; n++)
			wr_u16(w, pointer);
		for (n = 0; n < k->trailing; n++)
			wr_u8(w, 0);
		count++;
	}
	return count;
}

static const struct kind kinds[] = {{"owners", 0xff00, 0, 0, 0},
    {"PTR", 12, 0, 1, 0}, {"MINFO", 14, 0, 2, 0}, {"SOA", 6, 0, 2, 20},
    {"SRV", 33, 6, 1, 0}, {"PX", 26, 2, 2, 0}};

/* The messages are filled with names of 120 labels and 120 pointers. */
static void
test_long_pointer_chains_are_rejected(void **state)
{
	static const size_t sizes[] = {1232, 3000, 65535};
	size_t i, j;

	(void)state;
	for (i = 0; i < NELEM(kinds); i++) {
		for (j = 0; j < NELEM(sizes); j++) {
			struct wr w = begin();
			unsigned last = 0xc000u | (unsigned)put_chain(&w);
			size_t n = put_records(&w, &kinds[i], last, sizes[j]);

			check_work(kinds[i].name, &w, MSG_UPDATE, n + 1, false);
		}
	}
}

/*
 * The legitimate worst case: 65535 octets of minimal PTR records whose owners
 * have 34 labels below the zone.
 */
static void
test_large_reverse_update_is_accepted(void **state)
{
	struct wr w = begin();
	size_t i, count = 0, tail = 30 + 12;

	(void)state;
	wr_u16(&w, 0xc00c);
	put_head(&w, 0xff00, 32 * 2 + 2);
	for (i = 0; i < 32; i++)
		wr_u16(&w, 0x0161);
	wr_u16(&w, 0xc00c);
	for (count = 1; w.end - w.pos >= 28; count++) {
		wr_u16(&w, 0x0162);
		wr_u16(&w, 0x0163);
		wr_u16(&w, 0xc000u | (unsigned)tail);
		put_head(&w, 12, 12);
		wr_bytes(&w, "\011localhost", 10);
		wr_u16(&w, 0xc00c);
	}
	check_work("reverse zone", &w, MSG_UPDATE, count, true);
}

static void
test_minimal_records_are_within_budget(void **state)
{
	struct wr w = begin();
	size_t count = 0;

	(void)state;
	while (w.end - w.pos >= 11) {
		wr_u8(&w, 0);
		put_head(&w, 0xff00, 0);
		count++;
	}
	put_count(MSG_UPDATE, 0);
	check_work("tiny records", &w, MSG_ADDITIONAL, count, true);
	put_count(MSG_ADDITIONAL, 0);
	w = begin();
	wr_u16(&w, 0xc00c);
	put_head(&w, 16, sizeof(buf) - w.pos - 10);
	while (w.pos < w.end)
		wr_u8(&w, 0);
	check_work("empty strings", &w, MSG_UPDATE, 1, true);
}

static void
test_edns_options_are_within_budget(void **state)
{
	struct wr w = begin();
	size_t count = 0;

	(void)state;
	put_count(MSG_UPDATE, 0);
	wr_u8(&w, 0);
	put_head(&w, TYPE_OPT, (sizeof(buf) - w.pos - 10) / 4 * 4);
	while (w.end - w.pos >= 4)
		wr_u32(&w, 0xfde90000);
	check_work("options", &w, MSG_ADDITIONAL, 1, true);
	for (w = begin(); w.end - w.pos >= 15; count++) {
		wr_u8(&w, 0);
		put_head(&w, TYPE_OPT, 4);
		wr_u32(&w, 0xfde90000);
	}
	check_work("OPT records", &w, MSG_ADDITIONAL, count, true);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_long_pointer_chains_are_rejected),
	    cmocka_unit_test(test_large_reverse_update_is_accepted),
	    cmocka_unit_test(test_minimal_records_are_within_budget),
	    cmocka_unit_test(test_edns_options_are_within_budget),
	};

	return cmocka_run_group_tests_name("work", tests, NULL, NULL);
}
