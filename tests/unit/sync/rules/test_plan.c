/* SPDX-License-Identifier: ISC */
/* The decisions of a pass. test_edit.c has those about edits by hand. */
#include "sync/rules/plan.h"

#include "check.h"
#include "plan_build.h"

/* A letter per copy: c is current, j joining, x unrelated, and - unread. */
static void
test_classification(void **state)
{
	static const struct row {
		const char *name, *copies;
		struct marker markers[COPIES], known;
		uint64_t floor; /* that is known afterwards */
		target_set disabled, outdated;
		bool is_incomparable;
	} rows[] = {
	    {"never marked", "cc", {UNMARKED, UNMARKED}, .floor = 0},
	    {"new and restored", "cjj", {CURRENT, UNMARKED, RESTORED},
		.floor = FLOOR, .outdated = 6},
	    {"filling", "cj-", {CURRENT, FILLING}, .floor = FLOOR,
		.outdated = 2},
	    {"restored, the other down", "c-", {RESTORED}, CURRENT, FLOOR,
		.outdated = 1, .is_incomparable = true},
	    {"restored, the other disabled", "c-", {RESTORED}, CURRENT, FLOOR,
		.disabled = 2},
	    {"all restored", "cc", {RESTORED, RESTORED}, CURRENT, .floor = 5},
	    {"unrelated", "cx", {CURRENT, FOREIGN}, CURRENT, FLOOR,
		.outdated = 2},
	    {"unrelated, the other disabled", "c-", {FOREIGN}, CURRENT, FLOOR,
		.disabled = 2},
	    {"a higher floor, the other down", "c-", {CURRENT}, RESTORED,
		.floor = FLOOR},
	    {"a higher floor of another lineage", "c-", {FOREIGN}, RESTORED, 5,
		.disabled = 2},
	    {"two lineages, none known", "xx", {CURRENT, FOREIGN},
		.is_incomparable = true},
	};
	const struct row *row;
	size_t t;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		struct plan p = {.known = row->known};
		target_set transferred = 0;

		for (t = 0; row->copies[t] != '\0'; t++) {
			p.targets |= targets_only(t);
			if (row->copies[t] != '-')
				transferred |= targets_only(t);
		}
		p.enabled = p.targets & ~row->disabled;
		plan_classify(&p, row->markers, transferred);
		TARGETS_FOREACH (t, p.targets) {
			check_row_int(row->name,
			    p.copies.states[t] == COPY_CURRENT,
			    row->copies[t] == 'c');
			check_row_int(row->name,
			    p.copies.states[t] == COPY_JOINING,
			    row->copies[t] == 'j');
			check_row_int(row->name, plan_is_outdated(&p, t),
			    targets_contain(row->outdated, t));
		}
		check_row_int(row->name, p.known.purged, row->floor);
		check_row(row->name, p.is_comparable != row->is_incomparable);
		if (row->is_incomparable)
			check_row(row->name,
			    !plan_is_conclusive(&p, p.targets));
	}
}

/* The last target has the duplicated marker. */
static void
test_floor_of_a_duplicated_marker(void **state)
{
	static const struct row {
		const char *name;
		struct marker markers[COPIES], known;
		uint64_t floor; /* that is known afterwards */
	} rows[] = {
	    {"restored", {RESTORED, RESTORED, CURRENT}, .floor = FLOOR},
	    {"a lower floor", {CURRENT, CURRENT, RESTORED}, CURRENT, FLOOR},
	    {"another lineage", {RESTORED, RESTORED, FOREIGN}, .floor = 0},
	    {"no lineage", {UNMARKED, UNMARKED, CURRENT}, .floor = 0},
	    {"two lineages", {RESTORED, FOREIGN, CURRENT}, .floor = 0},
	    {"not the known lineage", {FOREIGN, FOREIGN, FOREIGN}, RESTORED, 5},
	};
	const struct row *row;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		struct plan p = {.known = row->known};

		plan_heed_damaged(&p, row->markers, 3, 4);
		check_row_int(row->name, p.known.purged, row->floor);
	}
}

