/* SPDX-License-Identifier: ISC */
/*
 * Group commit: builds one UPDATE from several guarded writes, its members, so
 * that the server needs only one transaction (doc/design/SYNC.md 9, "Group
 * commit").
 *
 * An UPDATE is atomic (RFC 2136 3.7), and no member depends on another. NOERROR
 * is therefore the result of each member. Any other result says nothing about a
 * member, which must be sent again alone. Its guards make that safe, even if
 * the server has applied the group after all.
 *
 * No I/O. Threads: any.
 */
#ifndef LIB_FORWARD_GROUP_H
#define LIB_FORWARD_GROUP_H

#include "lib/forward/group_limit.h"
#include "lib/request/request.h"

/*
 * The most members of a group. Measurements alone are not enough: deleting
 * records that do not exist takes no time, and so raises the limit. The first
 * group of real deletions, at 180 ms each, must still end within the default
 * timeout.
 */
#define GROUP_MEMBERS_MAX 16
/* The most prerequisite and update records of a group. Kea's writes have up to
 * six each, without the marker's guard. */
#define GROUP_RECORDS_MAX 128

/* A group under construction. The members are borrowed. */
struct group {
	const struct group_limit *limit;
	size_t nmembers;
	const struct request *members[GROUP_MEMBERS_MAX];
	struct group_size size;
	size_t nowners;
	struct name owners[GROUP_RECORDS_MAX]; /* without the marker */
	struct request req; /* the result of group_build() */
	uint8_t buf[DNS_MSG_MAX];
};

/* Makes a guarded write groupable, unless it has only prerequisites. Its first
 * prerequisite must be the marker's guard. */
void group_mark_write(struct request *write);
/*
 * Returns whether one message could serve both requests. They must be
 * groupable, and be either equal queries, or writes with the same zone, marker
 * guard and client key.
 */
bool group_is_compatible(const struct request *one,
    const struct request *other);
/* Adds the records in the update section of a write to *size. */
void group_measure(const struct request *write, struct group_size *size);

/* Starts an empty group, which borrows limit. */
void group_init(struct group *group, const struct group_limit *limit);
/*
 * Adds a write that is compatible with the members. Returns false, and leaves
 * the members unchanged, if the group would be too large, or if the results of
 * the write and of a member could depend on each other.
 */
bool group_add(struct group *group, const struct request *write);
/* Builds the UPDATE (RFC 2136 2) of a group that has members. It is valid until
 * the next call. Returns NULL if it does not fit into a message. */
const struct request *group_build(struct group *group);

#endif
