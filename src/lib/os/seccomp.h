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

/* Installs the parent's system call filter, a denylist. Returns false and sets
 * errno on failure. */
bool seccomp_parent(void);
/* Installs a worker's system call filter, an allowlist, which includes bind()
 * if may_bind is set. Returns false and sets errno on failure. */
bool seccomp_worker(bool may_bind);

#endif
