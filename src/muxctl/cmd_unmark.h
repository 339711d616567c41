/* SPDX-License-Identifier: ISC */
/*
 * "ddns-muxctl unmark": deletes the markers and stamps from the targets.
 * Threads: one.
 */
#ifndef MUXCTL_CMD_UNMARK_H
#define MUXCTL_CMD_UNMARK_H

#include "sync/io/session.h"

/* The exit statuses of "unmark" (ddns-muxctl(8)), from best to worst. */
enum cmd_unmark_status { UNMARK_DONE, UNMARK_DECLINED, UNMARK_FAILED };

/*
 * Runs "ddns-muxctl unmark" (ddns-muxctl(8)) for a zone, or for all synced
 * zones if zone is NULL. Prompts the operator unless is_confirmed. Returns the
 * worst enum cmd_unmark_status of the zones. Returns EXIT_CTL_ERROR, after
 * printing an error, if the daemon may be running or there is no usable zone.
 */
int cmd_unmark_run(struct session *session, const char *zone,
    bool is_confirmed);

#endif
