/* SPDX-License-Identifier: ISC */
/* "ddns-muxctl compare": selects the zones and targets. Threads: one. */
#ifndef MUXCTL_CMD_COMPARE_H
#define MUXCTL_CMD_COMPARE_H

#include "muxctl/differences.h"

/* Runs the command, and returns its exit status. words has an optional zone,
 * then targets, then NULL. */
int cmd_compare_run(struct session *session, char **words, bool is_json);
/* Iterates over the distinct zones that the configuration names. Returns the
 * first if last is NULL, and NULL at the end. */
const struct name *cmd_compare_next_zone(
    const struct conf *conf, const struct name *last);

#endif
