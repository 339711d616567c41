/* SPDX-License-Identifier: ISC */
/* Which responses the sync thread believes, and which connections it reuses.
 * The tests play one target in place of sock.c. */
#include "sync/io/session.h"

#include "lib/net/sock.h"
#include "conf_build.h"
#include "fail_call.h"
#include "fake_clock.h"
#include "check.h"
#include "sync_build.h"

#define conf_tsig_hmac(...) (!call_fails() && conf_tsig_hmac(__VA_ARGS__))
#include "sync/io/session.c"

static struct {
	struct conf conf;
	struct addr_table *addrs;
	struct session *session;
	short events; /* for which the socket is ready */
	enum {
		REFUSING,
		TRICKLING, /* sends an endless message, octet by octet */
		ABORTING, /* sends the SOA record, and closes the connection */
		CLOSING,
		SERVING, /* sends the SOA record, and is then ENDING */
		ENDING, /* sends that message twice more, and late */
		ANSWERING /* sends the response that the test has built */
	} server;
	bool is_idle; /* no other work is waiting */
	uint8_t response[512];
	size_t response_len, nconnections;
} x;

int
sock_connect_tcp(const struct addr *remote, const struct addr *source)
{
	(void)remote;
	(void)source;
	return (int)++x.nconnections;
}

void
sock_close(int fd)
{
	(void)fd;
}

void
sock_quickack(int fd)
{
	(void)fd;
}

int
sock_error(int fd)
{
	(void)fd;
	return 0;
}

bool
sock_is_transient(int error)
{
	(void)error;
	return false;
}

void
sock_poll(struct pollfd *pfd, size_t count, uint64_t until_us)
{
	if (count == 0) {
		clock_us = until_us;
		return;
	}
	assert_int_equal(count, 1);
	pfd->revents = pfd->events & x.events;
	if (pfd->revents == 0)
		clock_us = until_us;
}

/* Prepares an unsigned response, with the request's ID and question. */
ssize_t
sock_send(int fd, const void *data, size_t len)
{
	static const uint8_t soa[12 + 22] = {
	    0xc0, DNS_HEADER_LEN, 0, TYPE_SOA, 0, CLASS_IN, 0, 0, 0, 0, 0, 22};
	uint8_t *header = x.response + 2;

	(void)fd;
	if (x.server == ANSWERING) {
		memcpy(header, (const uint8_t *)data + 2, 2);
		return (ssize_t)len;
	}
	x.response_len = 2 + DNS_HEADER_LEN + sync_zone.len + 4;
	memcpy(x.response, data, x.response_len);
	header[2] |= (DNS_FLAG_QR | DNS_FLAG_AA) >> 8;
	header[3] = RCODE_REFUSED;
	header[11] = 0; /* ARCOUNT */
	if (x.server == ABORTING || x.server == SERVING) {
		header[3] = RCODE_NOERROR;
		header[7] = 1; /* ANCOUNT */
		memcpy(x.response + x.response_len, soa, sizeof(soa));
		x.response_len += sizeof(soa);
	}
	x.response[1] = (uint8_t)(x.response_len - 2);
	return (ssize_t)len;
}

ssize_t
sock_receive(int fd, void *data, size_t cap)
{
	(void)fd;
	if (x.server == CLOSING)
		return 0;
	if (x.server == TRICKLING) {
		clock_us += SECOND / 10;
		memset(data, 0xff, 1);
		return 1;
	}
	if (x.server == ENDING) {
		clock_us += 2 * OVERDUE_US;
		memcpy(x.response + x.response_len, x.response, x.response_len);
		x.response_len *= 2;
	}
	if (x.server == SERVING)
		x.server = ENDING;
	if (x.server == ABORTING)
		x.server = CLOSING;
	assert_true(cap >= x.response_len);
	memcpy(data, x.response, x.response_len);
	return (ssize_t)x.response_len;
}

static void
begin_at(const char *address)
{
	struct addr addr = {.sa.sa_family = AF_UNSPEC};

	assert_true(address == NULL || addr_parse(address, 53, &addr));
	(void)addr_table_set(x.addrs, 0, &addr);
	session_begin(x.session, &sync_zone, targets_only(0));
}

static void
set_up(bool has_key)
{
	static uint8_t secret[32];

	session_free(x.session);
	addr_table_free(x.addrs);
	memset(&x, 0, sizeof(x));
	conf_build(&x.conf, 1, NULL, 0);
	x.conf.targets[0].tsig = (struct conf_tsig){.is_unsigned = !has_key,
	    .name = sync_host,
	    .alg = hmac_alg_by_text("hmac-sha256"),
	    .secret = secret,
	    .secret_len = sizeof(secret)};
	x.addrs = addr_table_new(&x.conf);
	x.session = session_new(&x.conf, x.addrs);
	assert_true(x.addrs != NULL && x.session != NULL);
	x.events = POLLIN | POLLOUT;
	begin_at("192.0.2.1");
}

