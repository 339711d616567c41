/* SPDX-License-Identifier: ISC */
#include "muxctl/probe_policy.h"

#include "lib/dns/reverse.h"
#include "lib/dns/text.h"
#include "lib/request/acl.h"
#include "sync/rules/metadata.h"

/* The wildcard label in wire format, and a host's label to replace it. */
#define WILDCARD "\1*"
#define TEST_LABEL "\016ddns-mux-probe"
#define LEN(label) (sizeof(label) - 1)

/* The test of one zone on one server. */
struct test {
	struct probe_client *client;
	const struct name *zone;
	struct rr rr; /* the owner and the type of the last update */
};

/* Replaces a pattern's wildcard: with the zone if it is the last of several
 * labels, and otherwise with a name in it. Returns whether the result is in the
 * zone. */
static bool
expand_pattern(const struct name *pattern, const struct name *zone,
    struct name *owner)
{
	const uint8_t *label;
	struct wr writer;

	wr_init(&writer, owner->data, sizeof(owner->data));
	for (label = pattern->data; *label != 0; label += *label + 1) {
		bool is_last = label[*label + 1] == 0;

		if (memcmp(label, WILDCARD, LEN(WILDCARD)) != 0) {
			wr_bytes(&writer, label, *label + 1u);
			continue;
		}
		if (!is_last || label == pattern->data)
			wr_bytes(&writer, TEST_LABEL, LEN(TEST_LABEL));
		if (is_last)
			wr_bytes(&writer, zone->data, zone->len - 1u);
	}
	wr_u8(&writer, 0);
	owner->len = (uint8_t)writer.pos;
	return wr_ok(&writer) && name_is_subdomain(owner, zone);
}

/* Sets owner to the nth name that the key allows in the zone: for 0 that of any
 * host, and then one for each pattern. Returns false if there is none. */
static bool
find_owner(const struct conf_client *key, const struct name *zone, size_t nth,
    struct name *owner)
{
	static const struct name any = {sizeof(WILDCARD), WILDCARD};

	return expand_pattern(nth > 0 ? &key->names.names[nth - 1] : &any, zone,
		   owner) &&
	       acl_allows_name(key, owner);
}

static bool
has_name(const struct conf_client *key, const struct name *zone)
{
	struct name owner;
	size_t i;

	for (i = 0; i <= key->names.count; i++) {
		if (find_owner(key, zone, i, &owner))
			return true;
	}
	return false;
}

static bool
lists_type(const struct conf_client *key, uint16_t type)
{
	size_t i;

	for (i = 0; i < key->types.count; i++) {
		if (key->types.types[i] == type)
			return true;
	}
	return false;
}

static bool
is_for_leases(const struct conf_client *key)
{
	return key->leases_only || lists_type(key, TYPE_DHCID);
}

/* Returns Kea's key, or else the first key of the zone, or else NULL. */
static const struct conf_client *
choose_key(const struct conf *conf, const struct name *zone)
{
	const struct conf_client *key, *chosen = NULL;

	for (key = conf->clients; key < conf->clients + conf->nclients; key++) {
		if (!zone_set_covers(&key->zones, zone) || !has_name(key, zone))
			continue;
		if (is_for_leases(key))
			return key;
		if (chosen == NULL)
			chosen = key;
	}
	return chosen;
}

/* Adds an update that changes nothing: it deletes an RRset, provided that there
 * is none (RFC 2136 2.4.3, 2.5.2). */
static void
add_deletion(struct builder *builder, struct rr rr)
{
	rd_init(&rr.rdata, rr.owner.data, 0);
	rr.class = CLASS_NONE;
	builder_add(builder, MSG_PREREQ, &rr);
	rr.class = CLASS_ANY;
	builder_add(builder, MSG_UPDATE, &rr);
}

/* BIND allows any deletion of absent PTR records. So this update adds one,
 * provided that it is already there (RFC 2136 2.4.2, 2.5.1). */
static void
add_ptr(struct builder *builder, struct rr rr)
{
	static const uint8_t target[] = TEST_LABEL "\007invalid";

	rd_init(&rr.rdata, target, sizeof(target));
	rr.class = CLASS_IN;
	builder_add(builder, MSG_PREREQ, &rr);
	builder_add(builder, MSG_UPDATE, &rr);
}

static bool
is_refused(struct test *test, uint16_t type)
{
	uint8_t wire[DNS_MSG_MAX];
	struct builder builder;
	struct request request;
	struct probe_step step;

	builder_init(&builder, wire, OPCODE_UPDATE, test->zone, TYPE_SOA);
	test->rr.type = type;
	if (type == TYPE_PTR)
		add_ptr(&builder, test->rr);
	else
		add_deletion(&builder, test->rr);
	(void)metadata_end_request(&builder, &request);
	step = probe_client_exchange(test->client, &request);
	/* Knot returns NOTAUTH if its ACL denies the name or the type. */
	return step.has_response &&
	       (step.rcode == RCODE_REFUSED || step.rcode == RCODE_NOTAUTH);
}

/* A lease needs its DHCID record, and a PTR record or one kind of address. Any
 * zone can have the PTR records of a classless delegation (RFC 2317 5.2). */
static bool
refuses_lease(struct test *test)
{
	if (is_refused(test, TYPE_DHCID))
		return true;
	if (reverse_is_zone(test->zone))
		return is_refused(test, TYPE_PTR);
	if (!is_refused(test, TYPE_A) || !is_refused(test, TYPE_AAAA) ||
	    !is_refused(test, TYPE_PTR))
		return false;
	test->rr.type = TYPE_A; /* which most sites need */
	return true;
}

/* Tests the records of a lease if the key allows those, and otherwise the first
 * type of data that it lists. */
static bool
refuses_owner(struct test *test, const struct conf_client *key)
{
	size_t i;

	if (is_for_leases(key) || key->types.count == 0 ||
	    lists_type(key, CONF_TYPES_DEFAULT))
		return refuses_lease(test);
	for (i = 0; i < key->types.count; i++) {
		uint16_t type = key->types.types[i];

		if (type != TYPE_ANY && type != TYPE_AXFR)
			return is_refused(test, type);
	}
	return false;
}

enum probe_policy_result
probe_policy_test(struct probe_client *client, const struct conf *conf,
    const struct name *zone, struct sbuf *text)
{
	const struct conf_client *key = choose_key(conf, zone);
	struct test test = {.client = client, .zone = zone};
	char owner[NAME_TEXT_MAX], type[TYPE_TEXT_MAX];
	size_t i;

	for (i = 0; key != NULL && i <= key->names.count; i++) {
		if (!find_owner(key, zone, i, &test.rr.owner) ||
		    !refuses_owner(&test, key))
			continue;
		sbuf_addf(text,
		    "updates of %.300s %s are refused; check its update "
		    "policy, or "
		    "narrow the client key's \"names\" and \"types\"",
		    name_text(&test.rr.owner, owner),
		    type_text(test.rr.type, type));
		return is_for_leases(key) ? POLICY_REFUSES_LEASES
					  : POLICY_NARROW;
	}
	return POLICY_ALLOWS;
}
