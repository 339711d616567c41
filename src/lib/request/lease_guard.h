/* SPDX-License-Identifier: ISC */
/*
 * Keeps the updates of a key with static_only away from leases. A lease guard
 * is the prerequisite that a name has no DHCID (RFC 2136 2.4.3, RFC 4703). The
 * name servers test it atomically with the update. No I/O. Threads: any.
 */
#ifndef LIB_REQUEST_LEASE_GUARD_H
#define LIB_REQUEST_LEASE_GUARD_H

#include "lib/request/request.h"

/*
 * Adds a guard for each name at which an update that has passed update_check()
 * could change a lease, and sets req->nlease_guards. The guards follow the
 * client's prerequisites. data is the writable req->data; it and scratch have
 * DNS_MSG_MAX bytes. Returns false, and changes nothing, if they do not fit.
 */
bool lease_guard_add(struct request *req, uint8_t *data, uint8_t *scratch);
/* Returns a cursor for the guards of an update. */
struct rd lease_guard_records(const struct request *req);

#endif
