/* SPDX-License-Identifier: ISC */
/* The confirmation strategies: when the client gets which RCODE. */
#include "worker/update/fanout.h"

#include "conf_build.h"
#include "check.h"

#define SENT_US 1000
#define NOW 0
#define QUORUM (SENT_US + FANOUT_QUORUM_WAIT_US)
#define DEADLINE 400000
#define NEVER UINT64_MAX

/* A character per enabled target: its RCODE, '?' if that is awaited, or '-' if
 * the update was not sent there. */
static struct fanout
fanout_of(unsigned strategy, const char *results)
{
	struct fanout f = {
	    .strategy = strategy, .kind = KIND_ADD, .deadline_us = DEADLINE};
	target_set sent = 0;
	size_t t;

	for (t = 0; results[t] != '\0'; t++)
		sent |= results[t] != '-' ? targets_only(t) : 0;
	fanout_require(&f, targets_only(t) - 1);
	fanout_send(&f, sent, SENT_US);
	TARGETS_FOREACH (t, sent) {
		struct outcome o = {.rcode = (uint8_t)(results[t] - '0')};

		o.class = (uint8_t)aggregate_classify(o.rcode, f.kind);
		if (results[t] != '?')
			fanout_store(&f, t, &o);
	}
	return f;
}

static void
test_strategy_decides_rcode_and_time(void **state)
{
	static const struct {
		unsigned strategy;
		const char *results;
		uint64_t due_us;
		enum rcode rcode;
		bool is_divergent;
	} rows[] = {
	    {CONFIRM_ALL, "00", NOW, RCODE_NOERROR, false},
	    {CONFIRM_ALL, "0?", NEVER, RCODE_SERVFAIL, false},
	    {CONFIRM_ALL, "0-", NOW, RCODE_SERVFAIL, false},
	    {CONFIRM_ALL, "02", NOW, RCODE_SERVFAIL, false},
	    {CONFIRM_ALL, "2?", DEADLINE, RCODE_SERVFAIL, false},
	    {CONFIRM_ALL, "05", NOW, RCODE_REFUSED, true},
	    {CONFIRM_ALL, "29", NOW, RCODE_NOTAUTH, false},
	    {CONFIRM_ALL, "66", NOW, RCODE_YXDOMAIN, false},
	    {CONFIRM_ALL, "06", NOW, RCODE_YXDOMAIN, true},
	    {CONFIRM_ALL, "86", NOW, RCODE_YXDOMAIN, true},
	    {CONFIRM_ALL, "", NOW, RCODE_SERVFAIL, false},
	    {CONFIRM_AVAILABLE, "-0", NOW, RCODE_NOERROR, false},
	    {CONFIRM_AVAILABLE, "?0", DEADLINE, RCODE_NOERROR, false},
	    {CONFIRM_AVAILABLE, "?2", NEVER, RCODE_SERVFAIL, false},
	    {CONFIRM_AVAILABLE, "50", NOW, RCODE_NOERROR, true},
	    {CONFIRM_AVAILABLE, "5-", NOW, RCODE_REFUSED, false},
	    {CONFIRM_AVAILABLE, "52", NOW, RCODE_SERVFAIL, false},
	    {1, "??0", NOW, RCODE_NOERROR, false},
	    {1, "??6", NOW, RCODE_YXDOMAIN, false},
	    {1, "52?", NEVER, RCODE_SERVFAIL, false},
	    {2, "0??", NEVER, RCODE_SERVFAIL, false},
	    {2, "00?", QUORUM, RCODE_NOERROR, false},
	    {2, "006", NOW, RCODE_YXDOMAIN, true},
	    {2, "052", NOW, RCODE_SERVFAIL, true},
	    {2, "055", NOW, RCODE_REFUSED, true},
	};
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		const char *row = rows[i].results;
		struct fanout f = fanout_of(rows[i].strategy, row);

		check_row_int(row, fanout_due_us(&f), rows[i].due_us);
		check_row_int(row, fanout_rcode(&f), rows[i].rcode);
		check_row_int(row, fanout_is_divergent(&f),
		    rows[i].is_divergent);
	}
}

static void
test_new_attempt_clears_results(void **state)
{
	struct fanout f = fanout_of(CONFIRM_ALL, "00");

	(void)state;
	fanout_send(&f, 3, SENT_US);
	assert_int_equal(fanout_confirmed(&f), 0);
}

static void
test_key_overrides_global_settings(void **state)
{
	struct conf conf;
	struct conf_client key;
	struct request req = {.client = &key};
	struct fanout f;

	(void)state;
	conf_build(&conf, 0, &key, 1);
	conf.require_confirmation = 2;
	conf.unconfirmed = UNCONFIRMED_SERVFAIL;
	fanout_init(&f, &conf, &req, DEADLINE);
	assert_true(f.strategy == 2 &&
		    !fanout_is_silent(&conf, &req, RCODE_SERVFAIL));

	key.require_confirmation = CONFIRM_ALL;
	key.unconfirmed = UNCONFIRMED_SILENT;
	fanout_init(&f, &conf, &req, DEADLINE);
	assert_true(f.strategy == CONFIRM_ALL &&
		    fanout_is_silent(&conf, &req, RCODE_SERVFAIL));

	req.is_tcp = true;
	fanout_init(&f, &conf, &req, DEADLINE);
	assert_false(fanout_is_silent(&conf, &req, RCODE_SERVFAIL));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_strategy_decides_rcode_and_time),
	    cmocka_unit_test(test_new_attempt_clears_results),
	    cmocka_unit_test(test_key_overrides_global_settings),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
