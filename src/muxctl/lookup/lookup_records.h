/* SPDX-License-Identifier: ISC */
/*
 * The records of one host name or reverse name on each target, by queries.
 * Errors: stored in the session (sync/io/session.h).
 */
#ifndef MUXCTL_LOOKUP_LOOKUP_RECORDS_H
#define MUXCTL_LOOKUP_LOOKUP_RECORDS_H

#include "lib/counters/problem.h"
#include "muxctl/model/node.h"
#include "sync/io/session.h"

/* The records of one name on each target. The caller sets name, and zeroes the
 * rest. */
struct lookup_records {
	struct name name;
	struct node node; /* its copies have the zone, and have responded */
	target_set having; /* the copies that have records */
	target_set delegating; /* no copies: they refer to other servers */

	/* These come from the first target in "having". */
	bool has_address;
	struct name ptr, cname; /* len 0: none */
	uint32_t dhcid_type; /* as in struct problem */
	bool has_dhcpd_txt; /* ISC dhcpd has registered the name */
	uint16_t first_type;

	/* These come from the stamps of a synced zone. */
	uint64_t changed_s; /* Unix time of the last update; 0: unknown */
	bool is_edited; /* the last change was an edit by hand instead */
	target_set pinned; /* doc/design/SYNC.md 2, rule 8 */
};

/*
 * Queries the session's targets for records->name, which is in lower case.
 * Records that a wildcard supplies count as none. A target that fails or lacks
 * the zone is no copy. Blocks, and changes session->zone.
 */
void lookup_records_query(struct session *session,
    struct lookup_records *records);
/* Sets the members that follow from records->node. */
void lookup_records_summarise(struct lookup_records *records);
/* Frees what lookup_records_query() has allocated, and zeroes records. */
void lookup_records_free(struct lookup_records *records);
/* Returns whether the name has this address on the first target that has any
 * records for it. */
bool lookup_records_have_address(const struct lookup_records *records,
    const struct addr *address);
/* Returns whether any target has a PTR record with this name. */
bool lookup_records_have_ptr(const struct lookup_records *records,
    const struct name *name);

#endif
