/* SPDX-License-Identifier: ISC */
/*
 * The PID file, which is locked while the daemon runs.
 * Ownership: the parent. Errors: false, after logging the cause.
 */
#ifndef LIB_OS_PID_FILE_H
#define LIB_OS_PID_FILE_H

#include <stdbool.h>

/* An open PID file; fd is -1 if there is none. */
struct pid_file {
	const char *path; /* NULL if no PID file is used */
	int fd; /* closing it releases the lock */
	bool is_locked;
};

/*
 * Opens or creates the PID file, locks it and writes the PID. path must outlive
 * file, and is NULL if no PID file is used. Returns false, after logging the
 * cause, if another daemon has the lock, or if the file cannot be written, is a
 * link, or is not a regular file.
 */
bool pid_file_open(struct pid_file *file, const char *path);
/* Closes the PID file. If it is locked by this process, first unlinks it or, if
 * that is not permitted, truncates it. Logs a warning if both fail. */
void pid_file_remove(struct pid_file *file);

#endif
