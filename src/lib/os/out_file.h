/* SPDX-License-Identifier: ISC */
/*
 * Replaces a file atomically, using rename(2).
 * Threads: one.
 * Errors: the previous file is kept; a repeated error is logged only once.
 */
#ifndef LIB_OS_OUT_FILE_H
#define LIB_OS_OUT_FILE_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

/* The state of a file between its writes. Must be zero-initialised. */
struct out_file {
	uint64_t due_us; /* time of the next write; set by the caller */
	bool is_durable; /* fsync(2) before renaming; set by the caller */
	int error; /* last logged errno value, or 0 */
};

/* Opens a temporary file next to path. Sets errno and returns NULL on error. */
FILE *out_file_begin(const char *path);
/*
 * Closes out, the result of out_file_begin(path), and renames its file to path.
 * If out is NULL, errno must still be that of out_file_begin(). Sets
 * file->error to 0 or an errno value, and logs any change of that value.
 * setting names the file in log messages.
 */
void out_file_end(struct out_file *file, const char *setting, const char *path,
    FILE *out);

#endif
