/* SPDX-License-Identifier: ISC */
/* The right to edit, and the versions of edits. The source is target 0. */
#include "sync/rules/edit.h"

#include <stdio.h>

#include "check.h"
#include "plan_build.h"

#define SOURCE 0
#define ONLY_SOURCE (1u << SOURCE) /* as a target_set */

/* clang-format off */
#define RESTORED_FLAGGED \
	MARKER(.synced = 10, .purged = 5, .has_edit_right = true)
/* clang-format on */

/* One of several successive passes, and the state that it leaves. */
struct step {
	const char *name;
	struct copy copies[COPIES];
	enum edit_right right;
	target_set flagged; /* of the targets that were read */
	bool is_edit; /* the source gets a new version */
};

/* Runs a pass in which all writes succeed. */
static void
check_step(struct passes *p, const struct step *s)
{
	struct marker_plan next;
	target_set flagged = 0;
	size_t t;

	plan_pass(p, s->copies);
	p->uninterrupted |= plan_uninterrupted(&p->plan);
	next = plan_markers(&p->plan, p->diff.markers, 0, 0);
	TARGETS_FOREACH (t, p->plan.read) {
		if (next.markers[t].has_edit_right)
			flagged |= targets_only(t);
	}
	check_row_int(s->name, plan_versions(&p->plan, &p->diff),
	    s->is_edit ? ONLY_SOURCE : 0);
	check_row_int(s->name, flagged, s->flagged);
	check_row_int(s->name, p->edits.right, s->right);
	check_row(s->name,
	    s->right == RIGHT_HELD || plan_result(&p->plan, 0, p->diff.markers,
					  true) != SYNC_IN_SYNC);
}

static void
check_steps(const struct step *steps, size_t count)
{
	struct passes p = {.source = SOURCE};
	size_t i;

	for (i = 0; i < count; i++)
		check_step(&p, &steps[i]);
	free_passes(&p);
}

static void
test_right_is_granted_and_lost(void **state)
{
	static const struct step steps[] = {
	    {"no grant with a target down", {{CURRENT, "", ""}, DOWN},
		.right = RIGHT_NONE},
	    {"no grant with a conflict",
		{{CURRENT, "", ""}, {CURRENT, "", "a1"}}, .right = RIGHT_NONE},
	    {"no grant while the source is behind",
		{{CURRENT, "", ""}, {CURRENT, "a50", "a1"}},
		.right = RIGHT_NONE},
	    {"no grant during a fill", {{FILLING, "", ""}, {CURRENT, "", ""}},
		.right = RIGHT_NONE},
	    {"no grant with a malformed stamp",
		{{CURRENT, "", ""}, {CURRENT, "!", ""}}, .right = RIGHT_NONE},
	    {"no grant with a conflict beside a pin",
		{{CURRENT, "", ""}, {CURRENT, "", "a1 z1"},
		    {CURRENT, PIN, "a2"}},
		.right = RIGHT_NONE},
	    {"grant beside a pin", {{CURRENT, "", ""}, {CURRENT, PIN, "a1"}},
		RIGHT_NONE, .flagged = ONLY_SOURCE},
	    {"grant beside its own pin",
		{{CURRENT, PIN, "a1"}, {CURRENT, "", ""}}, RIGHT_NONE,
		.flagged = ONLY_SOURCE},
	    {"grant", {{CURRENT, "", ""}, {CURRENT, "", ""}}, RIGHT_NONE,
		.flagged = ONLY_SOURCE},
	    {"edit", {{FLAGGED, "", "a1"}, {CURRENT, "", ""}}, RIGHT_HELD,
		ONLY_SOURCE, .is_edit = true},
	    {"kept beside a pin",
		{{FLAGGED, "", "a1"}, {CURRENT, "", ""}, {CURRENT, PIN, "a2"}},
		RIGHT_HELD, ONLY_SOURCE, .is_edit = true},
	    {"lost with the marker",
		{{FILLING, PIN, "a1"}, {CURRENT, "", "a2"}},
		.right = RIGHT_NONE},
	    {"the difference stays a conflict",
		{{CURRENT, "", "a1"}, {CURRENT, "", "a1 a2"}},
		.right = RIGHT_NONE},
	};

	(void)state;
	check_steps(steps, NELEM(steps));
}

