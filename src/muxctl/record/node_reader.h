/* SPDX-License-Identifier: ISC */
/*
 * Finds the zone of a change, and reads its name from the targets. Queries
 * suffice for most names, whatever the size of the zone. A transfer reads those
 * that a query cannot show, as beside a wildcard or in a delegation.
 * Errors: stored in the session (sync/io/session.h).
 */
#ifndef MUXCTL_RECORD_NODE_READER_H
#define MUXCTL_RECORD_NODE_READER_H

#include "muxctl/model/change.h"
#include "sync/io/session.h"

/* The caller sets the first three fields. */
struct node_reader {
	struct session *session;
	const struct change *change;
	bool must_transfer; /* bypasses the query cache of PowerDNS */
	bool is_delegated; /* a query has had a referral */
	bool is_below_dname; /* a query has been redirected (RFC 6672 2.4) */
	target_set pinned;
	/* Has the highest version of the change's type. Among equals, it is the
	 * edit source. It may be TARGET_NONE. */
	size_t newest;
	struct node *node; /* that is being read */
};

/* Returns the innermost zone that contains name, and is synced or served by one
 * of session->targets. Its len is 0 if there is none. Fails the targets that
 * lack it. */
struct name node_reader_find_zone(struct session *session,
    const struct name *name);
/* Replaces a node with the records on which the change depends. Reads those of
 * these targets that have not failed. session->zone is the change's zone. */
void node_reader_read(struct node_reader *reader, target_set targets,
    struct node *node);
/* Sets reader->pinned and reader->newest from the stamps of the change's name
 * (doc/design/SYNC.md 2, rules 1 and 8). */
void node_reader_read_stamps(struct node_reader *reader);

#endif
