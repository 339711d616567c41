/* SPDX-License-Identifier: ISC */
/* Tests when the failed updates of a zone get SERVFAIL instead of silence. */
#include "worker/frontend/silence.h"

#include "check.h"

#define SECOND_US UINT64_C(1000000)
#define EXPIRY_US (11 * SECOND_US)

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
	THIRD_FAILS = 1 << 7, /* a zone that is in no report */
	BOTH_WORK = ITSELF_WORKS | OTHER_WORKS,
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
	struct name zone = zone_of(0), other = zone_of(1), third = zone_of(2);
	struct silence_report report = {.nworking = 0};

	if (events & OTHER_FAILS)
		silence_note_failure(silence, &other, now_us,
		    now_us + EXPIRY_US);
	if (events & THIRD_FAILS)
		silence_note_failure(silence, &third, now_us,
		    now_us + EXPIRY_US);
	if (events & FAILS)
		silence_note_failure(silence, &zone, now_us,
		    now_us + EXPIRY_US);
	if (events & SUCCEEDS)
		silence_note_success(silence, &zone);
	if (events & OTHER_SUCCEEDS)
		silence_note_success(silence, &other);
	if (events & ITSELF_WORKS)
		report.checksums[report.nworking++] = name_checksum(&zone);
	if (events & OTHER_WORKS)
		report.checksums[report.nworking++] = name_checksum(&other);
	if (events & (NONE_WORKS | BOTH_WORK))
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
		} phases[4];
	} rows[] = {
	    {"54 seconds", false, {{ALONE, 1 + 54}}},
	    {"55 seconds", true, {{ALONE, 1 + 55}}},
	    {"passes its checks", true, {{FAILS | BOTH_WORK, 56}}},
	    {"the only zone", false, {{FAILS | ITSELF_WORKS, 200}}},
	    {"the other fails too", false, {{ALONE | OTHER_FAILS, 200}}},
	    {"both only pass their checks", false,
		{{FAILS | OTHER_FAILS | BOTH_WORK, 200}}},
	    {"the other's failure expires", true,
		{{ALONE, 54}, {ALONE | OTHER_FAILS, 1}, {FAILS, 5},
		    {OTHER_WORKS, 7}}},
	    {"only the other fails", false, {{OTHER_FAILS | BOTH_WORK, 200}}},
	    {"the other recovers", true,
		{{ALONE | OTHER_FAILS | OTHER_SUCCEEDS, 56}}},
	    {"the other fails later", true,
		{{ALONE, 56}, {ALONE | OTHER_FAILS, 9}}},
	    {"no reports", false, {{FAILS, 200}}},
	    {"no more reports", false, {{ALONE, 55}, {FAILS, 200}}},
	    {"a success", false, {{ALONE, 60}, {SUCCEEDS, 1}, {ALONE, 55}}},
	    {"a short pause", true, {{ALONE, 60}, {0, 10}}},
	    {"a long pause", false, {{ALONE, 60}, {0, 11}}},
	    {"a new failure", false, {{ALONE, 60}, {0, 11}, {ALONE, 55}}},
	    {"starved by a third", true,
		{{ALONE, 60}, {THIRD_FAILS | OTHER_WORKS, 60}}},
	    {"that time does not count", false,
		{{ALONE, 1}, {THIRD_FAILS | OTHER_WORKS, 60}, {ALONE, 30}}},
	    {"a total outage", false, {{OUTAGE, 200}}},
	    {"becomes total", false, {{ALONE, 200}, {OUTAGE, 1}}},
	    {"may return last", false, {{OUTAGE, 200}, {ALONE, 54}}},
	    {"has not returned", true, {{OUTAGE, 200}, {ALONE, 55}}},
	    {"an outage does not count", false,
		{{ALONE, 1 + 30}, {OUTAGE, 9}, {ALONE, 24}}},
	    {"the time before it does", true,
		{{ALONE, 1 + 30}, {OUTAGE, 9}, {ALONE, 25}}},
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

/* Lets zones fail for SILENCE_US. The first nworking pass their checks. */
static void
fail_zones(struct silence *silence, unsigned nfailing, unsigned nworking)
{
	struct silence_report report = {.nworking = nworking};
	unsigned i;

	*silence = (struct silence){.nzones = 0};
	for (i = 0; i < nfailing; i++) {
		struct name zone = zone_of(i);

		silence_note_failure(silence, &zone, 0, SILENCE_US + EXPIRY_US);
		if (i < SILENCE_LISTED_MAX)
			report.checksums[i] = name_checksum(&zone);
	}
	silence_note_report(silence, &report, SILENCE_US);
}

static void
test_unlisted_zone_counts_as_working(void **state)
{
	const struct name zone = zone_of(0);
	struct silence silence;

	(void)state;
	fail_zones(&silence, SILENCE_LISTED_MAX, SILENCE_LISTED_MAX);
	assert_false(silence_has_ended(&silence, &zone, SILENCE_US));
	fail_zones(&silence, SILENCE_LISTED_MAX, SILENCE_LISTED_MAX + 1);
	assert_true(silence_has_ended(&silence, &zone, SILENCE_US));
}

static void
test_zone_beyond_the_limit_stays_silent(void **state)
{
	struct silence silence;
	unsigned i;

	(void)state;
	fail_zones(&silence, SILENCE_ZONES_MAX + 1, 2 * SILENCE_ZONES_MAX);
	for (i = 0; i <= SILENCE_ZONES_MAX; i++) {
		struct name zone = zone_of(i);

		assert_int_equal(silence_has_ended(&silence, &zone, SILENCE_US),
		    i < SILENCE_ZONES_MAX);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_end_of_silence),
	    cmocka_unit_test(test_unlisted_zone_counts_as_working),
	    cmocka_unit_test(test_zone_beyond_the_limit_stays_silent),
	};

	return cmocka_run_group_tests_name("silence", tests, NULL, NULL);
}
