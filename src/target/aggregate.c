/* SPDX-License-Identifier: ISC */
#include "target/aggregate.h"

/*
 * The first RCODE of its list that any target gave is the answer. If one
 * target says YXDOMAIN to an Add, kea-dhcp-ddns hears YXDOMAIN, and sends the
 * Replace that all of them accept. REST stands for the answers to
 * prerequisites that a list does not name.
 */
#define REST 0xfe
#define LIST_END 0xff

static const uint8_t precedence[][5] = {
    [KIND_PLAIN] = {RCODE_NOERROR, LIST_END},
    [KIND_ADD] = {RCODE_YXDOMAIN, REST, RCODE_NOERROR, LIST_END},
    [KIND_REPLACE] = {RCODE_NXRRSET, RCODE_NXDOMAIN, REST, RCODE_NOERROR,
	LIST_END},
    [KIND_REMOVE_ADDRESS] = {RCODE_NOERROR, RCODE_NXRRSET, REST, LIST_END},
    [KIND_REMOVE_NAME] = {RCODE_NOERROR, RCODE_NXRRSET, RCODE_YXRRSET, REST,
	LIST_END},
    [KIND_OTHER] = {REST, RCODE_NOERROR, LIST_END},
};

enum outcome_class
aggregate_classify(unsigned rcode, enum update_kind kind)
{
	switch (rcode) {
	case RCODE_NOERROR:
		return OUTCOME_APPLIED;
	case RCODE_YXDOMAIN:
	case RCODE_YXRRSET:
	case RCODE_NXDOMAIN:
	case RCODE_NXRRSET:
		/* Without a prerequisite there is nothing to answer so. */
		return kind == KIND_PLAIN ? OUTCOME_REFUSED
					  : OUTCOME_PREREQUISITE;
	case RCODE_FORMERR:
	case RCODE_NOTIMP:
	case RCODE_REFUSED:
	case RCODE_NOTAUTH:
	case RCODE_NOTZONE:
		return OUTCOME_REFUSED;
	default:
		/* Knot fails a whole bulk of updates with SERVFAIL, PowerDNS a
		 * transaction that met another, BIND after a reload: the next
		 * try may well succeed. */
		return OUTCOME_FAILED;
	}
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
    const struct outcome outcomes[CONF_TARGETS_MAX], uint32_t set)
{
	const uint8_t *list = precedence[kind], *entry;
	size_t i;

	for (entry = list; *entry != LIST_END; entry++) {
		for (i = 0; targets_any_from(set, i); i++) {
			uint8_t rcode = outcomes[i].rcode;

			if ((set >> i & 1) != 0 &&
			    (*entry == REST ? !is_listed(list, rcode)
					    : *entry == rcode))
				return (enum rcode)rcode;
		}
	}
	return RCODE_SERVFAIL;
}
