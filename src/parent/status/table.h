/* SPDX-License-Identifier: ISC */
/*
 * The table of targets and their synced zones, and the reasons for their
 * states. "ddns-muxctl status" and the status page differ only in how they
 * print it. All functions require supervisor->current.
 * Threads: the parent's only thread.
 */
#ifndef PARENT_STATUS_TABLE_H
#define PARENT_STATUS_TABLE_H

#include <stdio.h>

#include "lib/base/json.h"
#include "parent/supervisor/supervisor.h"

/* A row for a target, or for one or more of its zones. A cell may be "". */
struct table_row {
	bool is_target;
	enum target_state severity; /* for the icon and the colour */
	const char *name, *state, *conflicts, *verified;
};

/* The column headings of the table of targets. */
extern const struct table_row table_heading;

/*
 * Calls print() with a row for each target, followed by rows for its zones. If
 * there are more than eight synced zones, a target's zones that need no
 * operator are combined in one row per state, unless is_full. Those of a target
 * that is down or disabled all count as unverified.
 */
void table_print_rows(FILE *out, const struct supervisor *supervisor,
    bool is_full, void (*print)(FILE *out, const struct table_row *row));
/* Calls print() for each target and zone whose state has a known cause. If
 * do_updates_work, the cause of an outage is followed by what it means. */
void table_print_reasons(FILE *out, const struct supervisor *supervisor,
    bool do_updates_work, void (*print)(FILE *out, const char *text));
/*
 * Calls print() with a sentence on each edit source, which says whether its
 * edits are being copied (doc/design/SYNC.md 2, rule 7). A last sentence counts
 * the synced zones that have no source, if there are any.
 */
void table_print_edit_sources(FILE *out, const struct supervisor *supervisor,
    void (*print)(FILE *out, const char *text));
/* Adds the arrays "targets" and "zones" to the open object. */
void table_print_json(struct json *json, const struct supervisor *supervisor);

#endif
