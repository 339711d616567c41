/* SPDX-License-Identifier: ISC */
#include "muxctl/leases/rules/finding.h"

#include <assert.h>

#include "lib/dns/dns.h"
#include "lib/dns/reverse.h"
#include "muxctl/model/array.h"

static const struct {
	enum finding_verdict verdict;
	const char *text;
} reasons[] = {
    [REASON_ENDED] = {VERDICT_STALE, "its lease has ended"},
    [REASON_REASSIGNED] = {VERDICT_STALE,
	"the address is now leased under another name"},
    [REASON_LONE_DHCID] = {VERDICT_STALE,
	"only this record is left of a lease"},
    [REASON_NO_LEASE] = {VERDICT_UNLEASED, "Kea does not know its lease"},
    [REASON_OTHER_LEASE] = {VERDICT_UNLEASED,
	"the address has another lease, but the record may be in use"},
    [REASON_OLDER_LEASE] = {VERDICT_UNLEASED,
	"its lease has ended, but the record is newer, and may be in use"},
    [REASON_ABSENT] = {VERDICT_MISSING,
	"it has a lease, but lacks these records"},
    [REASON_NO_REVERSE_ZONE] = {VERDICT_MISSING,
	"the address has no reverse zone, so Kea may discard its update; add "
	"the zone, or turn off \"ddns-send-updates\" there"},
    [REASON_PREVIOUS_ADDRESS] = {VERDICT_MISSING,
	"the name still has the host's previous address"},
    [REASON_STATIC_NAME] = {VERDICT_TAKEN, "the name is static"},
    [REASON_OTHER_CLIENT] = {VERDICT_TAKEN, "another client has the name"},
    [REASON_OTHER_ADDRESS] = {VERDICT_TAKEN, "the name has another address"},
    [REASON_OTHER_PTR] = {VERDICT_TAKEN,
	"the address has a PTR record that must not be replaced"},
    [REASON_RIVAL] = {VERDICT_TAKEN, "another lease wants the name"},
    [REASON_BLOCKED_NAME] = {VERDICT_TAKEN,
	"the name has an unleased address; delete that if it is not in use"},
    [REASON_BLOCKED_PTR] = {VERDICT_TAKEN,
	"the address has an unleased PTR record; delete that if it is not in "
	"use"},
    [REASON_INVALID_NAME] = {VERDICT_SKIPPED,
	"the host name is invalid, or has no domain"},
    [REASON_NO_ZONE] = {VERDICT_SKIPPED,
	"Kea's key cannot register a host in this domain"},
    [REASON_UNLISTED_ZONE] = {VERDICT_SKIPPED,
	"the configuration does not list its forward or reverse zone"},
    [REASON_DISABLED_ZONE] = {VERDICT_SKIPPED,
	"its forward or reverse zone is disabled, or could not be read"},
};

enum finding_verdict
finding_verdict(enum finding_reason reason)
{
	assert(reason < REASON_CORRECT);
	return reasons[reason].verdict;
}

const char *
finding_reason_text(enum finding_reason reason)
{
	assert(reason < REASON_CORRECT);
	return reasons[reason].text;
}

bool
finding_is_obsolete(const struct finding *finding, bool is_forced)
{
	enum finding_verdict verdict = finding_verdict(finding->reason);

	return verdict == VERDICT_STALE ||
	       (verdict == VERDICT_UNLEASED && is_forced);
}

size_t
finding_count_obsolete(const struct finding_list *list, bool is_forced)
{
	size_t count = 0, i;

	for (i = 0; i < list->count; i++)
		count += finding_is_obsolete(&list->findings[i], is_forced);
	return count;
}

bool
finding_has_blocked(const struct finding_list *list)
{
	size_t i;

	for (i = 0; i < list->count; i++) {
		if (list->findings[i].reason == REASON_BLOCKED_NAME ||
		    list->findings[i].reason == REASON_BLOCKED_PTR)
			return true;
	}
	return false;
}

uint16_t
finding_address_type(const struct addr *address)
{
	return address->sa.sa_family == AF_INET ? TYPE_A : TYPE_AAAA;
}

