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

/* Opens or creates the file, locks it and writes the PID. Fails if another
 * daemon has the lock. path may be NULL, and must outlive file. */
bool pid_file_open(struct pid_file *file, const char *path);
/* Closes the file. If it is locked by this process, first unlinks it or, if
 * that is not permitted, truncates it. */
void pid_file_remove(struct pid_file *file);

#endif
