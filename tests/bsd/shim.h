/* SPDX-License-Identifier: ISC */
/*
 * Common to freebsd/shim.c and openbsd/shim.c, which imitate a BSD sandbox on
 * Linux. A shim is linked into ddns-mux and replaces functions of the C
 * library. It detects mistakes; it does not resist attacks.
 */
#ifndef TESTS_BSD_SHIM_H
#define TESTS_BSD_SHIM_H

#include <dlfcn.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <unistd.h>

/* The C library's function of this name. */
#define REAL(name) \
	({ \
		static void *_Atomic found; \
		if (found == NULL) \
			found = dlsym(RTLD_NEXT, #name); \
		(__typeof__(&name))found; \
	})

/* Replaces a function by one that first evaluates is_allowed, and returns -1 if
 * that is false. */
#define GUARD(type, name, params, args, is_allowed) \
	type name params \
	{ \
		return (is_allowed) ? REAL(name) args : -1; \
	}

/* Kills the process with SIGSYS unless is_allowed, so that a violation fails a
 * test even if the daemon would ignore the error. Returns true. */
static inline bool
require(bool is_allowed, const char *call)
{
	sigset_t none;

	if (is_allowed)
		return true;
	dprintf(STDERR_FILENO, "shim: %s is not allowed\n", call);
	sigemptyset(&none);
	pthread_sigmask(SIG_SETMASK, &none, NULL);
	raise(SIGSYS);
	_exit(1);
}

#endif
