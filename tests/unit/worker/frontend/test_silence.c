/* SPDX-License-Identifier: ISC */
/* Tests when the failed updates of a zone get SERVFAIL instead of silence. */
#include "worker/frontend/silence.h"

#include "check.h"

#define SECOND_US UINT64_C(1000000)
#define EXPIRY_US (11 * SECOND_US)

enum { SHARED_TARGET, OWN_TARGET };

/* What happens in each second of a phase. */
enum event {
	FAILS = 1 << 0, /* an update of the zone */
	SUCCEEDS = 1 << 1,
	OTHER_FAILS = 1 << 2, /* an update of another zone */
	OTHER_SUCCEEDS = 1 << 3,
	/* The report of the parent, if there is one. */
	NONE_WORKS = 1 << 4,
	OTHER_WORKS = 1 << 5,
	ITSELF_WORKS = 1 << 6,
	BOTH_WORK = 1 << 7,
	/* How the update has failed. */
	SHARED_IS_SLOW = 1 << 8,
	OWN_IS_SLOW = 1 << 9,
	WRITE_FAILS = 1 << 10,
	OTHER_CREATES = 1 << 11, /* a name, in the other zone */
	ALL_ARE_SYNCED = 1 << 12,
	ALONE = FAILS | OTHER_WORKS,
	OUTAGE = FAILS | NONE_WORKS
};

static struct name
zone_of(unsigned number)
{
	char text[32];
	struct name name;

	snprintf(text, sizeof(text), "zone%u.test", number);
	assert_true(name_from_text(text, &name));
	return name;
}

static void
run_second(struct silence *silence, unsigned events, uint64_t now_us)
{
	struct name zone = zone_of(0), other = zone_of(1);
	struct silence_report report = {.nworking = 1,
	    .has_plain = (events & ALL_ARE_SYNCED) == 0,
	    .targets = targets_only(SHARED_TARGET),
	    .checksum = name_checksum(events & OTHER_WORKS ? &other : &zone)};
	struct silence_update here = {.zone = name_checksum(&zone),
	    .targets = targets_only(events & OWN_IS_SLOW ? OWN_TARGET
							 : SHARED_TARGET)};
	struct silence_update there = {.zone = name_checksum(&other),
	    .is_creation = (events & OTHER_CREATES) != 0};

	if (events & (SHARED_IS_SLOW | OWN_IS_SLOW))
		here.fault = SILENCE_FAULT_TIMEOUT;
	if (events & WRITE_FAILS)
		here.fault = SILENCE_FAULT_WRITE;
	if (events & OTHER_FAILS)
		silence_note_failure(silence, &there, now_us,
		    now_us + EXPIRY_US);
	if (events & FAILS)
		silence_note_failure(silence, &here, now_us,
		    now_us + EXPIRY_US);
	if (events & SUCCEEDS)
		silence_note_success(silence, &here, now_us);
	if (events & (OTHER_SUCCEEDS | OTHER_CREATES))
		silence_note_success(silence, &there, now_us);
	if (events & NONE_WORKS)
		report.nworking = 0;
	if (events & BOTH_WORK)
		report.nworking = 2;
	if (events & (NONE_WORKS | OTHER_WORKS | ITSELF_WORKS | BOTH_WORK))
		silence_note_report(silence, &report, now_us);
}

