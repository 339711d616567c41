/* SPDX-License-Identifier: ISC */
#include "lib/forward/aggregate.h"

#include "lib/counters/counters.h"

/*
 * RCODE precedence per kind: the first entry that any target returned wins. For
 * example, if one target returns YXDOMAIN to an Add, kea-dhcp-ddns receives it
 * and sends a Replace, which all targets accept. UNLISTED matches any RCODE
 * that is not in the list.
 */
#define UNLISTED 0xfe
#define LIST_END 0xff

static const uint8_t precedence[][5] = {
    [KIND_PLAIN] = {RCODE_NOERROR, LIST_END},
    [KIND_ADD] = {RCODE_YXDOMAIN, UNLISTED, RCODE_NOERROR, LIST_END},
    [KIND_REPLACE] = {RCODE_NXRRSET, RCODE_NXDOMAIN, UNLISTED, RCODE_NOERROR,
	LIST_END},
    [KIND_REMOVE_ADDRESS] = {RCODE_NOERROR, RCODE_NXRRSET, UNLISTED, LIST_END},
    /*
     * Let Kea go on to the PTR record only if some target has deleted the name,
     * or none has an address there. Suppose that only A has a static name: B's
     * NXRRSET would make Kea delete its PTR record.
     * Test: test_static_name_on_one_server_keeps_its_ptr_record.
     */
    [KIND_REMOVE_NAME] = {RCODE_NOERROR, RCODE_YXRRSET, RCODE_NXRRSET, UNLISTED,
	LIST_END},
    [KIND_OTHER] = {UNLISTED, RCODE_NOERROR, LIST_END},
};

enum outcome_class
aggregate_classify(unsigned rcode, enum update_kind kind)
{
	/* Such an RCODE is unexpected if there are no prerequisites. */
	if (dns_is_prereq_failure(rcode))
		return kind == KIND_PLAIN ? OUTCOME_REFUSED
					  : OUTCOME_PREREQUISITE;
	switch (rcode) {
	case RCODE_NOERROR:
		return OUTCOME_APPLIED;
	case RCODE_FORMERR:
	case RCODE_NOTIMP:
	case RCODE_REFUSED:
	case RCODE_NOTAUTH:
	case RCODE_NOTZONE:
		return OUTCOME_REFUSED;
	default:
		/* SERVFAIL is often transient: a failed batch in Knot, a
		 * transaction conflict in PowerDNS, a reload in BIND. */
		return OUTCOME_FAILED;
	}
}

target_set
aggregate_in_class(const struct outcome outcomes[CONF_TARGETS_MAX],
    target_set targets, enum outcome_class class)
{
	target_set matching = TARGETS_EMPTY;
	size_t t;

	TARGETS_FOREACH (t, targets) {
		if (outcomes[t].class == class)
			targets_add(&matching, t);
	}
	return matching;
}

bool
aggregate_is_timeout(const struct outcome *outcome)
{
	return outcome->cause == TSTAT_TIMEOUT ||
	       outcome->cause == TSTAT_OVERLOADED;
}

static bool
is_listed(const uint8_t *list, uint8_t rcode)
{
	while (*list != LIST_END && *list != rcode)
		list++;
	return *list == rcode;
}

enum rcode
aggregate_rcode(enum update_kind kind,
    const struct outcome outcomes[CONF_TARGETS_MAX], target_set targets)
{
	const uint8_t *list = precedence[kind], *entry;
	size_t i;

	for (entry = list; *entry != LIST_END; entry++) {
		TARGETS_FOREACH (i, targets) {
			uint8_t rcode = outcomes[i].rcode;

			if (*entry == UNLISTED ? !is_listed(list, rcode)
					       : *entry == rcode)
				return (enum rcode)rcode;
		}
	}
	return RCODE_SERVFAIL;
}
