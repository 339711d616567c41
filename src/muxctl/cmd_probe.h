/* SPDX-License-Identifier: ISC */
/*
 * "ddns-muxctl probe": tests whether the daemon can use each target for each of
 * its zones.
 * Threads: one, besides those of the targets.
 */
#ifndef MUXCTL_CMD_PROBE_H
#define MUXCTL_CMD_PROBE_H

#include "muxctl/setup_text.h"
#include "sync/io/session.h"

/*
 * Runs "ddns-muxctl probe" (ddns-muxctl(8)), which prints one result for each
 * target and zone. words, which ends with NULL, may name a target and then a
 * zone. That zone, or else any in chosen, replaces the configured zones.
 * Returns the exit status: 0 if all can be used, and otherwise 1. Returns
 * EXIT_CTL_ERROR, after printing an error, if a word is invalid or a target's
 * client cannot be started.
 */
int cmd_probe_run(struct session *session, char **words,
    const struct setup_zones *chosen, bool is_json);

#endif