static void
test_right_is_moved(void **state)
{
	static const struct step steps[] = {
	    {"kept beside a stray flag",
		{{FLAGGED, "", "a1"}, {FLAGGED, "", ""}}, RIGHT_HELD,
		ONLY_SOURCE, .is_edit = true},
	    {"not moved while a target is down",
		{{CURRENT, "", ""}, {FLAGGED, "", ""}, DOWN}, RIGHT_NONE,
		.flagged = 2},
	    {"the old source has an edit",
		{{CURRENT, "", ""}, {FLAGGED, "", "a1"}}, .right = RIGHT_NONE},
	    {"moved", {{CURRENT, "", ""}, {FLAGGED, "", ""}}, RIGHT_NONE,
		.flagged = ONLY_SOURCE},
	    {"used", {{FLAGGED, "", "a1"}, {CURRENT, "", ""}}, RIGHT_HELD,
		ONLY_SOURCE, .is_edit = true},
	    {"the old source is restored",
		{{FLAGGED, "", ""}, {FLAGGED, "", ""}}, RIGHT_HELD,
		.flagged = ONLY_SOURCE},
	    {"another mux takes it", {{CURRENT, "", ""}, {FLAGGED, "", ""}},
		RIGHT_TAKEN, .flagged = 2},
	    {"taken, and edited", {{CURRENT, "", "a1"}, {FLAGGED, "", ""}},
		RIGHT_TAKEN, .flagged = 2},
	    {"taken, the source down", {DOWN, {FLAGGED, "", ""}}, RIGHT_TAKEN,
		.flagged = 2},
	    {"no target has it", {{CURRENT, "", ""}, {CURRENT, "", ""}},
		RIGHT_NONE, .flagged = ONLY_SOURCE},
	};

	(void)state;
	check_steps(steps, NELEM(steps));
}

/* A tool has deleted stamps on the source, or has put older ones back. */
static void
test_source_lacks_a_version(void **state)
{
	static const struct row {
		const char *name;
		struct copy copies[COPIES];
		target_set uninterrupted;
		bool is_kept; /* the source's records */
	} rows[] = {
	    {"edited again", {{FLAGGED, "", "a3"}, {CURRENT, "a30+", "a2"}}, 3,
		true},
	    {"added, then deleted",
		{{FLAGGED, "", ""}, {CURRENT, "a30+", "a2"}}, 3, true},
	    {"perhaps restored", {{FLAGGED, "", "a3"}, {CURRENT, "a30+", "a2"}},
		2, false},
	    {"perhaps restored with the daemon",
		{{FLAGGED, "", "a3"}, {CURRENT, "a30+", "a2"}}, 1, false},
	    {"without the right",
		{{CURRENT, "", "a3"}, {CURRENT, "a30+", "a2"}}, 3, false},
	    {"only the stamp", {{FLAGGED, "", "a2"}, {CURRENT, "a30+", "a2"}},
		3, true},
	    {"a lease", {{FLAGGED, "", ""}, {CURRENT, "a50", "a2"}}, 3, false},
	    {"an odd version", {{FLAGGED, "", ""}, {CURRENT, "a51", "a2"}}, 3,
		false},
	};
	const struct row *row;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		struct passes p = {
		    .source = SOURCE, .uninterrupted = row->uninterrupted};
		const struct diff_name *n;

		plan_pass(&p, row->copies);
		n = p.diff.names;
		check_row_int(row->name, diff_rrset_changes(n->records),
		    row->is_kept ? 0 : ONLY_SOURCE);
		check_row_int(row->name, n->repair.targets, ONLY_SOURCE);
		check_row_int(row->name, p.plan.findings[0].conflicts, 0);
		free_passes(&p);
	}
}

static void
test_version_of_an_edit(void **state)
{
	static const struct row {
		const char *name;
		struct copy copies[COPIES];
		const char *stamp; /* for the source; NULL: none */
		bool is_in_one_transfer;
	} rows[] = {
	    {"old data", {{FLAGGED, "", "a2 t1"}, {CURRENT, "", "a1 t1"}},
		.stamp = "a30+ *20"},
	    {"far below SYNCED",
		{{FLAGGED, "", "a2"},
		    {MARKER(.synced = 100000, .purged = FLOOR), "", "a1"}},
		.stamp = "a100000+ *20"},
	    {"recent data", {{FLAGGED, "a50", "a2"}, {CURRENT, "a50", "a1"}},
		.stamp = "a50+ *20"},
	    {"deletion and TTL", {{FLAGGED, "", "T1"}, {CURRENT, "", "a1 t1"}},
		.stamp = "a30+ t30+ *20"},
	    {"beside a missed update",
		{{FLAGGED, "", "t1"}, {CURRENT, "a50", "a1"}},
		.stamp = "t30+ *20"},
	    {"superseded by a missed update",
		{{FLAGGED, "", "a2"}, {CURRENT, "", "a1"},
		    {CURRENT, "a50", "a3"}},
		.stamp = NULL},
	    {"ten types",
		{{FLAGGED, NINE_TYPES, "a1"}, {CURRENT, NINE_TYPES, ""}},
		.stamp = "*50+"},
	    {"ten types, and an edit of a listed one",
		{{FLAGGED, NINE_TYPES, "a1 d1"}, {CURRENT, NINE_TYPES, ""}},
		.stamp = "*50+"},
	    {"ten types and a missed update",
		{{FLAGGED, NINE_TYPES, "a1"}, {CURRENT, "d60", ""}},
		.stamp = NULL},
	    {"between the transfers", {{FLAGGED, "", ""}, {CURRENT, "", "a1"}},
		.is_in_one_transfer = true},
	    {"a CNAME that clashes with an update",
		{{FLAGGED, "", "c1"}, {CURRENT, "a50", "a1"}}, .stamp = NULL},
	    {"such a CNAME on another target",
		{{FLAGGED, "a50", "a1"}, {CURRENT, "", "c1"}},
		.stamp = "c30+ a50 *20"},
	    {"a CNAME beside other data",
		{{FLAGGED, "", "a1 c1"}, {CURRENT, "", "a1"}}, .stamp = NULL},
	    {"restored source",
		{{RESTORED_FLAGGED, "a25", "a2"}, {CURRENT, "a25", "a1"}},
		.stamp = NULL},
	    {"a new target lacks the RRset",
		{{FLAGGED, "", "a2"}, {CURRENT, "", "a1"}, {FILLING, "", ""}},
		.stamp = "a30+ *20"},
	};
	const struct row *row;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		struct passes p = {.source = SOURCE};

		plan_pass(&p, row->copies);
		if (row->is_in_one_transfer) {
			p.diff.names->is_persistent = false;
			p.diff.names->raise.targets = 0;
			plan_repairs(&p.plan, &p.diff);
		}
		check_row_int(row->name, plan_versions(&p.plan, &p.diff),
		    row->stamp != NULL ? ONLY_SOURCE : 0);
		check_row(row->name,
		    row->stamp == NULL ||
			stamp_is(&p.diff.names->raise.stamp, row->stamp));
		free_passes(&p);
	}
}

