/* SPDX-License-Identifier: ISC */
#include "muxctl/lookup_verdict.h"

#include "lib/dns/text.h"
#include "lib/request/acl.h"

/* Identifier types of a DHCID (RFC 4701 3.3). */
enum { DHCID_HARDWARE_ADDRESS, DHCID_CLIENT_ID, DHCID_DUID };

const struct lookup_records *
lookup_verdict_subject(const struct host *host)
{
	return host->forward.name.len > 0 ? &host->forward : &host->reverses[0];
}

bool
lookup_verdict_is_equal(const struct host *host)
{
	size_t i;

	for (i = 0; i < host->nreverses; i++) {
		if (!lookup_records_are_equal(&host->reverses[i]))
			return false;
	}
	return lookup_records_are_equal(&host->forward);
}

const char *
lookup_verdict_dhcid_text(uint32_t dhcid_type)
{
	switch (dhcid_type) {
	case DHCID_HARDWARE_ADDRESS:
		return "hardware address";
	case DHCID_CLIENT_ID:
		return "DHCPv4 client identifier";
	case DHCID_DUID:
		return "DUID";
	default:
		return "identifier of an unknown type";
	}
}

static bool
has_address(const struct addr *address)
{
	return address->sa.sa_family != AF_UNSPEC;
}

static bool
is_registered(const struct host *host)
{
	const struct lookup_records *forward = &host->forward;

	if (has_address(&host->address))
		return lookup_records_have_address(forward, &host->address);
	/* An incomplete removal leaves only the DHCID (RFC 4703 5.5). */
	if (forward->dhcid_type != PROBLEM_NO_DHCID)
		return forward->naddresses > 0 || forward->ptr.len > 0;
	return forward->having != 0;
}

/* Returns whether a failed update still explains the state of the host. */
static bool
is_unresolved(const struct host *host, const struct problem_entry *entry)
{
	const struct lookup_records *subject = lookup_verdict_subject(host);

	if (entry->cause == STAT_EDIT_UNDONE ||
	    !name_eq(&entry->name, &subject->name))
		return false;
	if (has_address(&host->address) && has_address(&entry->address) &&
	    addr_cmp(&host->address, &entry->address) != 0)
		return false;
	/* The owner's renewals change a name, but leave it taken. */
	if (entry->cause != STAT_NAME_TAKEN && entry->at_s < subject->changed_s)
		return false;
	if (!is_registered(host))
		return true;
	return has_address(&entry->address) &&
	       !lookup_records_have_address(subject, &entry->address) &&
	       entry->at_s + HOST_PROBLEM_AGE_MAX_S > host->now_s;
}

static enum lookup_verdict
describe_taken(const struct lookup_records *owner,
    const struct problem_entry *entry, struct sbuf *text)
{
	char address[ADDR_TEXT_MAX];
	bool is_static = owner->dhcid_type == PROBLEM_NO_DHCID;

	sbuf_addf(text, " is taken by %s",
	    is_static ? "a static record" : "another client");
	if (has_address(&entry->address))
		sbuf_addf(text, ", so %s did not get it",
		    addr_host_text(&entry->address, address));
	if (is_static)
		return HOST_TAKEN_BY_STATIC;
	if (entry->dhcid_type != PROBLEM_NO_DHCID &&
	    entry->dhcid_type != owner->dhcid_type)
		sbuf_addf(text,
		    "; this may be one host with DHCPv4 and DHCPv6, because "
		    "the owner is known by its %s and the request had a %s",
		    lookup_verdict_dhcid_text(owner->dhcid_type),
		    lookup_verdict_dhcid_text(entry->dhcid_type));
	return HOST_TAKEN_BY_CLIENT;
}

static enum lookup_verdict
describe_failure(const struct lookup_records *subject,
    const struct problem_entry *entry, struct sbuf *text)
{
	if (entry->cause == STAT_NAME_TAKEN && subject->having != 0)
		return describe_taken(subject, entry, text);
	if (entry->cause == STAT_NAME_TAKEN) {
		sbuf_add(text, " is not registered: it was taken at the time "
			       "of the request");
		return HOST_FAILED;
	}
	if (entry->cause == STAT_TARGET_REJECTED) {
		sbuf_addf(text, " was rejected: %s", entry->reason);
		return HOST_REJECTED;
	}
	sbuf_addf(text, " could not be updated: %s", entry->reason);
	if (entry->cause == STAT_UNKNOWN_ZONE)
		return HOST_NO_ZONE;
	if (entry->cause == STAT_ZONE_DENIED ||
	    entry->cause == STAT_NAME_DENIED)
		return HOST_NO_KEY;
	return HOST_FAILED;
}

static void
describe_registered(const struct host *host, struct sbuf *text)
{
	sbuf_add(text, " is registered");
	if (host->forward.dhcid_type == PROBLEM_NO_DHCID)
		sbuf_add(text, " as a static name");
	if (!lookup_verdict_is_equal(host))
		sbuf_add(text, ", but the name servers differ: see "
			       "\"ddns-muxctl status\"");
	else if (host->silent != 0)
		sbuf_add(text, ", but not every name server has responded");
}

static bool
has_key(const struct conf *conf, const struct name *name)
{
	size_t i;

	for (i = 0; i < conf->nclients; i++) {
		if (zone_set_covers(&conf->clients[i].zones, name) &&
		    acl_allows_name(&conf->clients[i], name))
			return true;
	}
	return false;
}

static enum lookup_verdict
describe_absent(
    const struct host *host, const struct conf *conf, struct sbuf *text)
{
	const struct lookup_records *subject = lookup_verdict_subject(host);
	char address[ADDR_TEXT_MAX];

	if (subject->authoritative == 0) {
		sbuf_add(text, " is in no zone of these name servers");
		return HOST_NO_ZONE;
	}
	if (!has_key(conf, &subject->name)) {
		sbuf_add(text, " is not allowed for any key: see \"zones\" and "
			       "\"names\" in incoming_tsig");
		return HOST_NO_KEY;
	}
	if (subject == &host->forward && has_address(&host->address))
		sbuf_addf(text, " does not have the address %s",
		    addr_host_text(&host->address, address));
	else
		sbuf_add(text, " is not registered");
	sbuf_add(text,
	    host->has_history
		? ", and ddns-mux knows of no failed update of it: look at "
		  "\"ddns-muxctl status\" and Kea's log"
		: ", and ddns-mux does not respond: start it, and look at "
		  "Kea's log");
	return HOST_UNKNOWN;
}

enum lookup_verdict
lookup_verdict_judge(
    const struct host *host, const struct conf *conf, struct sbuf *text)
{
	const struct lookup_records *subject = lookup_verdict_subject(host);
	char name[NAME_TEXT_MAX];
	size_t i;

	sbuf_add(text, name_text(&subject->name, name));
	for (i = 0; i < host->problems.count; i++) {
		if (is_unresolved(host, &host->problems.entries[i]))
			return describe_failure(
			    subject, &host->problems.entries[i], text);
	}
	if (!is_registered(host))
		return describe_absent(host, conf, text);
	describe_registered(host, text);
	return HOST_REGISTERED;
}
