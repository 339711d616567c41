/* SPDX-License-Identifier: ISC */
/* Tests lib/dns/tsig_stream against RFC 8945 5.3.1. */
#include "lib/dns/tsig_stream.h"

#include "mux_build.h"

#define MESSAGES_MAX 128
#define BODY_LEN 40
#define MAC_LEN 32

struct message {
	uint8_t data[BODY_LEN + 100]; /* with the TSIG record */
	struct tsig tsig; /* tsig.mac is NULL if unsigned */
};

static struct message messages[MESSAGES_MAX];
static struct hmac *hmac;

static int
set_up(void **state)
{
	struct conf_tsig key;

	(void)state;
	build_tsig(&key, "key.example", "hmac-sha256", 0);
	hmac = build_hmac(&key, false);
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	hmac_free(hmac);
	return 0;
}

/* Builds n messages, and signs every period-th, beginning with the first. */
static void
make_stream(size_t n, size_t period)
{
	static struct build_stream chain;
	size_t i;

	build_stream_init(&chain, &(struct mac){0});
	for (i = 0; i < n; i++) {
		struct message *m = &messages[i];
		struct build_out o = {m->data, BODY_LEN};
		struct tsig_spec s = {.is_missing = i % period != 0,
		    .time_off = (long long)i,
		    .id_off = (int)i};

		memset(m->data, (int)i + 1, BODY_LEN);
		m->tsig.mac = NULL;
		assert_true(build_stream_add(&chain, &o, s));
		if (!s.is_missing)
			assert_true(tsig_parse(o.data, o.len, BODY_LEN,
			    &m->tsig));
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

static void
test_valid_streams_verify(void **state)
{
	(void)state;
	make_stream(MESSAGES_MAX, 1);
	assert_int_equal(first_rejected(MESSAGES_MAX, 0), MESSAGES_MAX);
	make_stream(MESSAGES_MAX, 3);
	assert_int_equal(first_rejected(MESSAGES_MAX, 0), MESSAGES_MAX);
}

static void
test_at_most_99_unsigned_messages(void **state)
{
	(void)state;
	make_stream(102, 100);
	assert_int_equal(first_rejected(102, 0), 102);
	make_stream(102, 101);
	assert_int_equal(first_rejected(102, 0), 100);
}

/* A change is detected at the next signed message. */
static void
test_modified_messages_are_detected(void **state)
{
	size_t i, at;

	(void)state;
	for (i = 1; i < 9; i++) {
		make_stream(10, 3);
		assert_int_equal(first_rejected(10, i), (i + 3) / 3 * 3);
		for (at = 0; at < BODY_LEN; at++) {
			/* A signed message's header ID is not hashed. */
			if (at < 2 && i % 3 == 0)
				continue;
			messages[i].data[at] ^= 1;
			assert_int_equal(first_rejected(10, 0),
			    (i + 2) / 3 * 3);
			messages[i].data[at] ^= 1;
		}
	}
}

static void
test_modified_tsig_fields_are_detected(void **state)
{
	struct tsig *t = &messages[3].tsig;

	(void)state;
	make_stream(10, 3);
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

	return cmocka_run_group_tests_name("tsig_stream", tests, set_up,
	    tear_down);
}
