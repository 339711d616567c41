/* SPDX-License-Identifier: ISC */
#include "muxctl/probe_policy.h"

#include "lib/dns/text.h"
#include "sync/rules/metadata.h"

/* The wildcard label in wire format, and a host's label to replace it. */
#define WILDCARD "\1*"
#define TEST_LABEL "\016ddns-mux-probe"
#define LEN(label) (sizeof(label) - 1)

/* An RRset that a client key may change. */
struct sample {
	struct rr rr; /* only its owner and type */
	bool is_for_leases;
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

static bool
choose_owner(const struct conf_client *key, const struct name *zone,
    struct name *owner)
{
	static const struct name any = {sizeof(WILDCARD), WILDCARD};
	size_t i;

	for (i = 0; i < key->names.count; i++) {
		if (expand_pattern(&key->names.names[i], zone, owner))
			return true;
	}
	return key->names.count == 0 && expand_pattern(&any, zone, owner);
}

/* Prefers DHCID, which Kea writes in all zones. Returns false if the key has no
 * type of data. */
static bool
choose_type(const struct conf_client *key, struct sample *sample)
{
	bool has_default = key->types.count == 0, has_type = false;
	size_t i;

	sample->is_for_leases = key->leases_only;
	for (i = 0; i < key->types.count; i++) {
		uint16_t type = key->types.types[i];

		has_default |= type == CONF_TYPES_DEFAULT;
		sample->is_for_leases |= type == TYPE_DHCID;
		if (!has_type && type != TYPE_ANY && type != TYPE_AXFR) {
			sample->rr.type = type;
			has_type = true;
		}
	}
	if (has_default || sample->is_for_leases)
		sample->rr.type = TYPE_DHCID;
	return has_default || has_type;
}

/* Takes the sample from Kea's key, or else from the first key of the zone.
 * Returns false if there is none. */
static bool
choose_sample(const struct conf *conf, const struct name *zone,
    struct sample *chosen)
{
	bool is_chosen = false;
	size_t i;

	for (i = 0; i < conf->nclients; i++) {
		const struct conf_client *key = &conf->clients[i];
		struct sample sample = {.is_for_leases = false};

		if (!zone_set_covers(&key->zones, zone) ||
		    !choose_type(key, &sample) ||
		    !choose_owner(key, zone, &sample.rr.owner))
			continue;
		if (!is_chosen || sample.is_for_leases)
			*chosen = sample;
		is_chosen = true;
		if (sample.is_for_leases)
			break;
	}
	return is_chosen;
}

/* Deletes the RRset, provided that it does not exist (RFC 2136 2.4.3, 2.5.2).
 */
static struct probe_step
delete_nothing(struct probe_client *client, const struct name *zone,
    struct rr rr)
{
	uint8_t wire[DNS_MSG_MAX];
	struct builder builder;
	struct request request;

	builder_init(&builder, wire, OPCODE_UPDATE, zone, TYPE_SOA);
	rd_init(&rr.rdata, wire, 0);
	rr.class = CLASS_NONE;
	builder_add(&builder, MSG_PREREQ, &rr);
	rr.class = CLASS_ANY;
	builder_add(&builder, MSG_UPDATE, &rr);
	(void)metadata_end_request(&builder, &request);
	return probe_client_exchange(client, &request);
}

enum probe_policy_result
probe_policy_test(struct probe_client *client, const struct conf *conf,
    const struct name *zone, struct sbuf *text)
{
	char owner[NAME_TEXT_MAX], type[TYPE_TEXT_MAX];
	struct probe_step step;
	struct sample sample;

	if (!choose_sample(conf, zone, &sample))
		return POLICY_ALLOWS;
	step = delete_nothing(client, zone, sample.rr);
	/* Knot returns NOTAUTH if its ACL denies the name or the type. */
	if (!step.has_response ||
	    (step.rcode != RCODE_REFUSED && step.rcode != RCODE_NOTAUTH))
		return POLICY_ALLOWS;
	sbuf_addf(text,
	    "updates of %.300s %s are refused; check its update policy, or "
	    "narrow the client key's \"names\" and \"types\"",
	    name_text(&sample.rr.owner, owner),
	    type_text(sample.rr.type, type));
	return sample.is_for_leases ? POLICY_REFUSES_LEASES : POLICY_NARROW;
}
