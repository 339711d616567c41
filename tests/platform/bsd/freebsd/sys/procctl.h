/* SPDX-License-Identifier: ISC */
/* FreeBSD's procctl(2), without any effect. */
#ifndef TESTS_BSD_PROCCTL_H
#define TESTS_BSD_PROCCTL_H

#include <sys/wait.h>

enum {
	PROC_TRACE_CTL,
	PROC_TRACE_CTL_DISABLE,
	PROC_NO_NEW_PRIVS_CTL,
	PROC_NO_NEW_PRIVS_ENABLE
};

/* Returns 0. */
int procctl(idtype_t type, id_t id, int command, void *data);

#endif
