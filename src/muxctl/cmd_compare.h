/* SPDX-License-Identifier: ISC */
/* "ddns-muxctl compare": selects the zones and targets. Threads: one. */
#ifndef MUXCTL_CMD_COMPARE_H
#define MUXCTL_CMD_COMPARE_H

#include "muxctl/differences.h"

/*
 * Runs "ddns-muxctl compare" (ddns-muxctl(8)). words has an optional zone, then
 * targets, then NULL. Returns the exit status, which is the worst enum
 * differences_status of any zone. Returns EXIT_CTL_ERROR, after printing an
 * error, if a word is invalid or there is nothing to compare.
 */
int cmd_compare_run(struct session *session, char **words, bool is_json);

#endif
