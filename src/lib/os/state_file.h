/* SPDX-License-Identifier: ISC */
/*
 * The files in state_dir. Each is replaced as a whole and flushed to disk, so a
 * crash or a full disk leaves the previous one. Threads: one.
 */
#ifndef LIB_OS_STATE_FILE_H
#define LIB_OS_STATE_FILE_H

#include "lib/conf/conf.h"
#include "lib/os/out_file.h"

/* Opens the file with this name for reading. Returns NULL and sets errno on
 * failure; ENOENT also stands for a state_dir that is missing or not set. */
FILE *state_file_open(const struct conf *conf, const char *name);
/*
 * Replaces the file with this name by what print writes. Does nothing without a
 * state_dir. Returns false on failure, with the cause in file->error. A
 * repeated error is logged only once.
 */
bool state_file_write(struct out_file *file, const struct conf *conf,
    const char *name, void (*print)(FILE *out, const void *arg),
    const void *arg);

#endif
