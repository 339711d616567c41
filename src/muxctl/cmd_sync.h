/* SPDX-License-Identifier: ISC */
/*
 * "ddns-muxctl sync": makes a zone on all targets equal to that of a source.
 *
 * In a synced zone, each RRset that differs gets a new version, on the source
 * first, so concurrent repairs copy the same data. A target's marker is
 * replaced last if it is invalid or of another lineage: until then, no daemon
 * uses that target as a source. doc/design/SYNC.md 1 defines marker and
 * lineage.
 * Threads: one.
 */
#ifndef MUXCTL_CMD_SYNC_H
#define MUXCTL_CMD_SYNC_H

#include "muxctl/differences.h"

/* The command-line options of "ddns-muxctl sync". */
struct cmd_sync_options {
	const char *source; /* a target's name */
	const char *name; /* NULL: the whole zone */
	bool is_dry_run;
	bool is_confirmed; /* do not prompt the operator */
};

/*
 * Runs "ddns-muxctl sync" (ddns-muxctl(8)). is_json requires a dry run. Returns
 * the exit status: an enum differences_status, or EXIT_CTL_ERROR after printing
 * an error if the zone, the source or the name cannot be used.
 *
 * If zone is NULL, copies all synced zones of the source, and returns the worst
 * status. Neither is_json nor options->name may then be set. If any zone
 * would be emptied or have a mass deletion, changes nothing and returns
 * EXIT_CTL_ERROR.
 */
int cmd_sync_run(struct session *session, const char *zone,
    const struct cmd_sync_options *options, bool is_json);

#endif