static void
test_markers(void **state)
{
	static const struct row {
		const char *name;
		struct copy copies[COPIES];
		target_set written;
		bool is_due; /* the markers are old enough to advance */
		bool may_purge;
		bool has_joined; /* SYNCED is incremented */
	} rows[] = {
	    {"equal",
		{{MARKER(.synced = SYNCED, .purged = SYNCED), "", "a1"},
		    {MARKER(.synced = SYNCED, .purged = SYNCED), "", "a1"}},
		.may_purge = true},
	    {"a target down", {{CURRENT, "", ""}, DOWN}, .written = 0},
	    {"due", {{CURRENT, "", ""}, {CURRENT, "", ""}}, 3, .is_due = true},
	    {"due, a conflict", {{CURRENT, "", "a1"}, {CURRENT, "", "a2"}}, 3,
		.is_due = true},
	    {"due, a pin", {{CURRENT, "", ""}, {CURRENT, PIN, "a1"}}, 3,
		.is_due = true},
	    {"loaded from a dump",
		{{CURRENT, "", ""},
		    {MARKER(.synced = SYNCED, .purged = FLOOR, .nonce = 1), "",
			"a1"}},
		.written = 2, .has_joined = true},
	    {"due, a target down", {{CURRENT, "", ""}, DOWN}, .is_due = true},
	    {"due, a missed update",
		{{CURRENT, "a50", "a1"}, {CURRENT, "", ""}}, .is_due = true},

	    {"filled but for a recent update, a target down",
		{{CURRENT, "a50", "a1"}, {FILLING, "", ""}, DOWN},
		.written = 2},
	    {"not filled", {{CURRENT, "", "a1"}, {FILLING, "", ""}},
		.written = 0},
	    {"filled", {{CURRENT, "", "a1"}, {FILLING, "*20", "a1"}},
		.written = 2, .has_joined = true},
	    {"filled, a target down",
		{{CURRENT, "", "a1"}, {FILLING, "*20", "a1"}, DOWN},
		.written = 2},
	    {"filled but for a refused RRset",
		{{CURRENT, "a32", "a1"}, {FILLING, "*20", ""}}, .written = 2,
		.has_joined = true},
	    {"not filled up to the new SYNCED",
		{{CURRENT, "a31", "a1"}, {FILLING, "*20", ""}}, .written = 0},
	    {"promoted",
		{{CURRENT, "", ""},
		    {MARKER(.synced = FLOOR, .has_edit_right = true), "", ""}},
		.written = 2, .has_joined = true},
	    {"promoted, but behind the new SYNCED",
		{{CURRENT, "a31", "a1"},
		    {MARKER(.synced = FLOOR, .has_edit_right = true), "", ""}},
		.written = 2},
	    {"a pin is not written yet",
		{{CURRENT, "", "a2"}, {FILLING, "", "a1"}}, .written = 0},
	    {"pinned", {{CURRENT, "", "a2"}, {FILLING, PIN, "a1"}},
		.written = 2, .has_joined = true},
	};
	const struct row *row;
	size_t t;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		uint64_t start_ms = row->is_due ? SYNC_NOW_MS : 0;
		struct marker expected = CURRENT;
		struct passes p = {.source = TARGET_NONE};
		struct marker_plan next;

		if (row->has_joined)
			expected.synced++;
		if (row->is_due) {
			expected.purged = SYNCED;
			expected.synced =
			    VERSION_OF_MS(SYNC_NOW_MS - SYNC_KEEP_MS);
		}
		plan_pass(&p, row->copies);
		next = plan_markers(&p.plan, p.diff.markers, start_ms, 0);
		check_row_int(row->name, next.targets, row->written);
		check_row_int(row->name, next.may_purge, row->may_purge);
		TARGETS_FOREACH (t, next.targets) {
			check_row(row->name,
			    marker_equal(&next.markers[t], &expected));
		}
		free_passes(&p);
	}
}

