/* SPDX-License-Identifier: ISC */
/* Whether an update has failed from its client's point of view, and what it had
 * asked for. No I/O. */
#ifndef LIB_REQUEST_FAILURE_H
#define LIB_REQUEST_FAILURE_H

#include "lib/counters/problem.h"
#include "lib/request/request.h"

/*
 * Returns why a forwarded update that ends with this RCODE has failed, or
 * STAT_NO_CAUSE if it has not. The rejections that are part of the normal
 * exchange of RFC 4703 5 are no failures.
 */
enum counter failure_find_cause(const struct request *req, enum rcode rcode);
/*
 * Sets the name, the address and the DHCID type (RFC 4701 3.3) in *problem from
 * a parsed update. The name is that of the denied record if problem->cause has
 * one, and otherwise the first. Returns false if the update has no name. The
 * address is unchanged if the update adds none at that name, or has met a
 * lease.
 */
bool failure_describe(const struct request *req, struct problem *problem);

#endif
