/* SPDX-License-Identifier: ISC */
/*
 * The functions that the table in muxctl.c calls. cmd_NAME() runs the command
 * NAME, and returns its exit status (ddns-muxctl(8)). Errors: printed to
 * standard error. Threads: one.
 */
#ifndef MUXCTL_COMMON_CMD_H
#define MUXCTL_COMMON_CMD_H

#include "muxctl/common/invocation.h"

/* Prints the records that differ between the targets. */
int cmd_compare(const struct invocation *invocation);
/* Prints a zone as a file that any target can load. */
int cmd_dump(const struct invocation *invocation);
/* Prints the settings that a name server or Kea needs. */
int cmd_export(const struct invocation *invocation);
/* Prints a new key, or writes it beside the configuration. */
int cmd_genkey(const struct invocation *invocation);
/* Writes a first configuration and its keys, or nothing at all. */
int cmd_init(const struct invocation *invocation);
/* Compares DNS with Kea's leases, and repairs it. If the process is root, it
 * becomes the owner of Kea's sockets. */
int cmd_leases(const struct invocation *invocation);
/* Says why a host is, or is not, in DNS. */
int cmd_lookup(const struct invocation *invocation);
/* Tests whether the daemon can use each target for each of its zones. */
int cmd_probe(const struct invocation *invocation);
/* Changes a name on all targets, by an update through the daemon. */
int cmd_record(const struct invocation *invocation);
/* Lets the daemon run a command (parent/command.c), and prints the response. */
int cmd_request(const struct invocation *invocation);
/* Makes a zone on all targets equal to that of a source. */
int cmd_sync(const struct invocation *invocation);
/* Deletes the markers and stamps from the targets. */
int cmd_unmark(const struct invocation *invocation);

/* Each returns a static text that says what is wrong with the command line, or
 * NULL. They run before the configuration is loaded. */
const char *cmd_init_check(const struct invocation *invocation);
const char *cmd_leases_check(const struct invocation *invocation);
const char *cmd_probe_check(const struct invocation *invocation);
const char *cmd_sync_check(const struct invocation *invocation);

#endif