#define LEASE "a40 z40"
#define NEW_LEASE "a50 z50"

/* What is left of the first pass in the second. */
enum memory { MEMORY_ALL, MEMORY_SUMMARY, MEMORY_NONE, MEMORIES };

/* A pass finds all targets equal, and the next one finds the copies. */
static const struct kept_row {
	const char *name;
	const char *stamp, *records; /* in the first pass */
	struct copy copies[COPIES];
	target_set pinned[MEMORIES];
	target_set undone;
	bool was_source_down;
} kept_rows[] = {
    /* Another target is edited. */
    {"added", "", "", {{FLAGGED, "", ""}, {CURRENT, "", "a1"}},
	.pinned = {2, 2, 2}},
    {"changed", "", "a1", {{FLAGGED, "", "a1"}, {CURRENT, "", "a2"}},
	.pinned = {2, 2, 2}},
    {"its TTL", "", "a1", {{FLAGGED, "", "a1"}, {CURRENT, "", "A1"}},
	.pinned = {2, 2, 2}},
    {"at a stamped name", "a50", "a1",
	{{FLAGGED, "a50", "a1"}, {CURRENT, "a50", "a1 a2"}},
	.pinned = {2, 2, 2}},
    {"on one of three", "", "a1",
	{{FLAGGED, "", "a1"}, {CURRENT, "", "a1"}, {CURRENT, "", "a2"}},
	.pinned = {4, 4, 4}},
    {"on two of three", "", "",
	{{FLAGGED, "", ""}, {CURRENT, "", "a1"}, {CURRENT, "", "a1"}},
	.pinned = {6, 6, 6}},
    {"a third is down", "", "", {{FLAGGED, "", ""}, {CURRENT, "", "a1"}, DOWN},
	.pinned = {2, 2, 2}},
    {"beside the pin of a third", "", "",
	{{FLAGGED, "", ""}, {CURRENT, "", "a1"}, {CURRENT, PIN, "a1"}},
	.pinned = {6, 6, 6}},
    {"the source has no right", "", "",
	{{CURRENT, "", ""}, {CURRENT, "", "a1"}}, .pinned = {2, 2, 2}},
    {"both sides", "", "a1", {{FLAGGED, "", "a2"}, {CURRENT, "", "a3"}},
	.pinned = {2, 2, 2}},
    {"both sides, and a third is unchanged", "", "a1",
	{{FLAGGED, "", "a2"}, {CURRENT, "", "a3"}, {CURRENT, "", "a1"}},
	.pinned = {2, 2, 6}},
    {"it has missed an update", "", "a1",
	{{FLAGGED, "a50", "a2"}, {CURRENT, "", "a3"}}, .pinned = {2, 0, 0}},
    {"the source has missed an update", "", "a1",
	{{FLAGGED, "", "a1"}, {CURRENT, "t50", "a1 a2 t1"}},
	.pinned = {2, 2, 2}},
    {"updated while the source was down", "", "",
	{{FLAGGED, "a50", "a1"}, {CURRENT, "a50", "a2"}}, {2, 2, 2},
	.was_source_down = true},
    {"the source has changed a neighbour", "", "n1",
	{{FLAGGED, "", "n2"}, {CURRENT, "", "a1 n1"}}, .pinned = {2, 2, 2}},
    {"the neighbour is edited too", "", "n1",
	{{FLAGGED, "", "n1"}, {CURRENT, "", "a1 n2"}}, .pinned = {2, 2, 2}},
    {"both have another neighbour", "", "n1",
	{{FLAGGED, "", "n2"}, {CURRENT, "", "a1 n2"}}, .pinned = {2, 2, 2}},

    {"deleted", "", "a1", {{FLAGGED, "", "a1"}, {CURRENT, "", ""}},
	.undone = 2},
    {"one record is deleted", "", "a1 a2",
	{{FLAGGED, "", "a1 a2"}, {CURRENT, "", "a1 a2"}, {CURRENT, "", "a1"}},
	.undone = 4},
    {"beside a lease", LEASE, "a1 z1",
	{{FLAGGED, LEASE, "a1 z1"}, {CURRENT, LEASE, "a1 t1 z1"}}, .undone = 2},
    {"both sides, beside a lease", LEASE, "a1 z1",
	{{FLAGGED, LEASE, "a2 z1"}, {CURRENT, LEASE, "a3 z1"}}, .undone = 2},
    {"a missed lease replaces it", "", "",
	{{FLAGGED, LEASE, "a1 z1"}, {CURRENT, "", "a2"}}, .undone = 2},
    {"a missed lease agrees with it", "", "",
	{{FLAGGED, LEASE, "a1 z1"}, {CURRENT, "", "a1"}}, .pinned = {0}},
    {"the source is down", "", "",
	{DOWN, {CURRENT, "", ""}, {CURRENT, "", "a1"}}, .pinned = {0}},
    {"the source has a malformed stamp", "", "",
	{{FLAGGED, "!", ""}, {CURRENT, "", ""}, {CURRENT, "", "a1"}},
	.pinned = {0}},
    /* A restart forgets that the right was taken. */
    {"it is the source of another mux", "", "",
	{{CURRENT, "", ""}, {FLAGGED, "", "a1"}}, .pinned = {0, 2, 2}},

    /* Another target is behind. */
    {"a missed update", "", "a1", {{FLAGGED, "a50", "a2"}, {CURRENT, "", "a1"}},
	.pinned = {0}},
    {"a recent backup", "a50", "a2",
	{{FLAGGED, "a50", "a2"}, {CURRENT, "a40", "a1"}}, .pinned = {0}},
    {"an old backup", "", "a2", {{FLAGGED, "", "a2"}, {RESTORED, "", "a1"}},
	.pinned = {0}},

    /* The source is edited, or behind. */
    {"added on the source", "", "", {{FLAGGED, "", "a1"}, {CURRENT, "", ""}},
	.pinned = {0}},
    {"changed on the source", "", "a1",
	{{FLAGGED, "", "a2"}, {CURRENT, "", "a1"}}, .pinned = {0, 0, 2}},
    {"changed while the source was down", "", "a1",
	{{FLAGGED, "", "a2"}, {CURRENT, "", "a1"}}, {0, 0, 2},
	.was_source_down = true},
    {"changed after an update", "", "",
	{{FLAGGED, "a50", "a2"}, {CURRENT, "a50", "a1"}}, .pinned = {0, 2, 2}},
    {"changed beside a missed update", "", "a1",
	{{FLAGGED, "", "a2"}, {CURRENT, "t50", "a1 t1"}}, {0, 2, 2},
	.was_source_down = true},
    {"deleted on the source", "", "a1",
	{{FLAGGED, "", ""}, {CURRENT, "", "a1"}}, .pinned = {0, 0, 2}},
    {"deleted with a neighbour", "", "a1 n1",
	{{FLAGGED, "", ""}, {CURRENT, "", "a1 n1"}}, .pinned = {0, 0, 2}},
    {"deleted, and a third has missed a neighbour", "", "a1 n1",
	{{FLAGGED, "", "n2"}, {CURRENT, "", "a1 n2"}, {CURRENT, "", "a1 n1"}},
	.pinned = {0, 0, 6}},
    {"repeated on one of two others", "", "",
	{{FLAGGED, "", "a1"}, {CURRENT, "", "a1"}, {CURRENT, "", ""}},
	.pinned = {0}},
    {"a lease is deleted on the source", LEASE, "a1 z1",
	{{FLAGGED, LEASE, ""}, {CURRENT, LEASE, "a1 z1"}}, .pinned = {0}},
    {"the source and a third are behind", "", "a1",
	{{FLAGGED, "", "a1"}, {CURRENT, "a50", "a2"}, {CURRENT, "", "a1"}},
	.pinned = {0}},
    {"the others differ at a higher version", "", "a1",
	{{FLAGGED, "", "a1"}, {CURRENT, "a50", "a2"}, {CURRENT, "a50", "a3"}},
	.pinned = {0}},
    {"a lease elsewhere", "", "",
	{{FLAGGED, "", "a1"}, {CURRENT, LEASE, "a2 z1"}}, .pinned = {1, 1, 1}},
    {"a lease elsewhere, and a third has the edit", "", "",
	{{FLAGGED, "", "a1"}, {CURRENT, LEASE, "a2 z1"}, {CURRENT, "", "a1"}},
	{1, 1, 1}, .undone = 4},
    {"a lease of another type", "", "",
	{{FLAGGED, "", "t1"}, {CURRENT, LEASE, "a2 z1"}}, .pinned = {0}},
    {"an update without a lease", "", "",
	{{FLAGGED, "", "a1"}, {CURRENT, "a50", "a2"}}, .pinned = {0}},
    {"a lease that has ended", "", "",
	{{FLAGGED, "", "a1"}, {CURRENT, "*50", ""}, {CURRENT, LEASE, "a2 z1"}},
	.pinned = {0}},
    {"an ended lease", "", "", {{FLAGGED, "", "a1"}, {CURRENT, "*50", ""}},
	.pinned = {0}},
    {"the source has the lease", LEASE, "a1 z1",
	{{FLAGGED, LEASE, "a3 z1"}, {CURRENT, NEW_LEASE, "a2 z1"}},
	.pinned = {0}},
    {"a lease follows an update", "", "",
	{{FLAGGED, "a40", "a1"}, {CURRENT, NEW_LEASE, "a2 z1"}},
	.pinned = {0, 1, 1}},
    {"a lease follows an old record", "", "a1",
	{{FLAGGED, "", "a1"}, {CURRENT, LEASE, "a2 z1"}}, .pinned = {0, 0, 1}},

    /* The source has an old marker. After a restart, that is a restore. */
    {"added to an old file", "", "",
	{{RESTORED_FLAGGED, "", "a1"}, {CURRENT, "", ""}}, .pinned = {1}},
    {"changed in an old file", "", "a2",
	{{RESTORED_FLAGGED, "", "a1"}, {CURRENT, "", "a2"}}, .pinned = {1}},
    {"old file: a larger RRset", "", "a1",
	{{RESTORED_FLAGGED, "", "a1 a2"}, {CURRENT, "", "a1"}}, .pinned = {1}},
    {"old file: another backup differs", "", "",
	{{RESTORED_FLAGGED, "", "a1"}, {CURRENT, "", ""}, {RESTORED, "", "a2"}},
	.pinned = {1}},
    {"old file: a lease", "", "",
	{{RESTORED_FLAGGED, "", "a1 z1"}, {CURRENT, "", ""}}, .pinned = {0}},
    {"old file: a name that has since been leased", LEASE, "a2 z1",
	{{RESTORED_FLAGGED, "", "a1"}, {CURRENT, "", "a2 z1"}}, .pinned = {0}},
    {"old file: a recent deletion", "a21", "",
	{{RESTORED_FLAGGED, "", "a1"}, {CURRENT, "a21", ""}}, .pinned = {0}},
    {"old file: the same version", "", "",
	{{RESTORED_FLAGGED, "*20", "a1"}, {CURRENT, "", ""}}, .pinned = {0}},
};