static int
exchange(void)
{
	(void)session_request(x.session, OPCODE_QUERY);
	return session_exchange(x.session, 0);
}

/* Returns the duration, in units of timeout_ms. */
static uint64_t
transfer(void)
{
	struct diff diff = {.count = 0};
	uint64_t start_us = clock_us;

	session_transfer(x.session, &diff);
	diff_free(&diff);
	return (clock_us - start_us) / 1000 / x.conf.targets[0].timeout_ms;
}

/* Checks that the next request uses the connection with this number. */
static void
expect_connection(size_t number)
{
	x.events = POLLIN | POLLOUT;
	session_begin(x.session, &sync_zone, targets_only(0));
	assert_int_equal(exchange(), RCODE_REFUSED);
	assert_int_equal(x.nconnections, number);
}

static void
test_idle_connection_is_not_reused(void **state)
{
	(void)state;
	set_up(false);
	expect_connection(1);
	expect_connection(1);
	clock_us += SECOND;
	expect_connection(2);
}

static void
test_new_address_gets_a_new_connection(void **state)
{
	(void)state;
	set_up(false);
	expect_connection(1);
	begin_at("192.0.2.2");
	expect_connection(2);
}

static void
test_missing_address_is_named(void **state)
{
	(void)state;
	set_up(false);
	begin_at(NULL);
	assert_int_equal(exchange(), SESSION_FAILED);
	assert_non_null(strstr(x.session->errors[0], "no usable address"));
}

static void
test_failed_target_loses_its_connection(void **state)
{
	(void)state;
	set_up(false);
	expect_connection(1);
	session_fail(x.session, 0, "failed");
	assert_int_equal(exchange(), SESSION_FAILED);
	assert_int_equal(x.nconnections, 1);
	expect_connection(2);
}

static void
test_unsigned_refusal_gives_only_its_rcode(void **state)
{
	(void)state;
	set_up(true);
	expect_connection(1);
	assert_int_equal(x.session->response_len, 0);
	expect_connection(2);
}

static void
test_only_a_connected_server_gets_time_for_a_transfer(void **state)
{
	(void)state;
	set_up(false);
	x.events = 0;
	assert_int_equal(transfer(), 1);
	begin_at("192.0.2.1");
	x.events = POLLOUT;
	assert_true(transfer() > 1);
}

static void
test_unusable_target_is_not_awaited(void **state)
{
	(void)state;
	set_up(false);
	x.events = POLLOUT;
	x.session->usable = TARGETS_EMPTY;
	assert_int_equal(transfer(), 0);
}

static bool
yield_unless_idle(void *arg, uint64_t overdue_us, target_set finished)
{
	(void)arg;
	(void)overdue_us;
	(void)finished;
	return !x.is_idle;
}

static void
test_overdue_transfer_is_abandoned_without_an_error(void **state)
{
	(void)state;
	set_up(false);
	x.server = TRICKLING;
	x.session->must_yield = yield_unless_idle;
	(void)transfer();
	assert_true(targets_contain(x.session->abandoned, 0));
	assert_string_equal(x.session->errors[0], "");
	x.server = REFUSING;
	expect_connection(2);
}

static void
test_transfer_is_complete_at_its_second_soa(void **state)
{
	(void)state;
	set_up(false);
	x.server = SERVING;
	x.session->must_yield = yield_unless_idle;
	(void)transfer();
	assert_string_equal(x.session->errors[0], "");
	assert_false(x.session->was_overdue);
}

static bool
is_read_as_marker(struct rr answer)
{
	static uint8_t buf[DNS_MSG_MAX];
	struct name owner = metadata_owner(&sync_zone, NULL);
	struct builder builder;
	struct marker marker;
	struct msg msg;

	set_up(false);
	builder_init(&builder, buf, OPCODE_QUERY, &owner, TYPE_TXT);
	wr_patch_u16(&builder.w, 2, DNS_FLAG_QR | DNS_FLAG_AA);
	builder_add(&builder, MSG_ANSWER, &answer);
	x.response[1] = (uint8_t)builder_end(&builder, &msg);
	memcpy(x.response + 2, buf, x.response[1]);
	x.response_len = 2u + x.response[1];
	x.server = ANSWERING;
	return session_query_marker(x.session, 0, &marker);
}

static void
test_only_a_valid_answer_is_a_marker(void **state)
{
	struct rr rr = metadata_rr(NULL, NULL, &(struct marker){.lineage = 7});

	(void)state;
	assert_true(is_read_as_marker(rr));
	assert_false(is_read_as_marker(rr_of(&rr.owner, "t1")));
	rr.owner = sync_host;
	assert_false(is_read_as_marker(rr));
}

static void
test_key_of_a_baseline_is_kept(void **state)
{
	struct diff_baseline baseline = {.targets = targets_only(0)};
	struct diff diff = {.baseline = &baseline, .key = {1, 2}};

	(void)state;
	set_up(false);
	session_transfer(x.session, &diff);
	assert_int_equal(diff.key[0], 1);
	diff_free(&diff);
}

