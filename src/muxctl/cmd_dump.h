/* SPDX-License-Identifier: ISC */
/* "ddns-muxctl dump": prints a zone as a file that any target can load. Without
 * ldns, configure selects ldns_none.c. Threads: one. */
#ifndef MUXCTL_CMD_DUMP_H
#define MUXCTL_CMD_DUMP_H

#include "sync/io/session.h"

/*
 * Prints the zone from the target with this name or, if that is NULL, from one
 * that is in sync (ddns-muxctl(8)). Returns 0, or EXIT_CTL_ERROR after printing
 * an error and no record.
 */
int cmd_dump_run(struct session *session, const char *zone, const char *target);

#endif
