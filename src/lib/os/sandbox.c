/* SPDX-License-Identifier: ISC */
#include "lib/os/sandbox.h"

#include <errno.h>
#include <string.h>

#include "lib/base/log.h"

bool
sandbox_fail(const char *what)
{
	log_error("sandbox: %s: %s", what, strerror(errno));
	return false;
}
