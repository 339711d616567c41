/* SPDX-License-Identifier: ISC */
/* Selects the client key for "ddns-muxctl record". Threads: one. */
#ifndef MUXCTL_RECORD_RECORD_KEY_H
#define MUXCTL_RECORD_RECORD_KEY_H

#include "muxctl/common/daemon_update.h"

/*
 * Gives a complete update a key without leases_only or static_only that may
 * send it from this host. Prefers CONF_RECORD_KEY, and takes Kea's last.
 * Returns false after printing what to change in the configuration.
 */
bool record_key_select(const struct conf *conf, struct daemon_update *update);

#endif
