/* SPDX-License-Identifier: ISC */
/*
 * Files in state_dir, which the parent maps and its workers share.
 * Owner: the caller closes the descriptor. Threads: one.
 */
#ifndef PARENT_STATE_FILE_H
#define PARENT_STATE_FILE_H

#include <stddef.h>

#include "conf/conf.h"

/* Opens or creates the file name with at least size bytes, and returns its
 * descriptor. On failure, warns that "what" is not persisted and returns -1. */
int state_file_open(
    const struct conf *conf, const char *name, size_t size, const char *what);

#endif