static const struct pin_row {
	const char *name;
	struct copy copies[COPIES];
	size_t source;
	target_set added; /* they get a pin */
	target_set repaired; /* they get records or a stamp, and lose any pin */
	target_set conflicts;
} pin_rows[] = {
    {"empty", {{FLAGGED, "", "a1"}, {FILLING, "", ""}}, .repaired = 2},
    {"equal records", {{FLAGGED, "", "a1 t1"}, {FILLING, "", "a1"}},
	.repaired = 2},
    {"its own name", {{FLAGGED, "", ""}, {FILLING, "", "a1"}}, .added = 2,
	.conflicts = 3},
    {"its own TTL", {{FLAGGED, "", "a1"}, {FILLING, "", "A1"}}, .added = 2,
	.conflicts = 3},
    {"an expired stamp", {{FLAGGED, "", "a2"}, {FILLING, "*10", "a1"}},
	.added = 2, .conflicts = 3},
    {"a lease of that name",
	{{FLAGGED, "a40 z40", "a2 z1"}, {FILLING, "", "a1"}, {FILLING, "", ""}},
	.added = 2, .repaired = 4, .conflicts = 7},
    {"shared with a copy that gets a pin",
	{{FLAGGED, "", ""}, {FILLING, "", "a1"}, {FILLING, "a50", "a1 t1"}},
	.added = 6, .conflicts = 7},
    {"an outdated record from the fill",
	{{FLAGGED, "a50", ""}, {FILLING, "*20", "a1"}}, .repaired = 2},
    {"an outdated record from a backup",
	{{FLAGGED, "", ""}, {RESTORED, "", "a1"}}, .repaired = 2},
    {"first start, only on the source",
	{{UNMARKED, "", ""}, {UNMARKED, "", "a1"}}, .source = 1,
	.conflicts = 3},
    {"first start, not on the source",
	{{UNMARKED, "", "a1"}, {UNMARKED, "", ""}}, .source = 1, .added = 1,
	.conflicts = 3},
    {"first start, no source", {{UNMARKED, "", "a1"}, {UNMARKED, "", "a2"}},
	.source = TARGET_NONE, .added = 2, .conflicts = 3},
    {"first start, a missed update",
	{{UNMARKED, "a50", ""}, {UNMARKED, "", "a1"}}, .repaired = 2},
    {"first start, the source is down",
	{DOWN, {UNMARKED, "", "a1"}, {MARKER(.synced = SYNCED), "", ""}},
	.conflicts = 6},
    {"before the second pass", {{PROVISIONAL, "", ""}, {UNMARKED, "", "a1"}},
	.added = 2, .conflicts = 3},
    {"a later update", {{FLAGGED, "a50", "a2"}, {CURRENT, PIN, "a1"}},
	.conflicts = 3},
    {"a lease with the same address",
	{{FLAGGED, "a50 z50", "a1 z1"}, {CURRENT, PIN, "a1"}}, .conflicts = 3},
    {"a lease, and only the pin is left",
	{{FLAGGED, "a50 z50", "a1 z1"}, {CURRENT, PIN, ""}}, .repaired = 2},
    {"a lease with a malformed stamp keeps no pin",
	{{FLAGGED, "", "a1"}, {CURRENT, PIN, "a1"}, {CURRENT, "!", "a1 z1"}},
	.repaired = 3, .conflicts = 4},
    {"the same lease", {{FLAGGED, "a50 z50", "a1 z1"}, {CURRENT, PIN, "a1 z1"}},
	.repaired = 3},
    {"an edit of the name",
	{{FLAGGED, "", "a2"}, {CURRENT, PIN, "a1"}, {CURRENT, "", ""}},
	.conflicts = 7},
    {"copied by hand, the source is down",
	{DOWN, {CURRENT, PIN, "a1"}, {CURRENT, "", "a1"}}, .repaired = 0},
    {"the source returns",
	{{FLAGGED, "", ""}, {CURRENT, PIN, "a1"}, {CURRENT, "", "a1"}},
	.added = 4, .conflicts = 7},
    {"no copy can supply the name",
	{DOWN, {CURRENT, PIN, "a1"}, {FILLING, "", ""}}, .added = 4,
	.conflicts = 6},
    {"a partial repair gives no version",
	{{FLAGGED, "", ""}, {CURRENT, "a50 " PIN, "a1"}}, .conflicts = 3},
    {"only the pin is left", {{FLAGGED, "", ""}, {CURRENT, PIN, ""}},
	.repaired = 2},
    {"deleted by hand", {{FLAGGED, "a50", "a2"}, {CURRENT, PIN, ""}},
	.repaired = 2},
    {"all are pinned and equal", {{CURRENT, PIN, "a1"}, {CURRENT, PIN, "a1"}},
	.repaired = 3},
    {"the other targets are removed", {{CURRENT, PIN, "a1"}}, .repaired = 1},
};

