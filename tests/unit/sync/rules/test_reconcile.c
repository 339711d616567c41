/* SPDX-License-Identifier: ISC */
/* The plan of "ddns-muxctl sync". The source is target 1. */
#include "sync/rules/reconcile.h"

#include <stdio.h>

#include "check.h"
#include "plan_build.h"

#define SOURCE 1
#define START 100 /* the version at which the command starts */
#define NOW_MS 1
#define NEW "4194304" /* the version of NOW_MS */
#define AHEAD "41943040" /* the version of 10 ms */
#define AFTER_AHEAD "46137344" /* the version of 11 ms */

static void
test_markers_are_reconciled(void **state)
{
	static const struct row {
		const char *name;
		struct marker markers[COPIES], correct;
		target_set wrong, malformed;
		bool is_plain;
	} rows[] = {
	    {"equal", {CURRENT, CURRENT, CURRENT}, CURRENT, .wrong = 0},
	    {"new and restored", {RESTORED, CURRENT, UNMARKED}, CURRENT,
		.wrong = 0},
	    {"unrelated", {FOREIGN, FLAGGED, CURRENT}, CURRENT, .wrong = 1},
	    {"the source is unrelated", {CURRENT, FOREIGN, CURRENT}, FOREIGN,
		.wrong = 5},
	    {"provisional", {PROVISIONAL, FOREIGN, FOREIGN}, FOREIGN,
		.wrong = 0},
	    {"none on the source", {CURRENT, UNMARKED, FOREIGN}, CURRENT,
		.wrong = 4},
	    {"malformed on the source", {CURRENT, FOREIGN, CURRENT}, CURRENT, 2,
		.malformed = 2},
	    {"all malformed", {CURRENT, CURRENT, CURRENT}, UNMARKED, 7,
		.malformed = 7},
	    {"not synced", {FOREIGN, CURRENT, CURRENT}, UNMARKED,
		.malformed = 4, .is_plain = true},
	};
	const struct row *row;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		struct reconcile plan = {.targets = targets_below(COPIES),
		    .source = SOURCE,
		    .is_synced = !row->is_plain};
		struct diff diff = {.bad_markers = row->malformed};

		memcpy(diff.markers, row->markers, sizeof(row->markers));
		reconcile_markers(&plan, &diff);
		check_row(row->name, marker_equal(&plan.marker, &row->correct));
		check_row_int(row->name, plan.wrong_markers, row->wrong);
	}
}

