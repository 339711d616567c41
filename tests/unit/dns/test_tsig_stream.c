/* SPDX-License-Identifier: ISC */
/*
 * Tests dns/tsig_stream. The test signs the messages independently, by
 * concatenating the digest input of RFC 8945 5.3.1 and hashing it in one call.
 */
#include "hex.h"

#include "dns/tsig_stream.h"

#define MESSAGES_MAX 128
#define BODY_LEN 40
#define MAC_LEN 32
#define TIME 1700000000

struct message {
	uint8_t data[BODY_LEN];
	uint8_t mac[HMAC_MAC_MAX];
	struct tsig tsig; /* tsig.mac is NULL if unsigned */
};

static struct message messages[MESSAGES_MAX];
static struct hmac *hmac;

static int
set_up(void **state)
{
	(void)state;
	hmac = hmac_new(HASH_SHA256, (const uint8_t *)"secret", 6);
	return hmac == NULL;
}

static int
tear_down(void **state)
{
	(void)state;
	hmac_free(hmac);
	return 0;
}

/* Appends m as it is hashed: with the Original ID, and ARCOUNT minus 1. */
static void
add_as_signed(struct wr *w, const struct message *m)
{
	wr_u16(w, m->tsig.original_id);
	wr_bytes(w, m->data + 2, 8);
	wr_u16(w, (unsigned)(m->data[10] << 8 | m->data[11]) - 1);
	wr_bytes(w, m->data + 12, sizeof(m->data) - 12);
}

/* Builds n messages, and signs the first and those that is_signed selects. */
static void
make_stream(size_t n, bool (*is_signed)(size_t i))
{
	static uint8_t covered[MESSAGES_MAX * 128];
	struct hmac_part part = {covered, 0};
	struct wr w;
	size_t i;

	wr_init(&w, covered, sizeof(covered));
	for (i = 0; i < n; i++) {
		struct message *m = &messages[i];

		memset(m, (int)i + 1, sizeof(*m));
		m->tsig = (struct tsig){.time_signed = TIME + i,
		    .fudge_s = 300,
		    .original_id = (uint16_t)(7 * i)};
		if (i > 0 && !is_signed(i)) {
			wr_bytes(&w, m->data, sizeof(m->data));
			continue;
		}
		add_as_signed(&w, m);
		wr_u48(&w, m->tsig.time_signed);
		wr_u16(&w, m->tsig.fudge_s);
		part.len = w.pos;
		assert_true(wr_ok(&w) && hmac_compute(hmac, &part, 1, m->mac));
		m->tsig.mac = m->mac;
		m->tsig.mac_len = MAC_LEN;
		wr_init(&w, covered, sizeof(covered));
		wr_u16(&w, MAC_LEN);
		wr_bytes(&w, m->mac, MAC_LEN);
	}
}

/*
 * Verifies n messages, skipping number omitted. Returns the index of the first
 * that is rejected, or n.
 */
static size_t
first_rejected(size_t n, size_t omitted)
{
	struct tsig_stream s;
	size_t i;

	tsig_stream_init_verify(&s, hmac, &messages[0].tsig);
	for (i = 1; i < n; i++) {
		const struct message *m = &messages[i];
		enum tsig_result r;

		if (i == omitted)
			continue;
		if (m->tsig.mac == NULL)
			r = tsig_stream_add_unsigned(&s, m->data, BODY_LEN);
		else
			r = tsig_stream_verify(&s, m->data, BODY_LEN, &m->tsig);
		if (r == TSIG_BADSIG)
			return i;
		assert_int_equal(r, TSIG_OK);
	}
	return n;
}

static bool
is_every(size_t i)
{
	(void)i;
	return true;
}

static bool
is_third(size_t i)
{
	return i % 3 == 0;
}

static bool
is_hundredth(size_t i)
{
	return i == 100;
}

static bool
is_101st(size_t i)
{
	return i == 101;
}

static void
test_valid_streams_verify(void **state)
{
	(void)state;
	make_stream(MESSAGES_MAX, is_every);
	assert_int_equal(first_rejected(MESSAGES_MAX, 0), MESSAGES_MAX);
	make_stream(MESSAGES_MAX, is_third);
	assert_int_equal(first_rejected(MESSAGES_MAX, 0), MESSAGES_MAX);
}

static void
test_at_most_99_unsigned_messages(void **state)
{
	(void)state;
	make_stream(102, is_hundredth);
	assert_int_equal(first_rejected(102, 0), 102);
	make_stream(102, is_101st);
	assert_int_equal(first_rejected(102, 0), 100);
}

/* A change is detected at the next signed message. */
static void
test_modified_messages_are_detected(void **state)
{
	size_t i, at;

	(void)state;
	for (i = 1; i < 9; i++) {
		make_stream(10, is_third);
		assert_int_equal(first_rejected(10, i), (i + 3) / 3 * 3);
		for (at = 0; at < BODY_LEN; at++) {
			/* A signed message's header ID is not hashed. */
			if (at < 2 && is_third(i))
				continue;
			messages[i].data[at] ^= 1;
			assert_int_equal(
			    first_rejected(10, 0), (i + 2) / 3 * 3);
			messages[i].data[at] ^= 1;
		}
	}
}

static void
test_modified_tsig_fields_are_detected(void **state)
{
	struct tsig *t = &messages[3].tsig;

	(void)state;
	make_stream(10, is_third);
	t->time_signed++;
	assert_int_equal(first_rejected(10, 0), 3);
	t->time_signed--;
	t->fudge_s++;
	assert_int_equal(first_rejected(10, 0), 3);
	t->fudge_s--;
	t->original_id++;
	assert_int_equal(first_rejected(10, 0), 3);
	t->original_id--;
	t->mac_len = 0;
	assert_int_equal(first_rejected(10, 0), 3);
	t->mac_len = 16;
	assert_int_equal(first_rejected(10, 0), 3);
	t->mac_len = MAC_LEN;
	assert_int_equal(first_rejected(10, 0), 10);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_valid_streams_verify),
	    cmocka_unit_test(test_at_most_99_unsigned_messages),
	    cmocka_unit_test(test_modified_messages_are_detected),
	    cmocka_unit_test(test_modified_tsig_fields_are_detected),
	};

	return cmocka_run_group_tests_name(
	    "tsig_stream", tests, set_up, tear_down);
}
