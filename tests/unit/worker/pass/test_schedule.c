/* SPDX-License-Identifier: ISC */
/* When a zone's next pass is due. */
#include "worker/pass/schedule.h"

#include "lib/base/mono.h"
#include "check.h"

#define SECOND UINT64_C(1000000)
#define HOUR (3600 * SECOND)
#define START (100 * SECOND) /* of the last pass */
#define RETRY (START + 1)
#define RECONNECT (START + SECOND * 3 / 10)

static void
test_next_pass(void **state)
{
	static const struct {
		const char *name;
		struct schedule schedule;
		struct schedule_triggers triggers;
		struct schedule_next next; /* as seen when it is due */
	} rows[] = {
	    {"idle", {0}, {0},
		{START + HOUR, PASS_PERIODIC, PRIORITY_ROUTINE, false}},
	    {"requested", {0}, {.requested_us = START},
		{START, PASS_REQUESTED, PRIORITY_UNVERIFIED, false}},
	    {"request and miss served", {0},
		{.requested_us = START - 1, .missed_us = START - 1},
		{START + HOUR, PASS_PERIODIC, PRIORITY_ROUTINE, false}},
	    {"reconnected", {.limit_us = HOUR}, {.reconnected_us = START},
		{RECONNECT, PASS_RECONNECTED, PRIORITY_UNVERIFIED, true}},
	    {"and updated", {0}, {.reconnected_us = START, .changed_us = RETRY},
		{RECONNECT, PASS_RECONNECTED, PRIORITY_CHANGED, false}},
	    {"and slow", {.is_slow = true}, {.reconnected_us = START},
		{RECONNECT, PASS_RECONNECTED, PRIORITY_SLOW, true}},
	    {"hints go first", {0},
		{.reconnected_us = START,
		    .missed_us = START,
		    .has_hints = true},
		{START + SECOND, PASS_RECONNECTED, PRIORITY_UNVERIFIED, true}},
	    {"after a repair", {.retries = 1, .is_retry_prompt = true},
		{.routine_us = HOUR},
		{RETRY, PASS_UNFINISHED, PRIORITY_CHANGED, false}},
	    {"still failing", {.retries = 9}, {.missed_us = START},
		{RETRY, PASS_RETRY, PRIORITY_ROUTINE, false}},
	    {"abandoned", {.retries = 1, .is_slow = true}, {0},
		{RETRY, PASS_RETRY, PRIORITY_BACKGROUND, false}},
	    {"miss", {0}, {.missed_us = START, .routine_us = HOUR},
		{RETRY, PASS_MISSED, PRIORITY_UNVERIFIED, true}},
	    {"miss at the load limit", {.limit_us = HOUR}, {.missed_us = START},
		{HOUR, PASS_MISSED, PRIORITY_UNVERIFIED, true}},
	    {"miss and an earlier serial", {.has_new_serial = true},
		{.missed_us = START, .routine_us = START},
		{START, PASS_MISSED, PRIORITY_UNVERIFIED, true}},
	    {"new serial", {.has_new_serial = true}, {.routine_us = 2 * START},
		{2 * START, PASS_SERIAL, PRIORITY_ROUTINE, true}},
	    {"edits", {.has_edit_source = true}, {0},
		{START + 300 * SECOND, PASS_EDITS, PRIORITY_ROUTINE, false}},
	    {"edits at the load limit", {.has_edit_source = true},
		{.routine_us = HOUR},
		{HOUR, PASS_EDITS, PRIORITY_ROUTINE, false}},
	    {"load limit beyond an hour", {.has_new_serial = true},
		{.routine_us = 2 * HOUR},
		{START + HOUR, PASS_PERIODIC, PRIORITY_ROUTINE, false}},
	};
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		const struct schedule_next *want = &rows[i].next;
		struct schedule s = rows[i].schedule;
		struct schedule_next next;

		s.pass_us = s.compared_us = START;
		s.retry_us = s.miss_us = RETRY;
		next = schedule_next(&s, &rows[i].triggers, want->due_us);
		check_row_int(rows[i].name, next.due_us, want->due_us);
		check_row_int(rows[i].name, next.reason, want->reason);
		check_row_int(rows[i].name, next.priority, want->priority);
		check_row_int(rows[i].name, next.may_omit, want->may_omit);
	}
}

