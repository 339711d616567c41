/* SPDX-License-Identifier: ISC */
#include "muxctl/common/invocation.h"

#include "muxctl/common/ctl_client.h"

#define LEASES_FAILED 2

int
cmd_leases(const struct invocation *invocation)
{
	(void)ctl_client_fail(invocation->command,
	    "built without the library Jansson; install it, and build "
	    "ddns-muxctl again");
	return LEASES_FAILED;
}
