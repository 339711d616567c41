/* SPDX-License-Identifier: ISC */
/* The records of all zones on all targets. No I/O. */
#ifndef MUXCTL_LEASES_RULES_SNAPSHOT_H
#define MUXCTL_LEASES_RULES_SNAPSHOT_H

#include "lib/conf/targets.h"
#include "lib/dns/msg.h"

/* A record. Its names are uncompressed and in lower case. */
struct snapshot_record {
	uint8_t *owner, *rdata; /* one allocation */
	size_t owner_len, rdata_len;
	uint32_t ttl; /* seconds, on one of the targets; it is not compared */
	uint16_t type;
	bool is_unleased; /* it was reported, but is not obsolete */
	target_set targets; /* that have the record */
	target_set obsolete; /* subset: a repair deletes it there */
};

/* A set of records, or a part of one. Zeroed memory is empty. */
struct snapshot {
	struct snapshot_record *records;
	size_t count;
	size_t added_size; /* bytes that snapshot_add() has allocated */
};

/* Adds a target's record, which is in canonical form. Returns false if out of
 * memory, or if the records of all targets need more than 512 MiB. */
bool snapshot_add(struct snapshot *snapshot, size_t target,
    const struct rr *rr);
/* Sorts the records by owner, and merges those that are equal. */
void snapshot_sort(struct snapshot *snapshot);
/* Keeps only the first count records. */
void snapshot_truncate(struct snapshot *snapshot, size_t count);
/* Frees the records, and leaves the snapshot empty. */
void snapshot_free(struct snapshot *snapshot);
/* Returns the node of a lower-case name: the part of a sorted snapshot that has
 * this owner. It may be empty. */
struct snapshot snapshot_find(const struct snapshot *snapshot,
    const struct name *owner);
/* Returns how many records of a type, or of TYPE_ANY, a target has in a node.
 * Obsolete records do not count. */
size_t snapshot_count(struct snapshot node, size_t target, uint16_t type);
/* Returns the record that snapshot_count() counts, or NULL unless there is
 * exactly one. */
struct snapshot_record *snapshot_sole(struct snapshot node, size_t target,
    uint16_t type);
/* Returns the record of a sorted snapshot, or of a node, that equals rr except
 * for its TTL, or NULL. rr is in canonical form. */
const struct snapshot_record *snapshot_match(struct snapshot snapshot,
    struct rr rr);
/* Returns whether a target has the record that snapshot_match() finds. An
 * obsolete record does not count. */
bool snapshot_has(struct snapshot snapshot, size_t target, struct rr rr);

#endif
