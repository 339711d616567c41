/* SPDX-License-Identifier: ISC */
#include "muxctl/cmd_leases.h"

#include "muxctl/ctl_client.h"

enum cmd_leases_status
cmd_leases_run(const struct conf *conf,
    const struct cmd_leases_options *options)
{
	(void)conf;
	(void)options;
	(void)ctl_client_fail("leases",
	    "built without the library Jansson; install it, and build "
	    "ddns-muxctl again");
	return LEASES_FAILED;
}
