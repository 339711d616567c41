/* SPDX-License-Identifier: ISC */
/* "ddns-muxctl genkey": generates a TSIG key. Threads: one. */
#ifndef MUXCTL_CMD_GENKEY_H
#define MUXCTL_CMD_GENKEY_H

#include <stdbool.h>

#include "lib/dns/name.h"

/*
 * Stores a key name in out, without the final dot, and in lower case, as
 * PowerDNS requires. Returns false if the name is invalid, is the root, begins
 * with "-", or would need quoting in a shell or a file name.
 */
bool cmd_genkey_parse_name(const char *text, char out[NAME_TEXT_MAX]);
/* Writes a key file with a new hmac-sha256 key to fd. name is a result of
 * cmd_genkey_parse_name(). Returns false and sets errno on failure. */
bool cmd_genkey_write(int fd, const char *name);
/*
 * Prints a key file with a new key (ddns-muxctl(8)). A NULL algorithm selects
 * hmac-sha256. Prints an error and returns false if the name or the algorithm
 * is invalid, or the write fails.
 */
bool cmd_genkey_print(const char *name, const char *algorithm);

#endif
