/* SPDX-License-Identifier: ISC */
/*
 * Common to freebsd/shim.c and openbsd/shim.c, which imitate a BSD sandbox on
 * Linux. A shim is linked into ddns-mux and replaces functions of the C
 * library. It detects mistakes; it does not resist attacks.
 */
#ifndef TESTS_BSD_SHIM_H
#define TESTS_BSD_SHIM_H

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <netinet/in.h>

#include <dlfcn.h>
#include <errno.h>
#include <libgen.h>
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

/* Gives a file the group of its directory. That may require root, which the
 * daemon can still regain when it creates its control socket. */
static inline void
inherit_group(const char *path)
{
	char copy[sizeof(struct sockaddr_un)];
	uid_t own = geteuid();
	struct stat st;

	snprintf(copy, sizeof(copy), "%s", path);
	(void)!seteuid(0);
	if (stat(dirname(copy), &st) == 0)
		(void)!lchown(path, (uid_t)-1, st.st_gid);
	require(seteuid(own) == 0, "seteuid");
}

/* bind() as on the BSDs: 127.0.0.1 is the only local address in its network,
 * and a new file inherits the group of its directory. */
static inline int
bsd_bind(int fd, const struct sockaddr *addr, socklen_t len)
{
	const struct sockaddr_in *in = (const struct sockaddr_in *)addr;
	in_addr_t host =
	    addr->sa_family == AF_INET ? ntohl(in->sin_addr.s_addr) : 0;

	if (host >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET &&
	    host != INADDR_LOOPBACK) {
		errno = EADDRNOTAVAIL;
		return -1;
	}
	if (REAL(bind)(fd, addr, len) == -1)
		return -1;
	if (addr->sa_family == AF_UNIX)
		inherit_group(((const struct sockaddr_un *)addr)->sun_path);
	return 0;
}

#endif
