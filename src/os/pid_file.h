/* SPDX-License-Identifier: ISC */
/*
 * The file that says which process is the daemon, locked while it runs.
 * Owner: the parent. Errors: false after a log line.
 */
#ifndef OS_PID_FILE_H
#define OS_PID_FILE_H

#include <stdbool.h>

struct pid_file {
	const char *path; /* NULL: there is none */
	int fd; /* its lock ends when this is closed */
	bool is_locked; /* locked */
};

/* Makes the file if need be; path as in struct pid_file. */
bool pid_file_open(struct pid_file *f, const char *path);
/* Locks it, unless another daemon has it, and writes our process's number. */
bool pid_file_lock(struct pid_file *f);
/* Lets another daemon lock it. */
void pid_file_unlock(struct pid_file *f);
/* If it is ours, removes it, or empties it in a directory that is not ours any
 * more. */
void pid_file_remove(struct pid_file *f);

#endif
