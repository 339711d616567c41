/* SPDX-License-Identifier: ISC */
/*
 * Linux system call filters; stubs if built without libseccomp.
 * Threads: a filter applies to all threads. Errors: false with errno.
 */
#ifndef LIB_OS_SECCOMP_H
#define LIB_OS_SECCOMP_H

#include <stdbool.h>

#ifdef HAVE_LIBSECCOMP
#define SECCOMP_NAME "seccomp, "
#else
#define SECCOMP_NAME ""
#endif

/* Installs the parent's filter, a denylist. */
bool seccomp_parent(void);
/* Installs a worker's filter, an allowlist; with bind() if may_bind is set. */
bool seccomp_worker(bool may_bind);

#endif
