/* SPDX-License-Identifier: ISC */
#include "muxctl/lookup_verdict.h"

#include "lib/dns/text.h"
#include "lib/request/acl.h"

/* Identifier types of a DHCID (RFC 4701 3.3). */
enum { DHCID_HARDWARE_ADDRESS, DHCID_CLIENT_ID, DHCID_DUID };

const struct lookup_records *
lookup_verdict_subject(const struct host *h)
{
	return h->forward.name.len > 0 ? &h->forward : &h->reverses[0];
}

bool
lookup_verdict_is_equal(const struct host *h)
{
	size_t i;

	for (i = 0; i < h->nreverses; i++) {
		if (!lookup_records_are_equal(&h->reverses[i]))
			return false;
	}
	return lookup_records_are_equal(&h->forward);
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
is_registered(const struct host *h)
{
	const struct lookup_records *forward = &h->forward;

	if (has_address(&h->address))
		return lookup_records_have_address(forward, &h->address);
	/* An incomplete removal leaves only the DHCID (RFC 4703 5.5). */
	if (forward->dhcid_type != PROBLEM_NO_DHCID)
		return forward->naddresses > 0 || forward->ptr.len > 0;
	return forward->having != 0;
}

/* Returns whether a failed update still explains the state of the host. */
static bool
is_unresolved(const struct host *h, const struct problem_entry *e)
{
	const struct lookup_records *subject = lookup_verdict_subject(h);

	if (e->cause == PROBLEM_EDIT_UNDONE ||
	    !name_eq(&e->name, &subject->name))
		return false;
	if (has_address(&h->address) && has_address(&e->address) &&
	    addr_cmp(&h->address, &e->address) != 0)
		return false;
	/* The owner's renewals change a name, but leave it taken. */
	if (e->cause != STAT_NAME_TAKEN && e->at_s < subject->changed_s)
		return false;
	if (!is_registered(h))
		return true;
	return has_address(&e->address) &&
	       !lookup_records_have_address(subject, &e->address) &&
	       e->at_s + HOST_PROBLEM_AGE_MAX_S > h->now_s;
}

static enum lookup_verdict
describe_taken(const struct lookup_records *owner,
    const struct problem_entry *e, struct sbuf *text)
{
	char address[ADDR_TEXT_MAX];
	bool is_static = owner->dhcid_type == PROBLEM_NO_DHCID;

	sbuf_addf(text, " is taken by %s",
	    is_static ? "a static record" : "another client");
	if (has_address(&e->address))
		sbuf_addf(text, ", so %s did not get it",
		    addr_host_text(&e->address, address));
	if (is_static)
		return HOST_TAKEN_BY_STATIC;
	if (e->dhcid_type != PROBLEM_NO_DHCID &&
	    e->dhcid_type != owner->dhcid_type)
		sbuf_addf(text,
		    "; this may be one host with DHCPv4 and DHCPv6, because "
		    "the owner is known by its %s and the request had a %s",
		    lookup_verdict_dhcid_text(owner->dhcid_type),
		    lookup_verdict_dhcid_text(e->dhcid_type));
	return HOST_TAKEN_BY_CLIENT;
}

static enum lookup_verdict
describe_failure(const struct lookup_records *subject,
    const struct problem_entry *e, struct sbuf *text)
{
	if (e->cause == STAT_NAME_TAKEN && subject->having != 0)
		return describe_taken(subject, e, text);
	if (e->cause == STAT_NAME_TAKEN) {
		sbuf_add(text, " is not registered: it was taken at the time "
			       "of the request");
		return HOST_FAILED;
	}
	if (e->cause == STAT_TARGET_REJECTED) {
		sbuf_addf(text, " was rejected: %s", e->reason);
		return HOST_REJECTED;
	}
	sbuf_addf(text, " could not be updated: %s", e->reason);
	if (e->cause == STAT_UNKNOWN_ZONE)
		return HOST_NO_ZONE;
	if (e->cause == STAT_ZONE_DENIED || e->cause == STAT_NAME_DENIED)
		return HOST_NO_KEY;
	return HOST_FAILED;
}

static void
describe_registered(const struct host *h, struct sbuf *text)
{
	sbuf_add(text, " is registered");
	if (h->forward.dhcid_type == PROBLEM_NO_DHCID)
		sbuf_add(text, " as a static name");
	if (!lookup_verdict_is_equal(h))
		sbuf_add(text, ", but the name servers differ: see "
			       "\"ddns-muxctl status\"");
	else if (h->silent != 0)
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
    const struct host *h, const struct conf *conf, struct sbuf *text)
{
	const struct lookup_records *subject = lookup_verdict_subject(h);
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
	if (subject == &h->forward && has_address(&h->address))
		sbuf_addf(text, " does not have the address %s",
		    addr_host_text(&h->address, address));
	else
		sbuf_add(text, " is not registered");
	sbuf_add(text,
	    h->has_history
		? ", and ddns-mux knows of no failed update of it: look at "
		  "\"ddns-muxctl status\" and Kea's log"
		: ", and ddns-mux does not respond: start it, and look at "
		  "Kea's log");
	return HOST_UNKNOWN;
}

enum lookup_verdict
lookup_verdict_judge(
    const struct host *h, const struct conf *conf, struct sbuf *text)
{
	const struct lookup_records *subject = lookup_verdict_subject(h);
	char name[NAME_TEXT_MAX];
	size_t i;

	sbuf_add(text, name_text(&subject->name, name));
	for (i = 0; i < h->problems.count; i++) {
		if (is_unresolved(h, &h->problems.entries[i]))
			return describe_failure(
			    subject, &h->problems.entries[i], text);
	}
	if (!is_registered(h))
		return describe_absent(h, conf, text);
	describe_registered(h, text);
	return HOST_REGISTERED;
}
