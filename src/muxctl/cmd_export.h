/* SPDX-License-Identifier: ISC */
/* "ddns-muxctl export": prints the settings that a name server or Kea needs.
 * Threads: one. */
#ifndef MUXCTL_CMD_EXPORT_H
#define MUXCTL_CMD_EXPORT_H

#include "lib/conf/conf.h"
#include "muxctl/setup_text.h"

/*
 * Prints the settings for the program called name (ddns-muxctl(8)). subject
 * names a target or, for Kea, a client key; it may be NULL. If chosen is empty,
 * the zones are those in conf. Unless secret_file is NULL, Kea's secret is
 * stored in that file instead of being printed. Blocks while it resolves a host
 * name. Returns the exit status: 0, or EXIT_CTL_ERROR after printing an error.
 */
int cmd_export_run(const struct conf *conf, const char *name,
    const char *subject, const struct setup_zones *chosen,
    const char *secret_file);

#endif
