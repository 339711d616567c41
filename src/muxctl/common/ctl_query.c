/* SPDX-License-Identifier: ISC */
#include "muxctl/common/ctl_query.h"

#include <stdlib.h>

#include "lib/dns/typed_name.h"

/* Sends an SOA query, or an update without records, for a zone of this name.
 * Returns the result of session_exchange(). */
static int
ask(struct session *session, size_t target, const struct name *name,
    unsigned opcode)
{
	const struct name *zone = session->zone;

	session->zone = name;
	(void)session_request(session, opcode);
	session->zone = zone;
	return session_exchange(session, target);
}

/*
 * Returns whether a name is no zone, after its SOA query has had this RCODE and
 * no SOA record. SERVFAIL can mean a zone that is not loaded. But a BIND that
 * also resolves sends it for any name that is not in its cache, since 9.21.26.
 * An update tells them apart (RFC 2136 3.1.2); PowerDNS may refuse that.
 */
static bool
is_no_zone(struct session *session, size_t target, const struct name *name,
    int rcode)
{
	if (rcode != RCODE_SERVFAIL)
		return rcode != RCODE_NOTAUTH;
	/* PowerDNS fails any request with unusual characters in its name. */
	if (typed_name_needs_escape(name))
		return true;
	rcode = ask(session, target, name, OPCODE_UPDATE);
	return rcode == RCODE_NOTAUTH || rcode == RCODE_REFUSED;
}

/* Returns the next name that may be the zone, after the response to an SOA
 * query: the zone of a negative answer (RFC 2308 3), or else the parent. */
static struct name
find_next(const struct session *session, struct name name)
{
	struct rd answers = session_section(session, MSG_ANSWER);
	struct rd authority = session_section(session, MSG_AUTHORITY);
	struct rr rr;

	name_remove_label(&name);
	if (!rr_read(&answers, &rr) && rr_read(&authority, &rr) &&
	    rr.type == TYPE_SOA && name_is_subdomain(&name, &rr.owner))
		return rr.owner;
	return name;
}

enum ctl_query_place
ctl_query_zone(struct session *session, size_t target, const struct name *name,
    struct name *zone)
{
	struct name candidate = *name, next;
	bool is_answered = false;
	struct rr rr;

	zone->len = 0;
	for (; !name_is_root(&candidate); candidate = next) {
		int rcode = ask(session, target, &candidate, OPCODE_QUERY);

		if (!session_is_rcode(rcode))
			return PLACE_UNKNOWN;
		if (candidate.len == name->len)
			is_answered = msg_find_answer(session->response,
					  session->response_len,
					  &rr) != MSG_ANSWER_FAILED;
		if (msg_shows_zone(session->response, session->response_len)) {
			*zone = candidate;
			name_lower(zone);
			return is_answered ? PLACE_SERVED : PLACE_HIDDEN;
		}
		next = find_next(session, candidate);
		if (!is_no_zone(session, target, &candidate, rcode))
			return PLACE_UNKNOWN;
	}
	return PLACE_NOWHERE;
}

bool
ctl_query_is_referral(const struct session *session, size_t target)
{
	struct msg msg;

	return targets_contain(session->targets, target) &&
	       msg_parse(session->response, session->response_len, &msg) ==
		   MSG_OK &&
	       DNS_RCODE(msg.flags) == RCODE_NOERROR &&
	       msg.counts[MSG_AUTHORITY] > 0;
}

void
ctl_query_store(struct session *session, size_t target, const struct rr *rr,
    struct node *node)
{
	struct node_record *record = node_add(node, rr);

	if (record != NULL)
		targets_add(&record->targets, target);
	else
		session_fail(session, target,
		    "the name has a malformed record, or more than %d",
		    NODE_RECORDS_MAX);
}

bool
ctl_query_random_child(const struct name *name, struct name *child)
{
	char text[sizeof("01234567.") + NAME_TEXT_MAX], buf[NAME_TEXT_MAX];

	snprintf(text, sizeof(text), "%08x.%s", (unsigned)arc4random(),
	    name_text(name, buf));
	return name_from_text(text, child);
}
