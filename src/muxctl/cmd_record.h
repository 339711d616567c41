/* SPDX-License-Identifier: ISC */
/* "ddns-muxctl record": changes a name on all targets, by an update through the
 * daemon. Without ldns, configure selects ldns_none.c. Threads: one. */
#ifndef MUXCTL_CMD_RECORD_H
#define MUXCTL_CMD_RECORD_H

#include "sync/io/session.h"

/*
 * Runs the command for its operands, which begin with "add", "replace" or
 * "delete", and end with NULL. user is logged with each record. Returns the
 * exit status (ddns-muxctl(8)): 0 on success, 1 if some target may lack the
 * change, and EXIT_CTL_ERROR if nothing has changed.
 */
int cmd_record_run(struct session *session, char *const *operands,
    const char *user);

#endif
