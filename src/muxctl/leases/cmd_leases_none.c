/* SPDX-License-Identifier: ISC */
/* "ddns-muxctl leases" in a build without Jansson. */
#include "muxctl/common/cmd.h"

#include "muxctl/common/ctl_client.h"

const char *
cmd_leases_check(const struct invocation *invocation)
{
	(void)invocation;
	return NULL;
}

int
cmd_leases(const struct invocation *invocation)
{
	return ctl_client_fail(invocation->command,
	    "built without the library Jansson; install it, and build "
	    "ddns-muxctl again");
}