struct finding
finding_for_lease(const struct lease *lease, bool is_ptr)
{
	return (struct finding){.reason = REASON_ABSENT,
	    .type = is_ptr ? TYPE_PTR : finding_address_type(&lease->address),
	    .host = lease->name,
	    .address = lease->address};
}

struct rr
finding_record(const struct finding *finding)
{
	struct rr rr = {
	    .owner = finding->host, .type = finding->type, .class = CLASS_IN};
	const struct addr *address = &finding->address;

	if (rr.type == TYPE_A) {
		rd_init(&rr.rdata, (const uint8_t *)&address->in.sin_addr,
		    sizeof(address->in.sin_addr));
	} else if (rr.type == TYPE_AAAA) {
		rd_init(&rr.rdata, address->in6.sin6_addr.s6_addr,
		    sizeof(address->in6.sin6_addr));
	} else if (rr.type == TYPE_PTR) {
		rr.owner = reverse_name(address);
		rd_init(&rr.rdata, finding->host.data, finding->host.len);
	} else {
		rd_init(&rr.rdata, finding->dhcid.rdata, LEASE_DHCID_LEN);
	}
	return rr;
}

/* Sorts alphabetically, by skipping the length of the first label. */
static int
compare_hosts(const struct finding *first, const struct finding *second)
{
	size_t len = first->host.len < second->host.len ? first->host.len
							: second->host.len;
	int order =
	    memcmp(first->host.data + 1, second->host.data + 1, len - 1);

	if (order == 0)
		order = name_cmp(&first->host, &second->host);

	return order != 0 ? order : addr_cmp(&first->address, &second->address);
}

bool
finding_is_same_host(const struct finding *first, const struct finding *second)
{
	return compare_hosts(first, second) == 0 &&
	       first->reason == second->reason;
}

static int
compare_findings(const void *left, const void *right)
{
	const struct finding *first = left, *second = right;
	int order = compare_hosts(first, second);

	if (order == 0)
		order = (int)first->reason - (int)second->reason;
	/* A host has one type of address record, which precedes the PTR. */
	if (order == 0)
		order = (first->type == TYPE_PTR) - (second->type == TYPE_PTR);
	if (order == 0)
		order = memcmp(&first->dhcid, &second->dhcid, LEASE_DHCID_LEN);
	return order;
}

bool
finding_add(struct finding_list *list, const struct finding *finding)
{
	struct finding *grown =
	    array_grow(list->findings, list->count, sizeof(*grown));

	if (grown == NULL)
		return false;
	list->findings = grown;
	list->findings[list->count++] = *finding;
	return true;
}

void
finding_sort(struct finding_list *list)
{
	struct finding *findings = list->findings;
	size_t count = 0, i;

	array_sort(findings, list->count, sizeof(*findings), compare_findings);
	for (i = 0; i < list->count; i++) {
		if (count == 0 ||
		    compare_findings(&findings[count - 1], &findings[i]) != 0)
			findings[count++] = findings[i];
	}
	list->count = count;
}

/* Returns the first finding that does not sort before key, or NULL. */
static const struct finding *
find_from(const struct finding_list *list, const struct finding *key)
{
	size_t i = array_find(key, list->findings, list->count, sizeof(*key),
	    compare_findings);

	return i < list->count ? &list->findings[i] : NULL;
}

void
finding_intersect(struct finding_list *list, const struct finding_list *other)
{
	size_t count = 0, i;

	for (i = 0; i < list->count; i++) {
		const struct finding *own = &list->findings[i];
		const struct finding *found = find_from(other, own);

		if (found != NULL && compare_findings(own, found) == 0)
			list->findings[count++] = *own;
	}
	list->count = count;
}

const struct finding *
finding_of_lease(const struct finding_list *list, const struct lease *lease)
{
	/* This has the first of the reasons about a record that is lacking. */
	struct finding key = finding_for_lease(lease, false);
	const struct finding *found = find_from(list, &key);

	return found != NULL && compare_hosts(&key, found) == 0 ? found : NULL;
}
