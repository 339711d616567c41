/* SPDX-License-Identifier: ISC */
/*
 * Keeps the set of disabled targets across restarts, in the file "disabled" in
 * state_dir, which has one target name per line.
 * Threads: the parent's only thread.
 */
#ifndef PARENT_SUPERVISOR_DISABLED_H
#define PARENT_SUPERVISOR_DISABLED_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/conf/conf.h"

/* Returns the targets that the file names; none if it does not exist, or if
 * there is no state_dir. Logs a read error. Sets *is_stale to whether a line
 * names no target, which is also logged. */
target_set disabled_load(const struct conf *conf, bool *is_stale);
/* Replaces the file atomically, and flushes it to disk. Does nothing without a
 * state_dir. Returns 0, or an errno value after logging it. */
int disabled_save(const struct conf *conf, target_set targets);
/* Locks state_dir against other instances, until *fd is closed. Returns false,
 * after logging an error, if another has the lock. If the directory is unset,
 * or unusable, which is logged, *fd is -1. */
bool disabled_lock(const struct conf *conf, int *fd);

#endif