static void
check_kept(const struct kept_row *row, enum memory memory)
{
	struct copy before[COPIES] = {{FLAGGED, row->stamp, row->records}};
	struct diff_baseline baseline = {.targets = ONLY_SOURCE};
	struct summary summary = {.groups = {SUMMARY_UNKNOWN}};
	struct passes p = {
	    .source = SOURCE, .baseline = &baseline, .summary = &summary};
	target_set pinned = 0, undone = 0;
	char text[80];
	size_t i;

	snprintf(text, sizeof(text), "%s, memory %d", row->name, memory);
	for (i = 1; i < COPIES && row->copies[i].stamp != NULL; i++) {
		before[i] = (struct copy){CURRENT, row->stamp, row->records};
		targets_add(&baseline.targets, i);
	}
	plan_pass(&p, before);
	if (memory != MEMORY_NONE)
		summary_renew(&summary, p.diff.summaries, p.plan.read);
	if (memory == MEMORY_ALL)
		p.connected = p.plan.read;
	else
		baseline.is_set = p.edits.was_held = false;
	if (row->was_source_down)
		targets_remove(&p.connected, SOURCE);

	plan_pass(&p, row->copies);
	for (i = 0; i < p.diff.count; i++) {
		struct diff_name *n = &p.diff.names[i];

		pinned |= n->pinned;
		/* Only a write that succeeds undoes anything. */
		check_row_int(text,
		    edit_find_undone(&p.plan.edit_view, &p.diff, n), 0);
		n->repair.written = n->repair.targets;
		n->raise.written = n->raise.targets;
		undone |= edit_find_undone(&p.plan.edit_view, &p.diff, n);
	}
	check_row_int(text, pinned, row->pinned[memory]);
	check_row_int(text, undone, memory == MEMORY_ALL ? row->undone : 0);
	free_passes(&p);
	name_sums_free(&baseline.sums);
}