static void
test_overdue_transfer_yields(void **state)
{
	const struct schedule first = {0}, third = {.nabandoned = 2};

	(void)state;
	assert_true(schedule_must_yield(&third, 0, PRIORITY_SLOW));
	assert_true(schedule_must_yield(&first, SECOND, PRIORITY_ROUTINE));
	assert_false(schedule_must_yield(&third, 3 * SECOND, PRIORITY_ROUTINE));
	assert_true(schedule_must_yield(&third, 4 * SECOND, PRIORITY_ROUTINE));
	assert_false(schedule_must_yield(&first, HOUR, PRIORITY_BACKGROUND));
}

/* A client causes a miss after each pass, for an hour. */
static void
test_misses_stay_within_the_load_limit(void **state)
{
	const struct schedule_result result = {.transfer_us = SECOND / 10};
	struct schedule s = {.pass_us = START, .compared_us = START};
	uint64_t now_us = START, busy_us = 0;

	(void)state;
	while (now_us < START + HOUR) {
		struct schedule_triggers triggers = {.missed_us = now_us};

		now_us = mono_max(now_us,
		    schedule_next(&s, &triggers, now_us).due_us);
		schedule_begin_pass(&s, &triggers, PASS_MISSED, now_us);
		now_us += result.transfer_us;
		busy_us += result.transfer_us;
		schedule_end_pass(&s, &result, now_us);
	}
	assert_true(busy_us >= HOUR / 100 && busy_us <= HOUR / 100 + SECOND);
}

/* Otherwise one client could keep a slow zone from ever being compared. */
static void
test_repeated_misses_let_a_slow_transfer_finish(void **state)
{
	const struct schedule slow = {.nabandoned = 2};
	struct schedule s = {.pass_us = START, .compared_us = START};
	struct schedule_triggers triggers = {0};
	size_t i, nyields = 0;

	(void)state;
	for (i = 0; i < 100; i++) {
		triggers.missed_us = s.pass_us + SECOND;
		nyields += schedule_must_yield(&slow, SECOND,
		    schedule_next(&s, &triggers, START).priority);
		schedule_begin_pass(&s, &triggers, PASS_MISSED,
		    triggers.missed_us + 1);
	}
	assert_true(nyields >= 1 && nyields <= 10);
	triggers.requested_us = s.pass_us;
	assert_int_equal(schedule_next(&s, &triggers, START).priority,
	    PRIORITY_UNVERIFIED);
	triggers.requested_us = 0;
	triggers.missed_us = s.pass_us + HOUR;
	assert_true(schedule_must_yield(&slow, 0,
	    schedule_next(&s, &triggers, START).priority));
	schedule_begin_pass(&s, &triggers, PASS_MISSED, triggers.missed_us + 1);
	assert_int_equal(s.nrepeats, 0);
}

static void
test_lower_serial_is_reported(void **state)
{
	static const struct {
		const char *name;
		uint32_t before, after;
		bool is_ok, is_new;
	} rows[] = {
	    {"unchanged", 5, 5, true, false},
	    {"higher", 5, 6, true, true},
	    {"lower", 5, 4, false, true},
	    {"wrapped", UINT32_MAX, 1, true, true},
	    {"lower across the wrap", 1, UINT32_MAX, false, true},
	};
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		struct schedule s = {.serials[1] = rows[i].before};

		check_row_int(rows[i].name,
		    schedule_note_serial(&s, 1, rows[i].after), rows[i].is_ok);
		check_row_int(rows[i].name, s.has_new_serial, rows[i].is_new);
	}
}

/* Returns the delay after one more pass that needs a retry. */
static uint64_t
retry_delay_us(struct schedule *s, bool has_progress)
{
	struct schedule_result result = {
	    .needs_retry = true, .has_progress = has_progress};

	schedule_end_pass(s, &result, START);
	return s->retry_us - START;
}

static void
test_retries_back_off_until_there_is_progress(void **state)
{
	struct schedule s = {.pass_us = START};
	uint64_t prompt_us = retry_delay_us(&s, false);
	size_t i;

	(void)state;
	for (i = 0; i < 3; i++)
		assert_int_equal(retry_delay_us(&s, false), prompt_us);
	assert_int_equal(retry_delay_us(&s, false), 2 * prompt_us);
	for (i = 0; i < 20; i++)
		(void)retry_delay_us(&s, false);
	assert_int_equal(retry_delay_us(&s, false), 8 * SECOND);
	assert_int_equal(retry_delay_us(&s, true), prompt_us);
}