static void
test_second_transfer_keeps_the_key(void **state)
{
	struct diff diff = {.is_second = true, .key = {1, 2}};

	(void)state;
	set_up(false);
	session_transfer(x.session, &diff);
	assert_int_equal(diff.key[0], 1);
	diff_free(&diff);
}

static void
test_only_refusals_may_be_unsigned(void **state)
{
	static const struct {
		const char *name;
		enum forward_status kind;
		enum target_counter cause;
		unsigned rcode;
		bool is_accepted;
	} rows[] = {
	    {"authenticated", FORWARD_VALID, 0, RCODE_NOERROR, true},
	    {"unsigned REFUSED", FORWARD_IGNORED, TSTAT_UNSIGNED, RCODE_REFUSED,
		true},
	    {"unsigned NOTAUTH", FORWARD_IGNORED, TSTAT_UNSIGNED, RCODE_NOTAUTH,
		true},
	    {"unsigned NOERROR", FORWARD_IGNORED, TSTAT_UNSIGNED, RCODE_NOERROR,
		false},
	    {"unsigned NXRRSET", FORWARD_IGNORED, TSTAT_UNSIGNED, RCODE_NXRRSET,
		false},
	    {"forged REFUSED", FORWARD_IGNORED, TSTAT_WRONG_MAC, RCODE_REFUSED,
		false},
	    {"clock skew", FORWARD_FAILED, TSTAT_BADTIME, RCODE_NOTAUTH, false},
	};
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		struct forward_response response = {.kind = rows[i].kind,
		    .cause = rows[i].cause,
		    .rcode = rows[i].rcode};

		check_row_int(rows[i].name, session_accepts_response(&response),
		    rows[i].is_accepted);
	}
}

static void
test_only_a_transfer_is_reported_as_aborted(void **state)
{
	(void)state;
	set_up(false);
	x.server = ABORTING;
	(void)transfer();
	assert_non_null(strstr(x.session->errors[0], "AXFR aborted"));
	begin_at("192.0.2.1");
	assert_int_equal(exchange(), SESSION_FAILED);
	assert_null(strstr(x.session->errors[0], "AXFR"));
}

static void
test_sleep_ends_without_a_usable_target(void **state)
{
	uint64_t start_us = clock_us;

	(void)state;
	set_up(false);
	x.session->usable = TARGETS_EMPTY;
	session_sleep(x.session, SECOND);
	assert_true(clock_us - start_us < SECOND);
}

static void
test_sleep_ends_on_time(void **state)
{
	uint64_t start_us = clock_us;

	(void)state;
	set_up(false);
	session_sleep(x.session, SECOND);
	assert_int_equal((clock_us - start_us) / SECOND, 1);
}

static void
test_no_work_is_urgent_without_a_callback(void **state)
{
	(void)state;
	set_up(false);
	assert_false(session_delays_urgent_work(x.session));
}

static void
test_callback_says_whether_work_is_urgent(void **state)
{
	(void)state;
	set_up(false);
	x.session->must_yield = yield_unless_idle;
	assert_true(session_delays_urgent_work(x.session));
	x.is_idle = true;
	assert_false(session_delays_urgent_work(x.session));
}

static void
test_each_failed_call_fails_a_new_session(void **state)
{
	struct session *session = NULL;
	unsigned n;

	(void)state;
	set_up(true);
	for (n = 1; session == NULL; n++) {
		failing_call = n;
		session = session_new(&x.conf, x.addrs);
		assert_int_equal(session != NULL, failing_call > 0);
	}
	failing_call = 0;
	session_free(session);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_idle_connection_is_not_reused),
	    cmocka_unit_test(test_new_address_gets_a_new_connection),
	    cmocka_unit_test(test_missing_address_is_named),
	    cmocka_unit_test(test_failed_target_loses_its_connection),
	    cmocka_unit_test(test_unsigned_refusal_gives_only_its_rcode),
	    cmocka_unit_test(
		test_only_a_connected_server_gets_time_for_a_transfer),
	    cmocka_unit_test(test_unusable_target_is_not_awaited),
	    cmocka_unit_test(
		test_overdue_transfer_is_abandoned_without_an_error),
	    cmocka_unit_test(test_transfer_is_complete_at_its_second_soa),
	    cmocka_unit_test(test_only_a_valid_answer_is_a_marker),
	    cmocka_unit_test(test_key_of_a_baseline_is_kept),
	    cmocka_unit_test(test_second_transfer_keeps_the_key),
	    cmocka_unit_test(test_only_refusals_may_be_unsigned),
	    cmocka_unit_test(test_only_a_transfer_is_reported_as_aborted),
	    cmocka_unit_test(test_sleep_ends_without_a_usable_target),
	    cmocka_unit_test(test_sleep_ends_on_time),
	    cmocka_unit_test(test_no_work_is_urgent_without_a_callback),
	    cmocka_unit_test(test_callback_says_whether_work_is_urgent),
	    cmocka_unit_test(test_each_failed_call_fails_a_new_session),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