static void
test_end_of_silence(void **state)
{
	static const struct row {
		const char *name;
		bool has_ended;
		struct phase {
			unsigned events, seconds;
		} phases[3];
	} rows[] = {
	    {"five seconds", false, {{ALONE, 1 + 5}}},
	    {"six seconds", true, {{ALONE, 1 + 6}}},
	    {"passes its checks", true, {{FAILS | BOTH_WORK, 7}}},
	    {"the only zone", false, {{FAILS | ITSELF_WORKS, 200}}},
	    {"the other fails too", false, {{ALONE | OTHER_FAILS, 200}}},
	    {"the other has failed once", true,
		{{OTHER_FAILS, 1}, {0, 5}, {ALONE, 60}}},
	    {"only the other fails", false, {{OTHER_FAILS | BOTH_WORK, 7}}},
	    {"the other recovers", true,
		{{ALONE | OTHER_FAILS | OTHER_SUCCEEDS, 7}}},
	    {"no more reports", false, {{ALONE, 3}, {FAILS, 200}}},
	    {"a success", false, {{ALONE, 9}, {SUCCEEDS, 1}, {ALONE, 6}}},
	    {"a short pause", true, {{ALONE, 9}, {0, 10}}},
	    {"a long pause", false, {{ALONE, 9}, {0, 11}}},
	    {"a new failure", false, {{ALONE, 9}, {0, 11}, {ALONE, 6}}},
	    {"its own target is slow", true, {{ALONE | OWN_IS_SLOW, 7}}},
	    {"a shared target is slow", false, {{ALONE | SHARED_IS_SLOW, 55}}},
	    {"and stays slow", true, {{ALONE | SHARED_IS_SLOW, 56}}},
	    {"between long timeouts", false,
		{{ALONE | SHARED_IS_SLOW, 1}, {OTHER_WORKS, 10}}},
	    {"was just slow", false, {{ALONE | SHARED_IS_SLOW, 9}, {ALONE, 5}}},
	    {"is no longer slow", true,
		{{ALONE | SHARED_IS_SLOW, 9}, {ALONE, 6}}},
	    {"a full disk", false,
		{{ALONE | WRITE_FAILS | OTHER_SUCCEEDS, 55}}},
	    {"others pass write tests", true,
		{{ALONE | WRITE_FAILS | ALL_ARE_SYNCED, 7}}},
	    {"its last write", false,
		{{ALONE | WRITE_FAILS | OTHER_CREATES, 1},
		    {ALONE | WRITE_FAILS, 54}}},
	    {"other writes work", true,
		{{ALONE | WRITE_FAILS | OTHER_CREATES, 8}}},
	    {"a total outage", false, {{OUTAGE, 200}}},
	    {"becomes total", false, {{ALONE, 200}, {OUTAGE, 1}}},
	    {"may return last", false, {{OUTAGE, 5}, {ALONE, 50}}},
	    {"has not returned", true, {{OUTAGE, 5}, {ALONE, 51}}},
	    {"first tried after the outage", false,
		{{NONE_WORKS, 5}, {ALONE, 54}}},
	    {"long after the outage", true,
		{{NONE_WORKS, 5}, {0, 50}, {ALONE, 7}}},
	    {"just after a long outage", false, {{OUTAGE, 200}, {ALONE, 5}}},
	    {"broken before the outage", true,
		{{ALONE, 60}, {OUTAGE, 1}, {ALONE, 6}}},
	};
	const struct name zone = zone_of(0);
	const struct row *row;
	size_t i, k;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		struct silence silence = {.nzones = 0};
		uint64_t now_us = 0;

		for (i = 0; i < NELEM(row->phases); i++) {
			for (k = 0; k < row->phases[i].seconds; k++) {
				now_us += SECOND_US;
				run_second(&silence, row->phases[i].events,
				    now_us);
			}
		}
		check_row_int(row->name,
		    silence_has_ended(&silence, &zone, now_us), row->has_ended);
	}
}

static void
test_zone_beyond_the_limit_stays_silent(void **state)
{
	const struct silence_report report = {.nworking = 2};
	struct silence silence = {.nzones = 0};
	struct name zone;
	unsigned i;

	(void)state;
	for (i = 0; i <= SILENCE_ZONES_MAX; i++) {
		zone = zone_of(i);
		silence_note_failure(&silence,
		    &(struct silence_update){.zone = name_checksum(&zone)}, 0,
		    EXPIRY_US);
	}
	silence_note_report(&silence, &report, SILENCE_ZONE_US);
	for (i = 0; i <= SILENCE_ZONES_MAX; i++) {
		zone = zone_of(i);
		assert_int_equal(silence_has_ended(&silence, &zone,
				     SILENCE_ZONE_US),
		    i < SILENCE_ZONES_MAX);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_end_of_silence),
	    cmocka_unit_test(test_zone_beyond_the_limit_stays_silent),
	};

	return cmocka_run_group_tests_name("silence", tests, NULL, NULL);
}