static void
test_miss_shortens_the_backoff_after_a_short_pass(void **state)
{
	const struct schedule_triggers miss = {.missed_us = START};
	const struct schedule_result failed = {.needs_retry = true};
	struct schedule s = {.pass_us = START,
	    .compared_us = START,
	    .retries = 20,
	    .backoff_us = 8 * SECOND};
	uint64_t due_us;

	(void)state;
	schedule_end_pass(&s, &failed, START + SECOND / 10);
	due_us = schedule_next(&s, &miss, START).due_us;
	assert_true(due_us >= START + SECOND / 2 && due_us <= START + SECOND);
	schedule_end_pass(&s, &failed, START + 2 * SECOND);
	assert_int_equal(schedule_next(&s, &miss, START).due_us,
	    START + 10 * SECOND);
}

static void
test_pause_follows_the_transfer_time(void **state)
{
	struct schedule_result result = {.transfer_us = SECOND};
	struct schedule s = {.pass_us = START};
	size_t i;

	(void)state;
	schedule_end_pass(&s, &result, START);
	assert_int_equal(s.pause_us, SCHEDULE_PAUSE_STEP_US);
	for (i = 0; i < 10; i++)
		schedule_end_pass(&s, &result, START);
	assert_int_equal(s.pause_us, 100 * SECOND);
}

static void
test_omitted_pass_serves_no_request(void **state)
{
	const struct schedule_triggers triggers = {.requested_us = START + 1};
	struct schedule s = {.compared_us = START};

	(void)state;
	schedule_omit_pass(&s, START + 2);
	assert_int_equal(schedule_next(&s, &triggers, START + 3).reason,
	    PASS_REQUESTED);
}

static void
test_request_ends_the_backoff(void **state)
{
	const struct schedule_triggers triggers = {.requested_us = START};
	struct schedule s = {.retries = 20, .backoff_us = 8 * SECOND};

	(void)state;
	schedule_begin_pass(&s, &triggers, PASS_REQUESTED, START);
	assert_true(retry_delay_us(&s, false) < SECOND);
}

static void
test_restart_ends_the_backoff(void **state)
{
	const struct schedule_triggers triggers = {.reconnected_us = START};
	struct schedule s = {.retries = 20, .backoff_us = 8 * SECOND};

	(void)state;
	schedule_begin_pass(&s, &triggers, PASS_RECONNECTED, START);
	assert_true(retry_delay_us(&s, false) < SECOND);
}

static void
test_success_ends_the_backoff(void **state)
{
	const struct schedule_result success = {.needs_retry = false};
	struct schedule s = {.retries = 20, .backoff_us = 8 * SECOND};

	(void)state;
	schedule_end_pass(&s, &success, START);
	assert_true(retry_delay_us(&s, false) < SECOND);
}

static void
test_abandoned_transfer_is_repeated_last(void **state)
{
	const struct schedule_result result = {
	    .was_overdue = true, .was_abandoned = true};
	const struct schedule_triggers triggers = {0};
	struct schedule s = {.pass_us = START, .compared_us = START};

	(void)state;
	schedule_end_pass(&s, &result, START);
	assert_int_equal(schedule_next(&s, &triggers, START).reason,
	    PASS_RETRY);
	assert_false(
	    schedule_is_urgent(schedule_next(&s, &triggers, START).priority));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_next_pass),
	    cmocka_unit_test(test_overdue_transfer_yields),
	    cmocka_unit_test(test_misses_stay_within_the_load_limit),
	    cmocka_unit_test(test_repeated_misses_let_a_slow_transfer_finish),
	    cmocka_unit_test(test_lower_serial_is_reported),
	    cmocka_unit_test(test_retries_back_off_until_there_is_progress),
	    cmocka_unit_test(test_miss_shortens_the_backoff_after_a_short_pass),
	    cmocka_unit_test(test_pause_follows_the_transfer_time),
	    cmocka_unit_test(test_omitted_pass_serves_no_request),
	    cmocka_unit_test(test_request_ends_the_backoff),
	    cmocka_unit_test(test_restart_ends_the_backoff),
	    cmocka_unit_test(test_success_ends_the_backoff),
	    cmocka_unit_test(test_abandoned_transfer_is_repeated_last),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
