/* SPDX-License-Identifier: ISC */
/* "ddns-muxctl disable" and "enable" while the daemon is stopped. */
#ifndef MUXCTL_CMD_DISABLE_H
#define MUXCTL_CMD_DISABLE_H

#include "lib/conf/conf.h"

/*
 * Drops privileges, and stores in state_dir whether the target of this name is
 * disabled. Returns 0. Returns EXIT_CTL_ERROR, after printing the cause, if the
 * target is unknown, or if state_dir is unset, unwritable or in use.
 */
int cmd_disable_store(
    const struct conf *conf, const char *name, bool is_disabled);

#endif