static void
test_pins(void **state)
{
	const struct pin_row *row;
	size_t t;

	(void)state;
	for (row = pin_rows; row < pin_rows + NELEM(pin_rows); row++) {
		struct diff_baseline baseline = {.targets = targets_below(2)};
		struct passes p = {
		    .source = row->source, .baseline = &baseline};
		const struct diff_name *name;

		plan_pass(&p, row->copies);
		check_row_int(row->name, p.diff.count, 1);
		name = p.diff.names;
		check_row_int(row->name, p.plan.unpinned, row->added);
		check_row_int(row->name,
		    stamp_is(&name->raise.stamp, PIN) ? name->raise.targets : 0,
		    row->added);
		check_row_int(row->name, name->repair.targets, row->repaired);
		check_row(row->name, !version_is_pin(&name->repair.stamp));
		for (t = 0; t < COPIES; t++)
			check_row_int(row->name, p.plan.findings[t].conflicts,
			    targets_contain(row->conflicts, t));
		free_passes(&p);
		name_sums_free(&baseline.sums);
	}
}

static void
test_records_get_a_version_when_their_pin_ends(void **state)
{
	static const struct row {
		const char *name;
		struct copy copies[COPIES];
		const char *stamp;
		target_set repaired;
	} rows[] = {
	    {"copied to the source",
		{{FLAGGED, "", "a1 t1"}, {CURRENT, PIN, "a1"}}, "a30+ *20", 3},
	    {"it has one", {{FLAGGED, "a30+", "a1"}, {CURRENT, PIN, "a1"}},
		"a30+ *20", 2},
	    {"another pin stays",
		{{FLAGGED, "", "a1"}, {CURRENT, PIN, "a1"},
		    {CURRENT, PIN, "a2"}},
		"a30+ *20", 3},
	    {"the others differ",
		{{CURRENT, "", "a1 a2"}, {CURRENT, PIN, "a1"},
		    {CURRENT, "", "a1"}},
		"*20", 2},
	};
	const struct row *row;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		struct passes p = {.source = 0};

		plan_pass(&p, row->copies);
		check_row(row->name,
		    stamp_is(&p.diff.names->repair.stamp, row->stamp));
		check_row_int(row->name, p.diff.names->repair.targets,
		    row->repaired);
		free_passes(&p);
	}
}

