/* SPDX-License-Identifier: ISC */
/* The differences between the leases and DNS. No I/O. */
#ifndef MUXCTL_LEASES_RULES_FINDING_H
#define MUXCTL_LEASES_RULES_FINDING_H

#include "lib/dns/msg.h"
#include "muxctl/leases/rules/lease.h"

/* The verdicts of "ddns-muxctl leases" (ddns-muxctl(8)). */
enum finding_verdict {
	VERDICT_STALE,
	VERDICT_MISSING,
	VERDICT_UNLEASED,
	VERDICT_TAKEN,
	VERDICT_SKIPPED,
	VERDICT_COUNT
};

/* The reason for a verdict; finding.c has the text of each. */
enum finding_reason {
	/* About a record that exists. */
	REASON_ENDED,
	REASON_REASSIGNED,
	REASON_LONE_DHCID,
	REASON_NO_LEASE,
	REASON_OTHER_LEASE,
	REASON_OLDER_LEASE,
	/* About a record that a lease lacks. */
	REASON_ABSENT,
	REASON_NO_REVERSE_ZONE,
	REASON_PREVIOUS_ADDRESS,
	REASON_STATIC_NAME,
	REASON_OTHER_CLIENT,
	REASON_OTHER_ADDRESS,
	REASON_OTHER_PTR,
	REASON_RIVAL,
	REASON_BLOCKED_NAME,
	REASON_BLOCKED_PTR,
	REASON_INVALID_NAME,
	REASON_NO_ZONE,
	REASON_UNLISTED_ZONE,
	REASON_DISABLED_ZONE,
	/* These are not reported, and have no verdict. */
	REASON_CORRECT,
	REASON_UNKNOWN
};

/* One A, AAAA, PTR or DHCID record that needs attention. */
struct finding {
	enum finding_reason reason;
	uint16_t type;
	struct name host; /* the owner, or the RDATA of a PTR record */
	struct addr address; /* zeroed for a DHCID record */
	struct dhcid dhcid; /* beside a record that exists; else zeroed */
	bool frees_name; /* the deletions leave only that DHCID at the owner */
};

/* Findings. Zeroed memory is empty; the caller frees the array. */
struct finding_list {
	struct finding *findings;
	size_t count;
};

/* Returns the verdict that follows from a reason. */
enum finding_verdict finding_verdict(enum finding_reason reason);
/* Returns a reason in plain words, as a static string. */
const char *finding_reason_text(enum finding_reason reason);
/* Returns whether a repair, with or without --force, deletes the record. */
bool finding_is_obsolete(const struct finding *finding, bool is_forced);
/* Returns the number of findings for which finding_is_obsolete() holds. */
size_t finding_count_obsolete(const struct finding_list *list, bool is_forced);
/* Returns whether an unleased record is in the way of any lease. */
bool finding_has_blocked(const struct finding_list *list);
/* Returns the type of the record that has this address: A or AAAA. */
uint16_t finding_address_type(const struct addr *address);
/* Returns a finding that a lease lacks its PTR record, or else its A or AAAA
 * record. */
struct finding finding_for_lease(const struct lease *lease, bool is_ptr);
/* Returns the record, with class IN and TTL 0. Its RDATA points into
 * finding. */
struct rr finding_record(const struct finding *finding);
/* Returns whether both have the same host name, address and reason. */
bool finding_is_same_host(const struct finding *first,
    const struct finding *second);
/* Appends a copy of a finding. Returns false if out of memory. */
bool finding_add(struct finding_list *list, const struct finding *finding);
/* Sorts the findings by host, and removes duplicates. */
void finding_sort(struct finding_list *list);
/* Removes those findings from list that are not in other. Both are sorted. */
void finding_intersect(struct finding_list *list,
    const struct finding_list *other);
/* Returns a finding of a sorted list about a record that this lease lacks, or
 * NULL if there is none. */
const struct finding *finding_of_lease(const struct finding_list *list,
    const struct lease *lease);

#endif
