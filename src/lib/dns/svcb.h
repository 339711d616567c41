/* SPDX-License-Identifier: ISC */
/* Validates the SvcParams of SVCB and HTTPS records (RFC 9460). Threads: any.
 */
#ifndef LIB_DNS_SVCB_H
#define LIB_DNS_SVCB_H

#include "lib/dns/wire.h"

#define SVCB_ALIAS_MODE 0 /* an SvcPriority (RFC 9460 2.4.1) */

/*
 * Reads SvcParams up to the end of the RDATA (RFC 9460 2.2, 7, 8). Sets
 * rdata->failed if they are malformed, or have a value that a server cannot
 * store as text (doc/design/THREATS.md 1).
 */
void svcb_read_params(struct rd *rdata);

#endif
