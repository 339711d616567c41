/* SPDX-License-Identifier: ISC */
/* "ddns-muxctl lookup": why a host is, or is not, in DNS. Threads: one. */
#ifndef MUXCTL_CMD_LOOKUP_H
#define MUXCTL_CMD_LOOKUP_H

#include "sync/io/session.h"

/* The exit statuses of "ddns-muxctl lookup" (ddns-muxctl(8)). */
enum {
	HOST_LOOKUP_OK, /* registered, and equal on all targets */
	HOST_LOOKUP_NOT_OK,
	HOST_LOOKUP_ERROR
};

/*
 * Looks up a host by its name or IP address on the targets, and in the recent
 * problems of the daemon if that runs. Prints the result, and returns the exit
 * status. That is HOST_LOOKUP_ERROR, after an error message, if the operand is
 * invalid, memory runs out, or a target is silent and no other has the zone.
 */
int cmd_lookup_run(struct session *session, const char *operand, bool is_json);

#endif
