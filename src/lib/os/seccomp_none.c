/* SPDX-License-Identifier: ISC */
/* Stubs for builds without libseccomp. */
#include "lib/os/seccomp.h"

bool
seccomp_parent(void)
{
	return true;
}

bool
seccomp_worker(bool may_bind)
{
	(void)may_bind;
	return true;
}
