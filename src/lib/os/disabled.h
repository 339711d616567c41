/* SPDX-License-Identifier: ISC */
/*
 * Keeps the set of disabled targets across restarts, in the file "disabled" in
 * state_dir, which has one target name per line.
 * Threads: one.
 */
#ifndef LIB_OS_DISABLED_H
#define LIB_OS_DISABLED_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/conf/conf.h"

/*
 * Returns the targets that state_dir/disabled names. The set is empty if there
 * is no state_dir or no file, and after a read error, which is logged. Sets
 * *is_stale to whether a line names no target, which is also logged.
 */
target_set disabled_load(const struct conf *conf, bool *is_stale);
/*
 * Replaces state_dir/disabled atomically with the names of these targets, and
 * flushes it to disk. Does nothing without a state_dir. Returns 0, or an errno
 * value after logging it.
 */
int disabled_save(const struct conf *conf, target_set targets);
/*
 * Locks state_dir against other instances, until the caller closes *fd. Returns
 * false, after logging an error, if the lock cannot be taken. Returns true with
 * *fd set to -1 if there is no state_dir, or after a warning if the lock file
 * cannot be opened.
 */
bool disabled_lock(const struct conf *conf, int *fd);

#endif