/* The second target refuses its repair. */
static void
test_versions_of_refused_rrsets(void **state)
{
	static const struct row {
		const char *name;
		struct copy copies[COPIES];
		const char *stamp;
		target_set written;
	} rows[] = {
	    {"old RRset",
		{{CURRENT, "", "a1 t1"}, {FILLING, "", "t1"},
		    {CURRENT, "", "a1 t1"}},
		"a32 *20", 5},
	    {"full stamp", {{CURRENT, NINE_TYPES, "a1"}, {FILLING, "", ""}},
		"*52", 1},
	    {"at the new SYNCED", {{CURRENT, "a31", "a1"}, {FILLING, "", ""}},
		"a32 *20", 1},
	    {"recent RRset", {{CURRENT, "a32", "a1"}, {FILLING, "", ""}},
		.written = 0},
	    {"not being filled", {{CURRENT, "a25", "a1"}, {CURRENT, "", ""}},
		.written = 0},
	    {"a target down", {{CURRENT, "", "a1"}, {FILLING, "", ""}, DOWN},
		.written = 0},
	    {"the holders differ",
		{{CURRENT, "", "a1"}, {FILLING, "", ""}, {CURRENT, "", "a2"}},
		.written = 0},
	    {"a copy that is no holder differs",
		{{CURRENT, "t50", "a1"}, {FILLING, "", ""},
		    {CURRENT, "", "a2"}},
		.written = 0},
	    {"a pinned copy differs",
		{{CURRENT, "", "a1"}, {FILLING, "", ""}, {CURRENT, PIN, "a2"}},
		"a32 *20", 1},
	    {"a new pin goes first",
		{{CURRENT, "", "a1"}, {FILLING, "", ""}, {FILLING, "", "a2"}},
		PIN, 4},
	    {"a conflict and a full stamp",
		{{CURRENT, NINE_TYPES, "a1 t1"}, {FILLING, "t20", "t1"},
		    {CURRENT, NINE_TYPES, "a1"}},
		.written = 0},
	};
	const struct row *row;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		struct passes p = {.source = TARGET_NONE};
		struct diff_name *n;

		plan_pass(&p, row->copies);
		n = p.diff.names;
		n->repair.refused = 2;
		check_row_int(row->name, plan_versions(&p.plan, &p.diff),
		    row->written);
		check_row(row->name,
		    row->written == 0 || stamp_is(&n->raise.stamp, row->stamp));
		free_passes(&p);
	}
}

/* The rows are successive passes. The result is that of the first target. */
static void
test_results(void **state)
{
	static const struct row {
		const char *name;
		struct copy copies[COPIES];
		uint32_t verified;
		enum sync_state result;
	} rows[] = {
	    {"not yet marked", {{UNMARKED, "", ""}, {UNMARKED, "", ""}}, 0,
		SYNC_UNVERIFIED},
	    {"filled, but no marker", {{FILLING, "", ""}, {CURRENT, "", ""}}, 0,
		SYNC_BEHIND},
	    {"missed update", {{CURRENT, "", ""}, {CURRENT, "a50", "a1"}}, 0,
		SYNC_BEHIND},
	    {"partial, the verified target down",
		{{CURRENT, "", ""}, {CURRENT, "", ""}, DOWN}, 4,
		SYNC_UNVERIFIED},
	    {"partial, with a verified target",
		{{CURRENT, "", ""}, {CURRENT, "", ""}, DOWN}, 2, SYNC_IN_SYNC},
	    {"conflict",
		{{CURRENT, "", ""}, {CURRENT, "", ""}, {CURRENT, "", "a1"}}, 7,
		SYNC_CONFLICT},
	    {"conflict survives a partial pass",
		{{CURRENT, "", ""}, {CURRENT, "", ""}, DOWN}, 7, SYNC_CONFLICT},
	    {"conflict survives another partial pass",
		{{CURRENT, "", ""}, DOWN, {CURRENT, "", ""}}, 7, SYNC_CONFLICT},
	    {"conflict resolved",
		{{CURRENT, "", ""}, {CURRENT, "", ""}, {CURRENT, "", ""}}, 0,
		SYNC_IN_SYNC},
	    {"partial, after the conflict",
		{{CURRENT, "", ""}, {CURRENT, "", ""}, DOWN}, 7, SYNC_IN_SYNC},
	    {"invalid stamp", {{CURRENT, "!", ""}, {CURRENT, "", ""}}, 0,
		SYNC_CONFLICT},
	};
	struct passes p = {.source = TARGET_NONE};
	const struct row *row;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		plan_pass(&p, row->copies);
		check_row_int(row->name,
		    plan_result(&p.plan, 0, &p.diff.markers[0],
			plan_is_conclusive(&p.plan, row->verified)),
		    row->result);
	}
	free_passes(&p);
}

