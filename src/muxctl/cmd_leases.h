/* SPDX-License-Identifier: ISC */
/*
 * "ddns-muxctl leases": compares DNS with Kea's leases, and repairs it. Without
 * Jansson, configure selects cmd_leases_none.c. Threads: one.
 */
#ifndef MUXCTL_CMD_LEASES_H
#define MUXCTL_CMD_LEASES_H

#include "lib/conf/conf.h"

/* The exit statuses of "ddns-muxctl leases" (ddns-muxctl(8)). */
enum cmd_leases_status {
	LEASES_AGREE,
	LEASES_DIFFER,
	LEASES_FAILED,
	LEASES_BLOCKED = 4 /* not for alerts: any DHCP client can cause it */
};

/* The command line of "ddns-muxctl leases". */
struct cmd_leases_options {
	char *const *sockets;
	size_t nsockets; /* 0: those at the usual paths */
	bool is_json;
	bool is_repair;
	bool is_confirmed; /* do not prompt the operator */
	bool is_forced; /* also delete unleased records */
};

/* Runs the command. If the process is root, it becomes the owner of the sockets
 * permanently. Prints an error before it returns LEASES_FAILED. A repair also
 * sends its result to the daemon. */
enum cmd_leases_status cmd_leases_run(const struct conf *conf,
    const struct cmd_leases_options *options);

#endif
