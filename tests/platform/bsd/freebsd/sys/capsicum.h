/* SPDX-License-Identifier: ISC */
/* The part of FreeBSD's rights(4) that ../shim.c implements. */
#ifndef TESTS_BSD_CAPSICUM_H
#define TESTS_BSD_CAPSICUM_H

typedef unsigned cap_rights_t;

enum {
	CAP_ACCEPT = 1 << 0,
	CAP_BIND = 1 << 1,
	CAP_CONNECT = 1 << 2,
	CAP_EVENT = 1 << 3,
	CAP_FCNTL = 1 << 4,
	CAP_FLOCK = 1 << 5,
	CAP_FTRUNCATE = 1 << 6,
	CAP_GETPEERNAME = 1 << 7,
	CAP_GETSOCKNAME = 1 << 8,
	CAP_GETSOCKOPT = 1 << 9,
	CAP_LISTEN = 1 << 10,
	CAP_READ = 1 << 11,
	CAP_SEEK = 1 << 12,
	CAP_SETSOCKOPT = 1 << 13,
	CAP_SHUTDOWN = 1 << 14,
	CAP_WRITE = 1 << 15,
	CAP_RECV = CAP_READ,
	CAP_SEND = CAP_WRITE
};

enum { CAP_FCNTL_GETFL = 1 << 0, CAP_FCNTL_SETFL = 1 << 1 };

/* Sets the first argument to the union of the others, which may be none. */
#define cap_rights_init(...) cap_rights_init_list(__VA_ARGS__, 0)
void cap_rights_init_list(cap_rights_t *rights, ...);
/* Reduces the rights of fd. */
int cap_rights_limit(int fd, const cap_rights_t *rights);
/* Reduces the commands that CAP_FCNTL allows on fd. */
int cap_fcntls_limit(int fd, unsigned commands);

#endif