static void
test_edits_that_are_kept(void **state)
{
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(kept_rows); i++) {
		check_kept(&kept_rows[i], MEMORY_ALL);
		check_kept(&kept_rows[i], MEMORY_SUMMARY);
		check_kept(&kept_rows[i], MEMORY_NONE);
	}
}

static void
test_only_a_distrusted_source_pins_its_edits(void **state)
{
	static const struct row {
		const char *name;
		struct copy copies[COPIES];
		bool is_pinned;
	} rows[] = {
	    {"added", {{CURRENT, "", "a1"}, {CURRENT, "", ""}}, true},
	    {"changed", {{CURRENT, "", "a2"}, {CURRENT, "", "a1"}}, true},
	    {"made static", {{CURRENT, LEASE, "a2"}, {CURRENT, LEASE, "a1 z1"}},
		true},
	    {"deleted", {{CURRENT, "", "t1"}, {CURRENT, "", "a1 t1"}}, false},
	    {"beside a lease",
		{{CURRENT, LEASE, "a1 t1 z1"}, {CURRENT, LEASE, "a1 z1"}},
		false},
	    {"a missed deletion", {{CURRENT, "", "a1"}, {CURRENT, "*50", ""}},
		false},
	    {"the other has a pin", {{CURRENT, "", "a1"}, {CURRENT, PIN, "a2"}},
		false},
	    {"the other gets one", {{UNMARKED, "", "a1"}, {UNMARKED, "", "a2"}},
		false},
	    {"an old backup", {{RESTORED, "*20", "a1"}, {CURRENT, "", ""}},
		false},
	    {"it has the right again", {{FLAGGED, "", "a1"}, {CURRENT, "", ""}},
		false},
	};
	const struct row *row;
	size_t is_distrusted;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		for (is_distrusted = 0; is_distrusted < 2; is_distrusted++) {
			struct passes p = {.source = SOURCE,
			    .edits.is_distrusted = is_distrusted};

			plan_pass(&p, row->copies);
			check_row_int(row->name,
			    targets_contain(p.diff.names->pinned, SOURCE),
			    row->is_pinned && is_distrusted);
			free_passes(&p);
		}
	}
}

