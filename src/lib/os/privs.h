/* SPDX-License-Identifier: ISC */
/*
 * Process privileges and resource limits.
 * Threads: call before creating any, unless noted.
 * Errors: false, after logging the cause, unless noted.
 */
#ifndef LIB_OS_PRIVS_H
#define LIB_OS_PRIVS_H

#include <sys/types.h>

#include <stdbool.h>
#include <stddef.h>

/* Disables core dumps and, on Linux, tracing, to protect the TSIG secrets. On
 * failure, logs the cause and returns false. */
bool privs_protect_memory(void);
/* Creates a missing directory, owned by uid and gid if running as root. Returns
 * false and sets errno on failure, without logging. */
bool privs_make_dir(const char *path, mode_t mode, uid_t uid, gid_t gid);
/* Creates a missing directory with mode 0700 for user. Ignores errors. */
void privs_make_state_dir(const char *path, const char *user);
/*
 * Switches permanently to user. Succeeds without switching if user is "" or the
 * process is not root. Returns false, after logging the cause, if the user does
 * not exist or a system call fails.
 */
bool privs_drop(const char *user);
/* Returns whether a directory on the way to path denies entry to user; false if
 * there is no such user. Requires root, and drops its supplementary groups.
 * Does not log. */
bool privs_is_out_of_reach(const char *path, const char *user);
/* Raises the open file limit to at least count. On failure, logs the cause and
 * returns false. */
bool privs_raise_fd_limit(size_t count);
/* Limits a worker to max_fds open files, no file writes and no core dumps. On
 * failure, logs the cause and returns false. */
bool privs_set_rlimits(size_t max_fds);
/* Sets RLIMIT_NPROC to 0; root is exempt. Call after starting all threads. On
 * failure, logs the cause and returns false. */
bool privs_forbid_fork(void);
/* Closes all descriptors above 2, except those in keep. */
void privs_close_fds_except(const int *keep, size_t nkeep);

#endif
