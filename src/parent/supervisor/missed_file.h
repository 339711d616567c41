/* SPDX-License-Identifier: ISC */
/*
 * Keeps the list of missed updates (lib/counters/missed.h) across a restart, in
 * the file "missed" in state_dir. Its first line is "missed1". Each other line
 * has a target's name, a zone, and a number of updates in decimal.
 * Ownership: the supervisor. Threads: the parent's only thread.
 */
#ifndef PARENT_SUPERVISOR_MISSED_FILE_H
#define PARENT_SUPERVISOR_MISSED_FILE_H

#include "lib/counters/missed.h"
#include "lib/os/state_file.h"

/* The state of the file. Zeroed before use. */
struct missed_file {
	struct out_file file;
	uint64_t nadditions, nchanges; /* of the list at the last write */
};

/* Adds the entries of the file to list. Warns of what it cannot read. */
void missed_file_load(struct missed_file *file, struct missed_list *list,
    const struct conf *conf);
/*
 * Rewrites the file if the list has changed. A new or a removed entry is
 * written at once, but a higher count only after some seconds, or if
 * is_stopping. Logs a failure, and tries again later.
 */
void missed_file_store(struct missed_file *file, const struct missed_list *list,
    const struct conf *conf, bool is_stopping);

#endif