/* After a restart, the source has deleted the neighbour of a pinned name. */
static void
test_pinned_name_does_not_affect_its_group(void **state)
{
	static const struct copy before[COPIES] = {
	    {FLAGGED, "", "n1"}, {CURRENT, "", "n1"}};
	static const struct copy rows[][COPIES] = {
	    {{FLAGGED, "", ""}, {CURRENT, PIN, "a1 n1"}},
	    {{FLAGGED, PIN, "a1"}, {CURRENT, LEASE, "a2 z1 n1"}},
	};
	struct summary summary = {.groups = {SUMMARY_UNKNOWN}};
	struct passes p = {.source = SOURCE, .summary = &summary};
	size_t i;

	(void)state;
	plan_pass(&p, before);
	summary_renew(&summary, p.diff.summaries, p.plan.read);
	for (i = 0; i < NELEM(rows); i++) {
		plan_pass(&p, rows[i]);
		assert_int_equal(p.plan.unpinned, TARGETS_EMPTY);
	}
	free_passes(&p);
}

static void
test_attempts_are_limited(void **state)
{
	static const struct copy edited[COPIES] = {
	    {FLAGGED, "t31", "t2"}, {CURRENT, "t31", "t1"}};
	static const struct copy copying[COPIES] = {
	    {FLAGGED, "t32", "t2"}, {CURRENT, "t31", "t1"}};
	static const struct copy beside[COPIES] = {
	    {FLAGGED, "t31", "a1 t2"}, {CURRENT, "t31", "t1"}};
	static const struct copy corrected[COPIES] = {
	    {FLAGGED, "t31", "t3"}, {CURRENT, "t31", "t1"}};
	struct passes p = {.source = SOURCE};
	unsigned i;

	(void)state;
	for (i = 0; i < EDIT_ATTEMPTS_MAX; i++) {
		plan_pass(&p, edited);
		assert_int_equal(plan_versions(&p.plan, &p.diff), ONLY_SOURCE);
		assert_int_equal(p.plan.findings[1].conflicts, 0);
		edit_count_attempt(&p.edits, &p.plan.edit_view, p.diff.names);
		plan_pass(&p, copying);
	}
	plan_pass(&p, edited);
	assert_int_equal(plan_versions(&p.plan, &p.diff), 0);
	assert_int_equal(p.plan.findings[1].conflict->verdict, NAME_UNSTORABLE);

	plan_pass(&p, beside);
	assert_int_equal(p.diff.names->verdict, NAME_EDITED);

	plan_pass(&p, corrected);
	assert_int_equal(plan_versions(&p.plan, &p.diff), ONLY_SOURCE);
	free_passes(&p);
}

/* Begins a pass over a zone in which the source lacks some of the names. It has
 * this stamp for each of them but the first. The other target has other_stamp
 * for all of them. Either may be NULL. */
static void
begin_with_deletions(struct edit_state *e, unsigned nnames, unsigned ndeleted,
    const char *stamp, const char *other_stamp)
{
	struct diff d = {.zone = &sync_zone, .markers = {FLAGGED, CURRENT}};
	struct edit_view view = {.source = SOURCE,
	    .read = 3,
	    .current = 3,
	    .flagged = ONLY_SOURCE,
	    .top = CURRENT};
	unsigned transfer, i;
	char text[32];

	for (transfer = 0; transfer < 2; transfer++) {
		for (i = 0; i < nnames; i++) {
			struct name name;

			snprintf(text, sizeof(text), "h%u.example.test", i);
			name = name_of(text);
			if (i >= ndeleted)
				transfer_rr(&d, 0, rr_of(&name, "a1"));
			else if (i > 0 && stamp != NULL)
				transfer_rr(&d, 0, stamp_rr(&name, stamp));
			transfer_rr(&d, 1, rr_of(&name, "a1"));
			if (i < ndeleted && other_stamp != NULL)
				transfer_rr(&d, 1,
				    stamp_rr(&name, other_stamp));
		}
		if (transfer == 0)
			assert_true(diff_end_first(&d, view.read));
	}
	diff_end_second(&d, view.read);
	edit_begin_pass(e, &view, &d);
	diff_free(&d);
}

