/* SPDX-License-Identifier: ISC */
/* Sets the SOA serial of one target. Unlike a repair, this write has no guards.
 * Threads: that of the session. The call blocks. */
#ifndef SYNC_IO_SERIAL_H
#define SYNC_IO_SERIAL_H

#include "sync/io/session.h"

/*
 * Writes soa, the result of session_query_soa(), back to the target with
 * another serial (RFC 2136 3.4.2.2). Returns the result of session_exchange(),
 * or RCODE_FORMERR without sending anything if soa is malformed.
 */
int serial_write(struct session *session, size_t target, const struct rr *soa,
    uint32_t serial);

#endif
