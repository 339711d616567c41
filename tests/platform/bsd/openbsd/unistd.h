/* SPDX-License-Identifier: ISC */
/* Adds the OpenBSD calls that shim.c implements. */
#ifndef TESTS_BSD_UNISTD_H
#define TESTS_BSD_UNISTD_H

#include_next <unistd.h>

/* Restricts the process to the promises; execpromises is ignored. */
int pledge(const char *promises, const char *execpromises);
/* Grants access to a path. The first call hides all other paths. */
int unveil(const char *path, const char *permissions);

#endif