static void
test_mass_deletion(void **state)
{
	static const struct row {
		const char *name;
		unsigned nnames, ndeleted;
		const char *stamp;
		enum edit_right right;
	} rows[] = {
	    {"10 of 10", 10, 10, NULL, RIGHT_HELD},
	    {"11 of 11", 11, 11, NULL, RIGHT_REVOKED},
	    {"20 of 200", 200, 20, NULL, RIGHT_HELD},
	    {"21 of 200", 200, 21, NULL, RIGHT_REVOKED},
	    {"one edit, and deletions by clients", 200, 100, "*50", RIGHT_HELD},
	};
	static const struct step after[] = {
	    {"the source is down", {DOWN, {CURRENT, "", "a1"}},
		.right = RIGHT_NONE},
	    {"revoked, though few deletions are left",
		{{FLAGGED, "", ""}, {CURRENT, "", "a1"}},
		.right = RIGHT_REVOKED},
	    {"it stays revoked", {{CURRENT, "", ""}, {CURRENT, "", "a1"}},
		.right = RIGHT_NONE},
	    {"resolved", {{CURRENT, "", ""}, {CURRENT, "", ""}}, RIGHT_NONE,
		.flagged = ONLY_SOURCE},
	    {"held again", {{FLAGGED, "", ""}, {CURRENT, "", ""}}, RIGHT_HELD,
		.flagged = ONLY_SOURCE},
	};
	const struct row *row;
	size_t i;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		struct passes p = {.source = SOURCE};

		begin_with_deletions(&p.edits, row->nnames, row->ndeleted,
		    row->stamp, NULL);
		check_row_int(row->name, p.edits.right, row->right);
		for (i = 0; row->right != RIGHT_HELD && i < NELEM(after); i++)
			check_step(&p, &after[i]);
		free_passes(&p);
	}
}

static void
test_missed_leases_are_no_mass_deletion(void **state)
{
	struct edit_state edits = {.right = RIGHT_NONE};

	(void)state;
	begin_with_deletions(&edits, 200, 100, NULL, "a50");
	assert_int_equal(edits.right, RIGHT_HELD);
	edit_free(&edits);
}

static void
test_attempts_of_a_copied_edit_expire(void **state)
{
	static const struct copy edited[COPIES] = {
	    {FLAGGED, "", "a2"}, {CURRENT, "", "a1"}};
	static const struct copy copied[COPIES] = {
	    {FLAGGED, "", "a2"}, {CURRENT, "", "a2"}};
	struct passes p = {.source = SOURCE};
	unsigned i;

	(void)state;
	for (i = 0; i <= EDIT_ATTEMPTS_MAX; i++) {
		plan_pass(&p, edited);
		assert_int_equal(p.diff.names->verdict, NAME_EDITED);
		edit_count_attempt(&p.edits, &p.plan.edit_view, p.diff.names);
		plan_pass(&p, copied);
	}
	free_passes(&p);
}

static void
test_attempts_expire_by_rrset(void **state)
{
	static const struct copy edited[COPIES] = {
	    {FLAGGED, "", "a2"}, {CURRENT, "", "a1"}};
	static const struct copy copied[COPIES] = {
	    {FLAGGED, "t50", "a2 t1"}, {CURRENT, "", "a2"}};
	struct passes p = {.source = SOURCE};
	unsigned i;

	(void)state;
	plan_pass(&p, edited);
	for (i = 0; i < EDIT_ATTEMPTS_MAX; i++)
		edit_count_attempt(&p.edits, &p.plan.edit_view, p.diff.names);
	plan_pass(&p, copied);
	plan_pass(&p, edited);
	assert_int_equal(p.diff.names->verdict, NAME_EDITED);
	free_passes(&p);
}

static void
test_target_is_behind_on_an_edit(void **state)
{
	static const struct copy copies[COPIES] = {
	    {FLAGGED, "", "a2"}, {CURRENT, "", "a1"}};
	struct passes p = {.source = SOURCE};

	(void)state;
	plan_pass(&p, copies);
	assert_int_equal(plan_result(&p.plan, SOURCE, p.diff.markers, true),
	    SYNC_IN_SYNC);
	assert_int_equal(plan_result(&p.plan, 1, &p.diff.markers[1], true),
	    SYNC_BEHIND);
	free_passes(&p);
}

static void
test_restored_source_is_not_uninterrupted(void **state)
{
	static const struct copy rows[][COPIES] = {
	    {{FLAGGED, "", "a1"}, DOWN},
	    {{FLAGGED, "", "a1"}, {CURRENT, "a30+", "a2"}},
	};
	struct passes p = {.source = SOURCE};
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		plan_pass(&p, rows[i]);
		assert_false(targets_contain(plan_uninterrupted(&p.plan),
		    SOURCE));
	}
	free_passes(&p);
}

/* The source also lacks a TXT record, which clashes with an edit of
 * target 2. */
