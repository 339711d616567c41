/* SPDX-License-Identifier: ISC */
/*
 * What a client's key may change in the zones that it may update: its "names"
 * and "types". Whoever can't change one of the records changes none.
 * Threads: any.
 */
#ifndef REQUEST_ACL_H
#define REQUEST_ACL_H

#include "request/request.h"
#include "stats/stats.h"

/* For a well-formed update of m->client: STAT_ACCEPTED, or why it is refused,
 * and m->denied. */
enum counter acl_check(const struct conf *conf, struct request *req);
/* Returns whether the key of update m may change this type at owner. TYPE_ANY
 * stands for deleting the name. */
bool acl_allows_type(
    const struct request *req, const struct name *owner, uint16_t type);

#endif
