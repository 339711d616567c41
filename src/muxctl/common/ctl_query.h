/* SPDX-License-Identifier: ISC */
/* Questions that several commands ask a target. They block, and replace the
 * session's response. Errors: stored in the session (sync/io/session.h). */
#ifndef MUXCTL_COMMON_CTL_QUERY_H
#define MUXCTL_COMMON_CTL_QUERY_H

#include "muxctl/model/node.h"
#include "sync/io/session.h"

/* Where a name is on a target. */
enum ctl_query_place {
	PLACE_SERVED, /* in a zone, which answers for it */
	PLACE_HIDDEN, /* below a zone that does not, as in a delegation */
	PLACE_NOWHERE, /* in no zone */
	PLACE_UNKNOWN /* the target or the zone has failed, or rejects our key
		       */
};

/* Sets *zone to a target's innermost zone that contains name, in lower case.
 * Its len is 0 with PLACE_NOWHERE and PLACE_UNKNOWN. Changes no data. */
enum ctl_query_place ctl_query_zone(struct session *session, size_t target,
    const struct name *name, struct name *zone);
/* Returns whether a target's last response, which lacks authority, names other
 * servers (RFC 1034 4.3.2). No I/O. */
bool ctl_query_is_referral(const struct session *session, size_t target);
/* Adds a target's record to a node. Fails the target if node_add() does. */
void ctl_query_store(struct session *session, size_t target,
    const struct rr *rr, struct node *node);
/* Sets *child to a random name below name. Only a wildcard or a DNAME answers
 * for it (RFC 4592 2.2.1). Returns false if it would be too long. No I/O. */
bool ctl_query_random_child(const struct name *name, struct name *child);

#endif
