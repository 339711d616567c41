/* SPDX-License-Identifier: ISC */
/* Generates a TSIG key, for init and genkey. Threads: one. */
#ifndef MUXCTL_SETUP_NEW_KEY_H
#define MUXCTL_SETUP_NEW_KEY_H

#include <stdbool.h>

#include "lib/dns/name.h"

/*
 * Stores a key name in out, without the final dot, and in lower case, as
 * PowerDNS requires. Returns false if the name is invalid, is the root, begins
 * with "-", or would need quoting in a shell or a file name.
 */
bool new_key_parse_name(const char *text, char out[NAME_TEXT_MAX]);
/* Like new_key_parse_name(), but also checks the algorithm, which may be
 * NULL. Prints an error and returns false if either is invalid. */
bool new_key_parse_arguments(const char *name, const char *algorithm,
    char parsed[NAME_TEXT_MAX]);
/* A key in the syntax of BIND and nsupdate: its name, algorithm and secret. */
#define NEW_KEY_FORMAT "key \"%s\" {\n\talgorithm %s;\n\tsecret \"%s\";\n};\n"

/* Writes a key file with a new key to fd. The arguments must be valid; a NULL
 * algorithm selects hmac-sha256. Returns false and sets errno on failure. */
bool new_key_write(int fd, const char *name, const char *algorithm);

#endif
