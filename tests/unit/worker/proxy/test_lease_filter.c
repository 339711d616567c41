/* SPDX-License-Identifier: ISC */
/* Tests worker/proxy/lease_filter with zones that have many batches. */
#include "worker/proxy/lease_filter.h"

#include "mux_build.h"

#define NAMES 50000
#define RECORDS_PER_NAME 4
#define RECORDS (NAMES * RECORDS_PER_NAME)
/* Records are shuffled within runs of this length, which is less than a batch.
 */
#define RUN_LEN 9001

static struct lease_filter filter;
/* A record's TTL is its number, which determines the rest. */
static uint32_t order[RECORDS];
static unsigned times_sent[RECORDS];
static size_t nsent, send_limit;
static uint16_t last_type;

static bool
is_lease(uint32_t name)
{
	return name % 7 < 3 || (name > 10000 && name < 30000);
}

static uint16_t
type_of(uint32_t number)
{
	uint32_t name = number / RECORDS_PER_NAME;

	switch (number % RECORDS_PER_NAME) {
	case 0:
		return name % 2 == 0 ? TYPE_A : TYPE_PTR;
	case 1:
		return is_lease(name) ? TYPE_DHCID : TYPE_MX;
	case 2:
		return TYPE_AAAA;
	default:
		return TYPE_TXT;
	}
}

/* The records of a name differ in the case of their owner. */
static struct rr
make_rr(uint32_t number)
{
	static const uint8_t rdata[16] = {2, 'a', 'b', 0};
	struct rr rr = {
	    .type = type_of(number), .class = CLASS_IN, .ttl = number};
	char owner[NAME_TEXT_MAX];

	snprintf(owner, sizeof(owner), "%c%u.example.test",
	    number % 2 == 0 ? 'h' : 'H', (unsigned)(number / RECORDS_PER_NAME));
	build_name(owner, &rr.owner);
	rd_init(&rr.rdata, rdata, rr.type == TYPE_AAAA ? sizeof(rdata) : 4);
	return rr;
}

static const char *
receive(void *arg, const struct rr *rr)
{
	struct rr wanted = make_rr(rr->ttl);
	struct rd rdata = rr->rdata;

	assert_ptr_equal(arg, &filter);
	if (++nsent > send_limit)
		return "full";
	last_type = rr->type;
	if (rr->type == TYPE_SOA)
		return NULL;
	assert_memory_equal(rr->owner.data, wanted.owner.data,
	    wanted.owner.len);
	assert_int_equal(rr->type, wanted.type);
	assert_int_equal(rdata.end - rdata.pos, wanted.rdata.end);
	assert_int_equal(rd_u32(&rdata), rd_u32(&wanted.rdata));
	times_sent[rr->ttl]++;
	return NULL;
}

/* Returns the first error. */
static const char *
transfer(size_t limit)
{
	struct rr soa = make_rr(0), rr;
	const char *error;
	size_t i;

	soa.type = TYPE_SOA;
	nsent = 0;
	send_limit = limit;
	memset(times_sent, 0, sizeof(times_sent));
	lease_filter_init(&filter, receive, &filter);
	error = lease_filter_add(&filter, &soa);
	for (i = 0; error == NULL && i < RECORDS; i++) {
		rr = make_rr(order[i]);
		error = lease_filter_add(&filter, &rr);
	}
	return error != NULL ? error : lease_filter_add(&filter, &soa);
}

/* Permutes each run by a stride, which is coprime with RUN_LEN. The runs begin
 * in the middle of names. */
static void
shuffle(uint32_t stride)
{
	uint32_t i;

	for (i = 0; i < RECORDS; i++) {
		uint32_t start = i - i % RUN_LEN;

		order[i] = i;
		if (start + RUN_LEN <= RECORDS)
			order[i] = start + (i - start) * stride % RUN_LEN;
	}
}

static void
test_exactly_the_leases_are_left_out(void **state)
{
	static const uint32_t strides[] = {1, 2, 4500, RUN_LEN - 1};
	size_t k;
	uint32_t i;

	(void)state;
	for (k = 0; k < sizeof(strides) / sizeof(strides[0]); k++) {
		shuffle(strides[k]);
		assert_null(transfer(SIZE_MAX));
		assert_int_equal(last_type, TYPE_SOA);
		for (i = 0; i < RECORDS; i++)
			assert_int_equal(times_sent[i],
			    !is_lease(i / RECORDS_PER_NAME) ||
				type_of(i) == TYPE_TXT);
	}
}

static void
test_error_of_the_client_ends_the_transfer(void **state)
{
	size_t total, limit;

	(void)state;
	shuffle(1);
	assert_null(transfer(SIZE_MAX));
	total = nsent;
	for (limit = total - 1; limit > 0; limit = limit / 8 * 7 / 2) {
		assert_string_equal(transfer(limit), "full");
		assert_int_equal(nsent, limit + 1);
	}
}

static void
test_malformed_record_is_an_error(void **state)
{
	struct rr rr = make_rr(RECORDS_PER_NAME * 3);

	(void)state;
	assert_int_equal(rr.type, TYPE_PTR);
	rr.rdata.end--;
	lease_filter_init(&filter, receive, &filter);
	assert_non_null(lease_filter_add(&filter, &rr));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_exactly_the_leases_are_left_out),
	    cmocka_unit_test(test_error_of_the_client_ends_the_transfer),
	    cmocka_unit_test(test_malformed_record_is_an_error),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
