/* SPDX-License-Identifier: ISC */
/*
 * A change as an operator types it: NAME [TTL] [IN] TYPE DATA, in one argument
 * or several (ddns-muxctl(8)). ldns parses the data. It would wrap a number
 * around or end a text at a semicolon, and does not know that a shell has
 * removed the quotes, so this file first checks and completes each word.
 * No I/O, but allocates. Threads: one.
 */
#ifndef MUXCTL_MODEL_TYPED_CHANGE_H
#define MUXCTL_MODEL_TYPED_CHANGE_H

#include "lib/base/sbuf.h"
#include "muxctl/model/change.h"

/*
 * Parses the arguments, which end with NULL, into a change whose verb is set.
 * Short names in the data are in change->zone, so call it again once that is
 * known. Returns false after appending the cause and a remedy to error.
 */
bool typed_change_parse(char *const *arguments, struct change *change,
    struct sbuf *error);
/* Returns whether "record add" reads a line as the uncompressed RDATA of rr. */
bool typed_change_reads_back(char *line, const struct rr *rr);

#endif
