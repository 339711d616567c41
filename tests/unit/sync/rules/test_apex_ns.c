/* SPDX-License-Identifier: ISC */
/* Which changes of the NS records at a zone's apex are reported. */
#include "sync/rules/apex_ns.h"

#include "check.h"
#include "sync_build.h"

#define TARGETS 3
#define PASSES 6
#define DOWN "-"
#define MOST "bcdefghijklmnopqrstuvwxyz345678"
#define MANY "a" MOST /* APEX_NS_MAX records */

/* One pass. Each character is an NS record. */
struct pass {
	const char *records[TARGETS]; /* NULL: there is no such target */
	target_set lacking;
	size_t source;
};

/* Returns the result of apex_ns_check(). */
static target_set
run_pass(struct apex_ns *seen, const struct pass *pass, uint32_t ttl)
{
	static const char *const names[] = {"pdns-1", "pdns-2"};
	struct diff_baseline baseline = {.is_set = false};
	struct diff d = {.zone = &sync_zone, .baseline = &baseline};
	struct plan plan = {.edit_source = pass->source, .is_comparable = true};
	target_set lacking;
	const char *c;
	size_t t;

	for (t = 0; t < TARGETS && pass->records[t] != NULL; t++) {
		targets_add(&plan.targets, t);
		/* A transfer that fails may have brought some records. */
		if (*pass->records[t] != *DOWN)
			targets_add(&plan.read, t);
		for (c = pass->records[t]; *c != '\0'; c++) {
			const char text[] = {TYPE_NS, *c};
			struct rr rr = rr_of(&sync_zone, text);

			rr.ttl = ttl;
			transfer_rr(&d, t, rr);
		}
	}
	lacking = apex_ns_check(seen, names[pass->source], &plan, &d);
	diff_free(&d);
	return lacking;
}

/* clang-format off */
#define OK(...) {{__VA_ARGS__}, .lacking = 0}
#define LACK(targets, ...) {{__VA_ARGS__}, .lacking = targets}

static const struct row {
	const char *name;
	struct pass passes[PASSES];
} rows[] = {
    {"always different", {OK("1", "2"), OK("1", "2"), OK("1", "2")}},
    {"added and repeated",
	{OK("1", "1"), LACK(2, "12", "1"), LACK(2, "12", "1"), OK("12", "21"),
	    LACK(2, "1", "12")}},
    {"removed and repeated",
	{OK("12", "12"), LACK(2, "1", "12"), LACK(2, "1", "12"), OK("1", "1"),
	    LACK(2, "12", "1")}},
    {"reverted",
	{OK("1", "1"), LACK(2, "2", "1"), OK("1", "1"), LACK(2, "2", "1")}},
    {"repeated in part",
	{OK("1", "1", "1"), LACK(6, "2", "1", "1"), LACK(4, "2", "2", "12"),
	    OK("2", "2", "2")}},
    {"added beside their own",
	{OK("1", "2"), LACK(2, "13", "2"), OK("13", "23"), LACK(2, "1", "23")}},
    {"its own is removed", {OK("13", "23"), OK("3", "23"), OK("3", "23")}},
    {"its own again", {OK("1", "2"), OK("2", "2"), OK("2", "2"), OK("1", "2")}},
    {"its own no longer",
	{OK("12", "1"), OK("12", "12"), OK("1", "1"), LACK(2, "12", "1")}},
    {"changed on another target",
	{OK("1", "1"), OK("1", "2"), OK("1", "2"), OK("1", "1")}},
    {"removed on another target first",
	{OK("12", "12"), OK("12", "1"), OK("1", "1"), LACK(2, "12", "1")}},
    {"added on another target first",
	{OK("1", "1"), OK("1", "12"), OK("12", "12"), LACK(2, "1", "12")}},
    {"added while a target is down",
	{OK("1", "1", "1"), LACK(2, "12", "1", DOWN), OK("12", "12", DOWN),
	    LACK(4, "12", "12", "1")}},
    {"removed while a target is down",
	{OK("12", "12"), OK("1", DOWN "2"), LACK(2, "1", "12")}},
    {"down at the start", {OK("1", DOWN), OK("1", "2"), LACK(2, "13", "2")}},
    {"its own while a target is down",
	{OK("1", "2"), OK("1", DOWN), OK("2", "2"), OK("1", "2")}},
    {"another source",
	{OK("1", "1"), LACK(2, "12", "1"), {{"12", "1"}, .source = 1},
	    {{"12", "13"}, 1, .source = 1}, OK("12", "13")}},
    {"too many records",
	{OK(MANY, MANY), OK(MANY "1", MANY), LACK(2, MOST, MANY),
	    OK(MOST, MOST), LACK(2, MOST "1", MOST)}},
    {"another source after too many",
	{OK(MANY, MANY), {{"1", "2"}, .source = 1}, {{"1", "2"}, .source = 1}}},
    {"too many on another target", {OK("1", "1"), LACK(2, "12", "1" MANY)}},
    {"all entries are used again",
	{OK(MANY, MANY), OK("", ""), LACK(2, "1", "")}},
};
/* clang-format on */

static void
test_changes_of_the_source_are_followed(void **state)
{
	const struct row *row;
	char text[80];
	uint32_t i;

	(void)state;
	assert_int_equal(strlen(MANY), APEX_NS_MAX);
	for (row = rows; row < rows + NELEM(rows); row++) {
		struct apex_ns seen = {.source = APEX_NS_UNUSED};

		/* Each pass has another TTL, which does not count. */
		for (i = 0; i < PASSES && row->passes[i].records[0] != NULL;
		     i++) {
			snprintf(text, sizeof(text), "%s, pass %u", row->name,
			    i);
			check_row_int(text, run_pass(&seen, &row->passes[i], i),
			    row->passes[i].lacking);
		}
	}
}

/* Other values need another first line in parent/supervisor/summaries.c. */
static void
test_stored_format(void **state)
{
	static const struct pass pass = {{"21", "1"}, .source = 1};
	static const struct apex_ns expected = {
	    0x1aeebde1, {{0x23f01f47, 1}, {0x336544a1, 2}}};
	struct apex_ns seen = {.source = APEX_NS_UNUSED};

	(void)state;
	(void)run_pass(&seen, &pass, SYNC_TTL);
	check_row_octets("seen", &seen, sizeof(seen), &expected,
	    sizeof(expected));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_changes_of_the_source_are_followed),
	    cmocka_unit_test(test_stored_format),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