static const struct name_row {
	const char *name;
	struct copy copies[COPIES];
	target_set written;
	const char *stamp; /* that they get, or NULL */
	size_t nreverted;
	target_set cleaned; /* they lose their metadata of the name */
	bool is_uncounted, is_skipped;

	const struct name *only_name;
	bool is_plain, is_busy;
} name_rows[] = {
    {"a conflict", {{CURRENT, "", "a1 t1"}, {CURRENT, "", "a2 t1"}}, 3,
	.stamp = "a" NEW},
    {"a pin", {{CURRENT, "", ""}, {CURRENT, PIN, "a1"}}, 3, .stamp = "a" NEW},
    {"a deletion", {{CURRENT, "t50", "a1"}, {CURRENT, "", ""}}, 3,
	.stamp = "a" NEW " t50"},
    {"the source is ahead", {{CURRENT, "", ""}, {CURRENT, "a200", "a1"}}, 3,
	.stamp = "a" NEW},
    {"the source is behind", {{CURRENT, "a50 t50", "a1 t1"}, {CURRENT, "", ""}},
	3, "a" NEW " t" NEW, .nreverted = 2},
    {"updated during the command", {{CURRENT, "a200", "a1"}, {CURRENT, "", ""}},
	.is_skipped = true},
    {"a version from the future",
	{{CURRENT, "a" AHEAD, "a1"}, {CURRENT, "", ""}}, 3, "a" AFTER_AHEAD,
	.nreverted = 1},
    {"a marker from the future",
	{{CURRENT, "", "a1"},
	    {MARKER(.synced = VERSION_OF_MS(10), .purged = FLOOR), "", ""}},
	3, .stamp = "a" AFTER_AHEAD},
    {"a tenth type",
	{{CURRENT, NINE_TYPES, "a1 t1"}, {CURRENT, NINE_TYPES, ""}}, 3,
	.stamp = "*" NEW},
    {"ten types in two stamps",
	{{CURRENT, NINE_TYPES, "d1"}, {CURRENT, "a60", ""}}, 3, "*" NEW,
	.nreverted = 1},
    {"only the stamps differ", {{CURRENT, "a50", "a1"}, {CURRENT, "", "a1"}},
	.is_uncounted = true},
    {"a malformed stamp", {{CURRENT, "!", "a1"}, {CURRENT, "a50", "a1"}},
	.cleaned = 1},
    {"a malformed stamp and a conflict",
	{{CURRENT, "", "a1"}, {CURRENT, "!", "a2"}}, 3, "a" NEW, .cleaned = 2},
    {"busy", {{CURRENT, "a50", "a1"}, {CURRENT, "a40", "a2"}},
	.is_uncounted = true, .is_skipped = true, .is_busy = true},
    {"busy, with equal stamps",
	{{CURRENT, "t50", "a1"}, {CURRENT, "t50", "a2"}}, 3, "a" NEW " t50",
	.is_busy = true},
    {"busy, without stamps", {{CURRENT, "", "a1"}, {CURRENT, "", "a2"}},
	.is_uncounted = true, .is_skipped = true, .is_busy = true},
    {"busy, with equal stamps, but no longer synced",
	{{CURRENT, "t50", "a1"}, {CURRENT, "t50", "a2"}}, .is_uncounted = true,
	.is_skipped = true, .is_plain = true, .is_busy = true},
    {"this name", {{CURRENT, "", "a1"}, {CURRENT, "", ""}}, 3, "a" NEW,
	.only_name = &sync_host},
    {"another name", {{CURRENT, "", "a1"}, {CURRENT, "", ""}},
	.is_uncounted = true, .is_skipped = true, .only_name = &sync_zone},
    {"not synced",
	{{UNMARKED, "!", "a1"}, {UNMARKED, "", "a2"}, {UNMARKED, "", "a2"}}, 1,
	.is_plain = true},
};

static void
check_name(const struct name_row *row, const struct reconcile *plan,
    const struct diff_name *name)
{
	target_set cleaned = TARGETS_EMPTY;
	const struct diff_record *record;

	check_row_int(row->name, name->is_selected, !row->is_skipped);
	check_row_int(row->name, name->repair.targets, row->written);
	check_row_int(row->name, plan->nnames, !row->is_uncounted);
	check_row_int(row->name, plan->nreverted, row->nreverted);
	if (row->is_skipped)
		return;
	check_row(row->name,
	    row->stamp == NULL || stamp_is(&name->repair.stamp, row->stamp));
	for (record = name->records; record != NULL; record = record->next) {
		bool is_kept = targets_contain(record->targets, SOURCE);

		check_row_int(row->name, record->wanted,
		    is_kept ? plan->targets : TARGETS_EMPTY);
	}
	for (record = name->metadata; record != NULL; record = record->next)
		cleaned |= diff_record_changes(record);
	check_row_int(row->name, cleaned, row->cleaned);
}

static void
test_names_are_reconciled(void **state)
{
	const struct name_row *row;

	(void)state;
	for (row = name_rows; row < name_rows + NELEM(name_rows); row++) {
		struct reconcile plan = {.source = SOURCE,
		    .is_synced = !row->is_plain,
		    .start_version = START};
		struct name_hash hash;
		struct diff diff = {.zone = &sync_zone};

		if (row->only_name != NULL) {
			assert_true(metadata_hash(row->only_name, &hash));
			plan.only_name = &hash;
		}
		plan.targets = transfer_copies(&diff, row->copies);
		diff.names->is_persistent = !row->is_busy;
		reconcile_skip_future(&plan, &diff, NOW_MS);
		reconcile_markers(&plan, &diff);
		reconcile_name(&plan, &diff, diff.names, NOW_MS, 0);
		check_name(row, &plan, diff.names);
		diff_free(&diff);
	}
}

