/* SPDX-License-Identifier: ISC */
/*
 * A file that others read, and that is written again and again. A new file
 * replaces the old one, so whoever reads it finds a whole one.
 * Owner: the parent. Threads: its only one.
 * Errors: the file stays as it was; one line in the log for each new error.
 */
#ifndef PARENT_OUT_FILE_H
#define PARENT_OUT_FILE_H

#include <stdint.h>
#include <stdio.h>

/* Zeroed before its first use. */
struct out_file {
	uint64_t due_us; /* when its owner is to write it next */
	int error; /* logged last; 0: all is well */
};

/* Where to write what is to be in the file; NULL: errno says why. */
FILE *out_file_begin(const char *path);
/* Replaces the file. setting: what the log calls it; out: of out_file_begin,
 * called before with the same path. */
void out_file_end(
    struct out_file *f, const char *setting, const char *path, FILE *out);

#endif
