/* SPDX-License-Identifier: ISC */
#include "muxctl/leases/evidence.h"

#include "lib/dns/dns.h"
#include "lib/dns/rdata.h"
#include "lib/dns/reverse.h"
#include "muxctl/leases/kea_key.h"

const struct name *
evidence_find_zone(const struct judge *judge, const struct name *name)
{
	const struct name *zone = zone_set_find(&judge->zones, name);

	if (zone == NULL || kea_key_next(judge->conf, zone, name, NULL) == NULL)
		return NULL;
	return zone;
}

struct node
evidence_find_node(const struct judge *judge, struct name name)
{
	struct node node = {.name = name,
	    .zone = evidence_find_zone(judge, &name),
	    .records = snapshot_find(&judge->snapshot, &name)};

	if (node.zone != NULL)
		node.targets =
		    judge->enabled & conf_zone_targets(judge->conf, node.zone);
	return node;
}

struct dhcid
evidence_compute_dhcid(struct judge *judge, const struct lease *lease,
    const struct name *name)
{
	struct dhcid dhcid = {{0}};

	judge->has_failed |= !lease_compute_dhcid(lease, name, &dhcid);
	return dhcid;
}

bool
evidence_identifies(struct judge *judge, const struct dhcid *dhcid,
    const struct lease *lease, const struct name *name)
{
	struct dhcid own = evidence_compute_dhcid(judge, lease, name);

	return memcmp(dhcid, &own, sizeof(own)) == 0;
}

bool
evidence_read_dhcid(const struct node *node, size_t target, struct dhcid *dhcid)
{
	const struct snapshot_record *record =
	    snapshot_sole(node->records, target, TYPE_DHCID);

	if (record == NULL || record->rdata_len != LEASE_DHCID_LEN)
		return false;
	memcpy(dhcid->rdata, record->rdata, LEASE_DHCID_LEN);
	return true;
}

bool
evidence_read_record(const struct node *node,
    const struct snapshot_record *record, struct finding *finding)
{
	struct rd rdata;

	rd_init(&rdata, record->rdata, record->rdata_len);
	finding->type = record->type;
	if (record->type == TYPE_PTR) {
		name_read(&rdata, &finding->host);
		return reverse_parse(&node->name, &finding->address);
	}
	finding->host = node->name;
	return rdata_read_address(record->type, rdata, &finding->address);
}

bool
evidence_has_dhcid(const struct judge *judge, struct name name,
    const struct dhcid *dhcid)
{
	struct snapshot node = snapshot_find(&judge->snapshot, &name);

	return snapshot_match(node, TYPE_DHCID, dhcid->rdata,
		   LEASE_DHCID_LEN) != NULL;
}

bool
evidence_is_registered(const struct judge *judge, const struct addr *address,
    struct dhcid dhcid)
{
	return evidence_has_dhcid(judge, reverse_name(address), &dhcid);
}

bool
evidence_is_hidden(const struct judge *judge, struct name name)
{
	struct node node = evidence_find_node(judge, name);

	return node.zone != NULL && targets_is_empty(node.targets);
}
