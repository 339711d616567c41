/* SPDX-License-Identifier: ISC */
/*
 * "ddns-muxctl sync": makes a zone on all targets equal to that of a source.
 *
 * In a synced zone this is an ordinary update of each RRset that differs. The
 * source gets the new version first, so a daemon can only complete the work.
 * Markers (per-zone version records; doc/CONSISTENCY 4) come last: until then,
 * daemons do not merge unrelated data.
 * Threads: one.
 */
#ifndef CTL_RESOLVE_H
#define CTL_RESOLVE_H

#include "ctl/comparison.h"

struct resolve_options {
	const char *source; /* a target's name */
	const char *name; /* NULL: the whole zone */
	bool is_dry_run;
	bool is_confirmed; /* do not prompt the operator */
};

/* Runs the command, and returns its exit status. */
int resolve_run(
    struct session *s, const char *zone, const struct resolve_options *o);

#endif
