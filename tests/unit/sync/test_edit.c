/* SPDX-License-Identifier: ISC */
/* The right to edit, and the versions of edits. The source is target 0. */
#include "sync/edit.h"

#include <stdio.h>

#include "hex.h"
#include "plan_build.h"

#define SOURCE 1u

/* clang-format off */
#define RESTORED_FLAGGED \
	MARKER(.synced = 10, .purged = 5, .has_edit_right = true)
/* clang-format on */

/* One of several successive passes, and the state that it leaves. */
struct step {
	const char *name;
	struct copy copies[COPIES];
	enum edit_right right;
	uint32_t flagged; /* of the targets that were read */
	bool is_edit; /* the source gets a new version */
};

/* Ends a pass in which all writes succeed. */
static void
check_step(struct passes *p, const struct step *s)
{
	uint32_t written = plan_versions(&p->plan, &p->diff, p->plan.read);
	struct marker_plan next = plan_markers(&p->plan, p->diff.markers, 0, 0);
	uint32_t flagged = 0;
	size_t t;

	TARGETS_FOREACH (t, next.targets)
		edit_note_marker(&p->edits, &p->plan.edit_view, t,
		    next.markers[t].has_edit_right);
	TARGETS_FOREACH (t, p->plan.read) {
		if (next.markers[t].has_edit_right)
			flagged |= target_bit(t);
	}
	check_row_int(s->name, written, s->is_edit ? SOURCE : 0);
	check_row_int(s->name, flagged, s->flagged);
	check_row_int(s->name, p->edits.right, s->right);
}

static void
check_steps(const struct step *steps, size_t count)
{
	struct passes p = {.source = SOURCE};
	size_t i;

	for (i = 0; i < count; i++) {
		plan_pass(&p, steps[i].copies);
		check_step(&p, &steps[i]);
	}
	free_passes(&p);
}

static void
test_right_is_granted_and_lost(void **state)
{
	static const struct step steps[] = {
	    {"no grant with a target down", {{CURRENT, "", ""}, DOWN},
		.right = EDIT_NOT_GRANTED},
	    {"no grant with a conflict",
		{{CURRENT, "", "a1"}, {CURRENT, "", ""}},
		.right = EDIT_NOT_GRANTED},
	    {"no grant while the source is behind",
		{{CURRENT, "", ""}, {CURRENT, "a50", "a1"}},
		.right = EDIT_NOT_GRANTED},
	    {"grant", {{CURRENT, "", ""}, {CURRENT, "", ""}}, EDIT_GRANTED,
		.flagged = SOURCE},
	    {"edit", {{FLAGGED, "", "a1"}, {CURRENT, "", ""}}, EDIT_GRANTED,
		SOURCE, true},
	    {"kept while the source is down", {DOWN, {CURRENT, "", ""}},
		.right = EDIT_GRANTED},
	    {"lost with the marker", {{FILLING, "", "a1"}, {CURRENT, "", "a2"}},
		.right = EDIT_NOT_GRANTED},
	    {"the difference stays a conflict",
		{{CURRENT, "", "a1"}, {CURRENT, "", "a2"}},
		.right = EDIT_NOT_GRANTED},
	    {"granted again", {{CURRENT, "", "a1"}, {CURRENT, "", "a1"}},
		EDIT_GRANTED, .flagged = SOURCE},
	};

	(void)state;
	check_steps(steps, NELEM(steps));
}

static void
test_right_is_moved_once(void **state)
{
	static const struct step steps[] = {
	    {"taken from both", {{FLAGGED, "", "a1"}, {FLAGGED, "", ""}},
		.right = EDIT_NOT_GRANTED},
	    {"moved", {{CURRENT, "", ""}, {CURRENT, "", ""}}, EDIT_GRANTED,
		.flagged = SOURCE},
	    {"contested", {{FLAGGED, "", "a1"}, {FLAGGED, "", ""}},
		EDIT_CONTESTED, .flagged = 3},
	    {"contested, the other down", {{FLAGGED, "", "a1"}, DOWN},
		EDIT_CONTESTED, .flagged = SOURCE},
	    {"a new grant is needed after that",
		{{FLAGGED, "", "a1"}, {CURRENT, "", ""}},
		.right = EDIT_NOT_GRANTED},
	};

	(void)state;
	check_steps(steps, NELEM(steps));
}