static void
test_neither_of_two_stamps_counts(void **state)
{
	struct reconcile plan = {.targets = targets_below(2),
	    .source = SOURCE,
	    .is_synced = true,
	    .start_version = START};
	struct diff diff = {.zone = &sync_zone};

	(void)state;
	transfer_host(&diff, 0, "", "a1");
	assert_true(diff_end_first(&diff, plan.targets));
	transfer_host(&diff, 0, "t50", "a1");
	transfer_host(&diff, 0, "t60", "");
	diff_end_second(&diff, plan.targets);
	reconcile_name(&plan, &diff, diff.names, NOW_MS, 0);
	assert_true(stamp_is(&diff.names->repair.stamp, "a" NEW));
	diff_free(&diff);
}

/* Target 0 has nnames names, and the source lacks the first nmissing. */
static const struct risk_row {
	const char *name;
	unsigned nnames, nmissing;
	enum reconcile_risk risk;
	size_t nlost;
	/* At the missing names; each may be NULL. */
	const char *source_stamp, *other_stamp, *source_record;
} risk_rows[] = {
    {"both are empty", 0, 0, RISK_NONE, .nlost = 0},
    {"1 of 1", 1, 1, RISK_EMPTY_ZONE, .nlost = 1},
    {"only a stamp is left", 1, 1, RISK_EMPTY_ZONE, 1, .source_stamp = "*50"},
    {"2 of 3", 3, 2, RISK_MASS_DELETION, .nlost = 2},
    {"10 of 20", 20, 10, RISK_NONE, .nlost = 10},
    {"11 of 100", 100, 11, RISK_MASS_DELETION, .nlost = 11},
    {"20 of 200", 200, 20, RISK_NONE, .nlost = 20},
    {"deleted by clients", 12, 11, RISK_NONE, 11, .source_stamp = "*50"},
    {"missed leases", 12, 11, RISK_MASS_DELETION, 11, .other_stamp = "a50"},
    {"a lease during the command", 2, 1, RISK_NONE, .other_stamp = "a200"},
    {"other addresses", 12, 11, RISK_NONE, .source_record = "a2"},
    {"other types", 12, 11, RISK_MASS_DELETION, .source_record = "t1"},
};

static void
transfer_risk_row(struct diff *diff, const struct risk_row *row)
{
	char text[NAME_TEXT_MAX];
	struct name name;
	unsigned i;

	for (i = 0; i < row->nnames; i++) {
		snprintf(text, sizeof(text), "h%u.example.test", i);
		name = name_of(text);
		transfer_rr(diff, 0, rr_of(&name, "a1"));
		if (i >= row->nmissing)
			transfer_rr(diff, SOURCE, rr_of(&name, "a1"));
		else if (row->source_record != NULL)
			transfer_rr(diff, SOURCE,
			    rr_of(&name, row->source_record));
		else if (row->source_stamp != NULL)
			transfer_rr(diff, SOURCE,
			    stamp_rr(&name, row->source_stamp));
		else if (row->other_stamp != NULL)
			transfer_rr(diff, 0, stamp_rr(&name, row->other_stamp));
	}
}

static void
test_large_deletions_are_a_risk(void **state)
{
	const struct risk_row *row;
	size_t i;

	(void)state;
	for (row = risk_rows; row < risk_rows + NELEM(risk_rows); row++) {
		struct reconcile plan = {.targets = targets_below(2),
		    .source = SOURCE,
		    .is_synced = true,
		    .start_version = START};
		struct diff diff = {
		    .zone = &sync_zone, .markers = {UNMARKED, CURRENT}};

		transfer_risk_row(&diff, row);
		assert_true(diff_end_first(&diff, plan.targets));
		transfer_risk_row(&diff, row);
		diff_end_second(&diff, plan.targets);
		reconcile_markers(&plan, &diff);
		for (i = 0; i < diff.count; i++)
			reconcile_name(&plan, &diff, &diff.names[i], NOW_MS, 0);
		check_row_int(row->name, reconcile_find_risk(&plan, &diff),
		    row->risk);
		check_row_int(row->name, plan.nlost[0], row->nlost);
		diff_free(&diff);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_markers_are_reconciled),
	    cmocka_unit_test(test_names_are_reconciled),
	    cmocka_unit_test(test_neither_of_two_stamps_counts),
	    cmocka_unit_test(test_large_deletions_are_a_risk),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
