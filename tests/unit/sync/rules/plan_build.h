/* SPDX-License-Identifier: ISC */
/* Plans passes over a zone with one name, in the notation of sync_build.h. A
 * record such as "n1" belongs to a neighbour in the summary's group. */
#ifndef UNIT_SYNC_PLAN_BUILD_H
#define UNIT_SYNC_PLAN_BUILD_H

#include "sync/rules/plan.h"

#include "sync_build.h"

#define COPIES 3
#define FLOOR 20
#define SYNCED 30
#define NONCE 45

/* clang-format off */
#define MARKER(...) {.lineage = 1, __VA_ARGS__}
#define CURRENT MARKER(.synced = SYNCED, .purged = FLOOR)
#define FLAGGED \
	MARKER(.synced = SYNCED, .purged = FLOOR, .has_edit_right = true)
#define RESTORED MARKER(.synced = 10, .purged = 5)
#define FILLING MARKER(.purged = FLOOR, .nonce = NONCE)
#define PROVISIONAL MARKER(.synced = SYNCED, .has_edit_right = true)
#define FOREIGN {.lineage = 2, .synced = SYNCED, .purged = FLOOR}
#define UNMARKED {.lineage = 0}
#define DOWN {UNMARKED, "", NULL}
/* clang-format on */

struct copy {
	struct marker marker;
	const char *stamp; /* NULL: there is no such target */
	const char *records; /* NULL: the target is down */
};

/* The last pass, and what passes remember. */
struct passes {
	size_t source;
	target_set uninterrupted, connected, disabled;
	struct diff_baseline *baseline; /* or NULL */
	/* If NULL, each pass has a summary that matches its second target. */
	const struct summary *summary;
	struct summary assumed;
	struct diff diff;
	struct plan plan;
	struct edit_state edits;
	target_set witnesses[CONF_TARGETS_MAX];
};

static inline void
transfer_copy(struct diff *diff, size_t target, const struct copy *copy)
{
	struct name neighbour = name_of("n2.example.test");
	const char *text;

	transfer_host(diff, target, copy->stamp, "");
	for (text = copy->records; *text != '\0'; text += 2 + (text[2] == ' '))
		transfer_rr(diff, target,
		    rr_of(*text == 'n' ? &neighbour : &sync_host, text));
}

/* Transfers the copies into diff. Returns the targets that are not down. */
static inline target_set
transfer_copies(struct diff *diff, const struct copy copies[COPIES])
{
	target_set read = TARGETS_EMPTY;
	size_t t;

	for (t = 0; t < COPIES; t++) {
		if (copies[t].records == NULL)
			continue;
		targets_add(&read, t);
		diff->markers[t] = copies[t].marker;
		transfer_copy(diff, t, &copies[t]);
	}
	if (!diff_end_first(diff, read))
		abort();
	TARGETS_FOREACH (t, diff->count > 0 ? read : TARGETS_EMPTY)
		transfer_copy(diff, t, &copies[t]);
	diff_end_second(diff, read);
	return read;
}

/* Transfers the copies, and runs plan_classify() and plan_repairs(). */
static inline void
plan_pass(struct passes *p, const struct copy copies[COPIES])
{
	target_set targets = TARGETS_EMPTY, read;
	size_t t;

	for (t = 0; t < COPIES && copies[t].stamp != NULL; t++)
		targets_add(&targets, t);
	diff_free(&p->diff);
	p->diff = (struct diff){.zone = &sync_zone,
	    .baseline = p->baseline,
	    .summary = p->summary != NULL ? p->summary : &p->assumed};
	read = transfer_copies(&p->diff, copies);
	summary_renew(&p->assumed, p->diff.summaries, targets_only(1));
	p->plan = (struct plan){.targets = targets,
	    .enabled = targets_without(targets, p->disabled),
	    .edit_source = p->source,
	    .uninterrupted = p->uninterrupted,
	    .connected = p->connected,
	    .edits = &p->edits,
	    .witnesses = p->witnesses};
	memset(p->plan.in_flight_above, 0xff, sizeof(p->plan.in_flight_above));
	plan_classify(&p->plan, p->diff.markers, read);
	plan_repairs(&p->plan, &p->diff);
}

static inline void
free_passes(struct passes *p)
{
	diff_free(&p->diff);
	edit_free(&p->edits);
}

#endif