/* Conflicts are counted for each pair of targets. */
static void
test_conflicts_are_counted(void **state)
{
	static const struct copy copies[COPIES] = {
	    {CURRENT, "", "a1"}, {CURRENT, "", ""}, {CURRENT, "", "a2"}};
	struct passes p = {.source = TARGET_NONE};
	const struct finding *f = p.plan.findings;

	(void)state;
	plan_pass(&p, copies);
	assert_true(f[0].opponents == 6 && f[1].opponents == 5);
	assert_true(f[0].nextra[1] == 1 && f[0].ndifferent[1] == 0);
	assert_true(f[0].nextra[2] == 0 && f[0].ndifferent[2] == 1);
	assert_true(f[1].nextra[0] == 0 && f[1].ndifferent[0] == 0);
	free_passes(&p);
}

static void
test_serial(void **state)
{
	enum { NOW_S = SYNC_NOW_MS / 1000, MARGIN = PLAN_SERIAL_MARGIN };
	static const struct row {
		const char *name;
		uint32_t serial, highest;
		uint32_t raised; /* 0: it is left alone */
	} rows[] = {
	    {"lower", 5, 9, 9 + MARGIN},
	    {"higher than any seen", 12, 9, 12 + MARGIN},
	    {"the highest has wrapped", UINT32_MAX, 9, 9 + MARGIN},
	    {"the result wraps", UINT32_MAX - 1, UINT32_MAX, MARGIN - 1},
	    {"from a slow clock", NOW_S - TSIG_FUDGE_S, NOW_S, 0},
	    {"from a fast clock", NOW_S + TSIG_FUDGE_S, NOW_S, 0},
	    {"an old time", NOW_S - TSIG_FUDGE_S - 1, NOW_S, NOW_S + MARGIN},
	    {"a date", 2023111400, 2023111405, 2023111405 + MARGIN},
	};
	const struct row *row;
	uint32_t raised;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		if (!plan_serial(row->serial, row->highest, NOW_S, &raised))
			raised = 0;
		check_row_int(row->name, raised, row->raised);
	}
}

static void
test_fill_needs_a_current_copy(void **state)
{
	static const struct copy copies[COPIES] = {DOWN, {FILLING, "", ""}};
	struct passes p = {.source = TARGET_NONE, .disabled = 1};

	(void)state;
	plan_pass(&p, copies);
	assert_int_equal(plan_markers(&p.plan, p.diff.markers, 0, 0).targets,
	    TARGETS_EMPTY);
	free_passes(&p);
}

static void
test_joining_copies_alone_repair_a_missed_update(void **state)
{
	static const struct copy copies[COPIES] = {
	    {FILLING, "a50", "a1"}, {FILLING, "", ""}, DOWN};
	struct passes p = {.source = TARGET_NONE, .disabled = 4};

	(void)state;
	plan_pass(&p, copies);
	assert_int_equal(p.diff.names->pinned, TARGETS_EMPTY);
	assert_int_equal(p.diff.names->repair.targets, 2);
	free_passes(&p);
}

static void
test_target_in_conflict_is_not_catching_up(void **state)
{
	struct plan p = {
	    .findings = {{.behind = 1}, {.behind = 1, .conflicts = 1}}};

	(void)state;
	assert_true(plan_is_catching_up(&p, 0));
	assert_false(plan_is_catching_up(&p, 1));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_classification),
	    cmocka_unit_test(test_floor_of_a_duplicated_marker),
	    cmocka_unit_test(test_markers),
	    cmocka_unit_test(test_pins),
	    cmocka_unit_test(test_records_get_a_version_when_their_pin_ends),
	    cmocka_unit_test(test_versions_of_refused_rrsets),
	    cmocka_unit_test(test_results),
	    cmocka_unit_test(test_conflicts_are_counted),
	    cmocka_unit_test(test_serial),
	    cmocka_unit_test(test_fill_needs_a_current_copy),
	    cmocka_unit_test(test_joining_copies_alone_repair_a_missed_update),
	    cmocka_unit_test(test_target_in_conflict_is_not_catching_up),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