static void
test_second_edit_waits_for_a_clash_elsewhere(void **state)
{
	static const struct copy copies[COPIES] = {{FLAGGED, "", "a3"},
	    {CURRENT, "a30+ t50", "a2 t1"}, {CURRENT, "a30+", "c1"}};
	struct summary summary = {.groups = {SUMMARY_UNKNOWN}};
	struct passes p = {
	    .source = SOURCE, .uninterrupted = 7, .summary = &summary};

	(void)state;
	/* Target 2 matches the summary, so that it gets no pin. */
	plan_pass(&p, copies);
	summary_renew(&summary, p.diff.summaries, targets_only(2));
	plan_pass(&p, copies);
	assert_int_equal(p.diff.names->repair.targets, TARGETS_EMPTY);
	free_passes(&p);
}

/* The source loses an edit after a pass has found the copies equal. One of the
 * two targets has stayed connected. */
static void
test_change_is_an_edit_only_on_an_uninterrupted_source(void **state)
{
	static const struct copy before[COPIES] = {
	    {FLAGGED, "a30+", "a2"}, {CURRENT, "a30+", "a2"}};
	static const struct copy after[COPIES] = {
	    {FLAGGED, "", "a1"}, {CURRENT, "a30+", "a2"}};
	struct diff_baseline baseline = {.targets = targets_below(2)};
	struct passes p = {.source = SOURCE, .baseline = &baseline};
	size_t t;

	(void)state;
	TARGETS_FOREACH (t, baseline.targets) {
		p.uninterrupted = targets_only(t);
		plan_pass(&p, before);
		plan_pass(&p, after);
		assert_int_equal(p.diff.names->verdict,
		    t == SOURCE ? NAME_EDITED_AGAIN : NAME_BEHIND);
	}
	free_passes(&p);
	name_sums_free(&baseline.sums);
}

static void
test_unchanged_source_may_be_restored_with_the_daemon(void **state)
{
	static const struct copy before[COPIES] = {
	    {FLAGGED, "", "a1"}, {CURRENT, "", "a1"}};
	static const struct copy after[COPIES] = {
	    {FLAGGED, "", "a1"}, {CURRENT, "a30+", "a2"}};
	static const struct copy edited[COPIES] = {
	    {FLAGGED, "", "a3"}, {CURRENT, "a30+", "a2"}};
	struct diff_baseline baseline = {.targets = targets_below(2)};
	struct passes p = {.source = SOURCE,
	    .uninterrupted = ONLY_SOURCE,
	    .baseline = &baseline};

	(void)state;
	plan_pass(&p, before);
	plan_pass(&p, after);
	assert_int_equal(p.diff.names->verdict, NAME_BEHIND);
	plan_pass(&p, edited);
	assert_int_equal(p.diff.names->verdict, NAME_EDITED_AGAIN);
	free_passes(&p);
	name_sums_free(&baseline.sums);
}

static void
test_no_right_without_a_marker(void **state)
{
	static const struct copy copies[COPIES] = {
	    {UNMARKED, "a50", "a1"}, {UNMARKED, "", ""}};
	struct passes p = {.source = SOURCE};

	(void)state;
	plan_pass(&p, copies);
	assert_int_equal(
	    plan_markers(&p.plan, p.diff.markers, SYNC_NOW_MS, 0).targets,
	    TARGETS_EMPTY);
	free_passes(&p);
}

static void
test_source_with_a_malformed_stamp_decides_no_conflict(void **state)
{
	static const struct copy copies[COPIES] = {{FLAGGED, "!", "a1"},
	    {CURRENT, "a30+", "a2"}, {CURRENT, "a30+", "a3"}};
	struct passes p = {.source = SOURCE, .uninterrupted = 7};

	(void)state;
	plan_pass(&p, copies);
	assert_int_equal(p.edits.right, RIGHT_HELD);
	assert_int_equal(p.diff.names->verdict, NAME_CONFLICT);
	free_passes(&p);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_right_is_granted_and_lost),
	    cmocka_unit_test(test_right_is_moved),
	    cmocka_unit_test(test_source_lacks_a_version),
	    cmocka_unit_test(test_version_of_an_edit),
	    cmocka_unit_test(test_edits_that_are_kept),
	    cmocka_unit_test(test_pinned_name_does_not_affect_its_group),
	    cmocka_unit_test(test_only_a_distrusted_source_pins_its_edits),
	    cmocka_unit_test(test_attempts_are_limited),
	    cmocka_unit_test(test_mass_deletion),
	    cmocka_unit_test(test_missed_leases_are_no_mass_deletion),
	    cmocka_unit_test(test_attempts_of_a_copied_edit_expire),
	    cmocka_unit_test(test_attempts_expire_by_rrset),
	    cmocka_unit_test(test_target_is_behind_on_an_edit),
	    cmocka_unit_test(test_restored_source_is_not_uninterrupted),
	    cmocka_unit_test(test_second_edit_waits_for_a_clash_elsewhere),
	    cmocka_unit_test(test_no_right_without_a_marker),
	    cmocka_unit_test(
		test_change_is_an_edit_only_on_an_uninterrupted_source),
	    cmocka_unit_test(
		test_unchanged_source_may_be_restored_with_the_daemon),
	    cmocka_unit_test(
		test_source_with_a_malformed_stamp_decides_no_conflict),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
