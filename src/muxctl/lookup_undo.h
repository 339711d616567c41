/* SPDX-License-Identifier: ISC */
/*
 * The commands of "ddns-muxctl record" that undo an edit which sync is about to
 * copy. They contain the records, and so also work once it is copied, and while
 * a target is down. A DHCP client's name has none: its DHCID, added late, would
 * give the client any records that the name has got since.
 * No I/O. Threads: one.
 */
#ifndef MUXCTL_LOOKUP_UNDO_H
#define MUXCTL_LOOKUP_UNDO_H

#include "muxctl/lookup_records.h"

/* Takes a command for the shell, which is valid during the call. */
struct lookup_undo_receiver {
	void (*receive)(void *arg, const char *command);
	void *arg;
};

/* Passes the commands for a name, in the order in which they must be run. There
 * are none unless the edit has removed one of its records. */
void lookup_undo_list(const struct lookup_records *records,
    const struct lookup_undo_receiver *receiver);

#endif
