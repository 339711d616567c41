/* SPDX-License-Identifier: ISC */
/*
 * Files in state_dir, which the parent maps and its workers share.
 * Owner: the caller closes the descriptor. Threads: one.
 */
#ifndef PARENT_STATE_FILE_H
#define PARENT_STATE_FILE_H

#include <stddef.h>

#include "conf/conf.h"

/* Opens or makes a file with room for so many octets. -1 after a line in the
 * log, which says what is remembered only while this daemon lives. */
int state_file_open(
    const struct conf *conf, const char *name, size_t size, const char *what);

#endif
