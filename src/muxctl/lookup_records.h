/* SPDX-License-Identifier: ISC */
/*
 * The records of one host name or reverse name on each target, by queries.
 * Errors: stored in the session (sync/io/session.h).
 */
#ifndef MUXCTL_LOOKUP_RECORDS_H
#define MUXCTL_LOOKUP_RECORDS_H

#include "lib/counters/problem.h"
#include "sync/io/session.h"

/* One target's records, each as "TTL TYPE RDATA", sorted. */
struct record_lines {
	char **lines;
	size_t count;
};

/* What sync will do with a record that some target lacks, from the least to the
 * most urgent (doc/design/SYNC.md 2, rules 5 and 6). */
enum lookup_fate {
	FATE_NONE, /* no such record */
	FATE_COPIED,
	FATE_CONFLICT,
	FATE_OUTDATED, /* removed, because its target has missed a change */
	FATE_EDITED_AWAY /* removed, because the edit source lacks it */
};

/* The most urgent of the records that some target lacks. */
struct lookup_difference {
	enum lookup_fate fate;
	uint16_t type;
	bool is_edit; /* the targets with the highest version differ in it */
	size_t holder; /* a target that has it */
	size_t winner; /* whose RRset is copied; TARGET_NONE in a conflict */
};

/* The records of one name on each target. The caller sets name, and zeroes the
 * rest. */
struct lookup_records {
	struct name name;
	target_set authoritative; /* have the zone, and have responded */
	target_set having; /* subset of authoritative: have records */
	struct record_lines targets[CONF_TARGETS_MAX];

	/* These come from the first target in "having". */
	struct addr *addresses;
	size_t naddresses;
	struct name ptr, cname; /* len 0: none */
	uint32_t dhcid_type; /* as in struct problem */
	bool has_dhcpd_txt; /* ISC dhcpd has registered the name */
	uint16_t last_type; /* of the last record that was found */

	/* These come from the stamps of a synced zone. */
	uint64_t changed_s; /* Unix time of the last update; 0: unknown */
	bool is_edited; /* the last change was an edit by hand instead */
	target_set pinned; /* doc/design/SYNC.md 2, rule 8 */
	struct lookup_difference difference; /* if the targets differ */
	/* The records that an edit has removed from the edit source, and those
	 * that it has added, if that is not copied yet. They are empty at a
	 * pinned name, and at that of a DHCP client. */
	struct record_lines removed, added;
	/* The edit source, if it has missed an update in which the targets
	 * differ. An edit of that RRset cannot be seen, but may be copied. */
	target_set stale_source;
	bool is_leased; /* has a DHCID, other than on a target that is behind */
};

/*
 * Queries the session's targets for records->name, which is in lower case.
 * Records that a wildcard supplies count as none. A target that fails or lacks
 * the zone is left out of records->authoritative. Blocks, and changes
 * session->zone.
 */
void lookup_records_query(struct session *session,
    struct lookup_records *records);
/* Frees what lookup_records_query() has allocated, and zeroes records. */
void lookup_records_free(struct lookup_records *records);
/* Returns the type of a line of struct record_lines. */
uint16_t lookup_records_line_type(const char *line);
/* Returns whether a set has a record of this type. */
bool lookup_records_have_type(const struct record_lines *set, uint16_t type);
/* Returns whether all authoritative targets have the same records. */
bool lookup_records_are_equal(const struct lookup_records *records);
/* Returns whether the name has this address on the first target that has any
 * records for it. */
bool lookup_records_have_address(const struct lookup_records *records,
    const struct addr *address);
/* Returns whether any target has a PTR record with this lower-case name. */
bool lookup_records_have_ptr(const struct lookup_records *records,
    const struct name *name);

#endif
