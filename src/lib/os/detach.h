/* SPDX-License-Identifier: ISC */
/*
 * Daemonisation. Unlike with daemon(3), the foreground process waits for
 * start-up to finish and reports the result in its exit status.
 */
#ifndef LIB_OS_DETACH_H
#define LIB_OS_DETACH_H

#include <stdbool.h>

/* Forks and returns in the child; false, after logging, on failure. The
 * foreground process exits with 1 if the child exits before detach_ready(). */
bool detach_begin(void);
/* Makes the foreground process of detach_begin() exit with 0, or logs a warning
 * if it cannot be reached. Then redirects stdio to /dev/null. */
void detach_ready(void);
/* Opens /dev/null on each of descriptors 0 to 2 that is closed, so that no
 * socket or file is assigned one of them. */
void detach_open_stdio(void);
/* Redirects standard input, output and error to /dev/null. Ignores errors. */
void detach_redirect_stdio(void);
/* Makes standard input, output and error duplicates of fd. Returns false, with
 * errno, on failure. */
bool detach_replace_stdio(int fd);

#endif