static void
test_version(void **state)
{
	static const struct row {
		const char *name;
		struct copy copies[COPIES];
		const char *stamp; /* for the source; NULL: none */
		bool is_in_one_transfer;
	} rows[] = {
	    {"old data", {{FLAGGED, "", "a2 t1"}, {CURRENT, "", "a1 t1"}},
		.stamp = "a31 *20"},
	    {"recent data", {{FLAGGED, "a50", "a2"}, {CURRENT, "a50", "a1"}},
		.stamp = "a51 *20"},
	    {"deletion and TTL", {{FLAGGED, "", "T1"}, {CURRENT, "", "a1 t1"}},
		.stamp = "a31 t31 *20"},
	    {"beside a missed update",
		{{FLAGGED, "", "t1"}, {CURRENT, "a50", "a1"}},
		.stamp = "t31 *20"},
	    {"superseded by a missed update",
		{{FLAGGED, "", "a2"}, {CURRENT, "", "a1"},
		    {CURRENT, "a50", "a3"}},
		.stamp = NULL},
	    {"ten types",
		{{FLAGGED, NINE_TYPES, "a1"}, {CURRENT, NINE_TYPES, ""}},
		.stamp = "*51"},
	    {"ten types and a missed update",
		{{FLAGGED, NINE_TYPES, "a1"}, {CURRENT, "d60", ""}},
		.stamp = NULL},
	    {"between the transfers", {{FLAGGED, "", ""}, {CURRENT, "", "a1"}},
		.is_in_one_transfer = true},
	    {"restored source",
		{{RESTORED_FLAGGED, "a25", "a2"}, {CURRENT, "a25", "a1"}},
		.stamp = NULL},
	    {"a new target lacks the RRset",
		{{FLAGGED, "", "a2"}, {CURRENT, "", "a1"}, {FILLING, "", ""}},
		.stamp = "a31 *20"},
	    {"a new target has the RRset",
		{{FLAGGED, "", "a2"}, {CURRENT, "", "a1"}, {FILLING, "", "a2"}},
		.stamp = "a31 *20"},
	};
	const struct row *row;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		struct passes p = {.source = SOURCE};

		plan_pass(&p, row->copies);
		if (row->is_in_one_transfer)
			p.diff.names->is_persistent = false;
		check_row_int(row->name,
		    plan_versions(&p.plan, &p.diff, p.plan.read),
		    row->stamp != NULL ? SOURCE : 0);
		check_row(row->name,
		    row->stamp == NULL ||
			stamp_is(&p.diff.names->raise.stamp, row->stamp));
		free_passes(&p);
	}
}

static void
test_attempts_are_limited(void **state)
{
	static const struct copy edited[COPIES] = {
	    {FLAGGED, "a31", "a2"}, {CURRENT, "a31", "a1"}};
	static const struct copy copying[COPIES] = {
	    {FLAGGED, "a32", "a2"}, {CURRENT, "a31", "a1"}};
	static const struct copy corrected[COPIES] = {
	    {FLAGGED, "a31", "a3"}, {CURRENT, "a31", "a1"}};
	struct passes p = {.source = SOURCE};
	unsigned i;

	(void)state;
	for (i = 0; i < EDIT_ATTEMPTS_MAX; i++) {
		plan_pass(&p, edited);
		assert_int_equal(plan_versions(&p.plan, &p.diff, 3), SOURCE);
		assert_int_equal(p.plan.findings[1].conflicts, 0);
		edit_count_attempt(&p.edits, &p.plan.edit_view, p.diff.names);
		plan_pass(&p, copying);
	}
	plan_pass(&p, edited);
	assert_int_equal(plan_versions(&p.plan, &p.diff, 3), 0);
	assert_int_equal(p.plan.findings[1].cause, CONFLICT_UNSTORABLE);

	plan_pass(&p, corrected);
	assert_int_equal(plan_versions(&p.plan, &p.diff, 3), SOURCE);
	free_passes(&p);
}

/* Runs edit_find() on a zone in which the source lacks some of the names. */
static bool
find_deletions(struct edit_state *e, unsigned nnames, unsigned ndeleted)
{
	struct diff d = {.zone = &sync_zone, .markers = {FLAGGED, CURRENT}};
	struct edit_view view = {SOURCE, 3, SOURCE, true, CURRENT};
	unsigned transfer, i;
	bool is_replicated;
	char text[32];

	for (transfer = 0; transfer < 2; transfer++) {
		for (i = 0; i < nnames; i++) {
			struct name name;

			snprintf(text, sizeof(text), "h%u.example.test", i);
			name = name_of(text);
			if (i >= ndeleted)
				transfer_rr(&d, 0, rr_of(&name, "a1"));
			transfer_rr(&d, 1, rr_of(&name, "a1"));
		}
		if (transfer == 0)
			assert_true(diff_end_first(&d, view.read));
	}
	diff_end_second(&d, view.read);
	is_replicated = edit_find(e, &view, &d);
	diff_free(&d);
	return is_replicated;
}

static void
test_mass_deletion(void **state)
{
	static const struct row {
		const char *name;
		unsigned nnames, ndeleted;
		bool is_replicated;
	} rows[] = {
	    {"10 of 10", 10, 10, true},
	    {"11 of 11", 11, 11, false},
	    {"20 of 200", 200, 20, true},
	    {"21 of 200", 200, 21, false},
	};
	static const struct step after[] = {
	    {"withdrawn, though few deletions are left",
		{{FLAGGED, "", ""}, {CURRENT, "", "a1"}},
		.right = EDIT_MASS_DELETION},
	    {"it stays withdrawn", {{CURRENT, "", ""}, {CURRENT, "", "a1"}},
		.right = EDIT_MASS_DELETION},
	    {"resolved", {{CURRENT, "", ""}, {CURRENT, "", ""}}, EDIT_GRANTED,
		.flagged = SOURCE},
	};
	const struct row *row;
	size_t i;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		struct passes p = {.source = SOURCE};

		check_row_int(row->name,
		    find_deletions(&p.edits, row->nnames, row->ndeleted),
		    row->is_replicated);
		for (i = 0; !row->is_replicated && i < NELEM(after); i++) {
			plan_pass(&p, after[i].copies);
			check_step(&p, &after[i]);
		}
		free_passes(&p);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_right_is_granted_and_lost),
	    cmocka_unit_test(test_right_is_moved_once),
	    cmocka_unit_test(test_version),
	    cmocka_unit_test(test_attempts_are_limited),
	    cmocka_unit_test(test_mass_deletion),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
