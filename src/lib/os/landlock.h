/* SPDX-License-Identifier: ISC */
/*
 * Linux Landlock: denies file access, and TCP except to the targets' ports.
 * Threads: restricts the calling thread and those that it creates later.
 * Errors: false with errno.
 */
#ifndef LIB_OS_LANDLOCK_H
#define LIB_OS_LANDLOCK_H

#include <stdbool.h>

struct conf;

/* Returns the kernel's Landlock ABI version, or 0 if it is unavailable. */
int landlock_version(void);
/* Returns a static text that says what this ABI version enforces. */
const char *landlock_describe(int version);
/*
 * Denies file access, and TCP except to the targets' ports, as far as the
 * kernel supports that (landlock(7)). Succeeds if the kernel has no Landlock.
 * Returns false and sets errno on failure.
 */
bool landlock_enter(const struct conf *conf);

#endif
