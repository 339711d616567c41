/* SPDX-License-Identifier: ISC */
/* Quoting for the commands that messages suggest. Threads: any. */
#ifndef LIB_BASE_SHELL_H
#define LIB_BASE_SHELL_H

#include <stddef.h>

/* The bytes that shell_quote() needs for a string of this size. */
#define SHELL_WORD_SIZE(size) (sizeof("'\\''") * (size))

/*
 * Writes text into buf (size bytes) as one word that a shell reads literally
 * (POSIX.1-2017, XCU 2.2.2). Adds quotes only if they are needed. Returns buf.
 */
const char *shell_quote(const char *text, char *buf, size_t size);

#endif
