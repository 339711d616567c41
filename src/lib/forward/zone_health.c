/* SPDX-License-Identifier: ISC */
#include "lib/forward/zone_health.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "lib/dns/reverse.h"
#include "lib/request/route.h"

static const struct name root = {.len = 1};

static struct zone_health *
append(struct zone_health_table *table, struct name name, target_set targets,
    target_set doubted)
{
	struct zone_health *zone = &table->zones[table->count];

	name_lower(&name);
	*zone = (struct zone_health){.name = name,
	    .is_synced = conf_is_synced(table->conf, &name),
	    .targets = targets,
	    .doubted = doubted,
	    .steps = &table->steps[table->count * table->conf->ntargets]};
	if (zone->is_synced)
		zone->present = targets;
	table->count++;
	return zone;
}

/* Notes that a name of the set, or else its closest ancestor there, is not a
 * doubted entry. */
static void
vouch_for(const struct zone_set *names, const struct name *name,
    target_set *doubted)
{
	const struct name *found = zone_set_find(names, name);

	if (found != NULL)
		doubted[found - names->names] = TARGETS_EMPTY;
}

/* Sets the doubted targets of each configured name. */
static void
find_doubted(const struct conf *conf, const struct zone_set *names,
    target_set *doubted)
{
	size_t i, k;

	for (i = 0; i < names->count; i++) {
		for (k = 0; k < conf->ntargets; k++) {
			if (zone_set_contains(&conf->targets[k].zones,
				&names->names[i]))
				targets_add(&doubted[i], k);
		}
	}
	for (i = 0; i < names->count; i++) {
		struct name parent = names->names[i];

		name_remove_label(&parent);
		vouch_for(names, &parent, doubted);
		/* Nobody types in-addr.arpa or ip6.arpa by mistake. */
		if (reverse_is_zone(&names->names[i]) &&
		    !reverse_is_zone(&parent))
			doubted[i] = TARGETS_EMPTY;
	}
	for (i = 0; i < conf->sync_zones.count; i++)
		vouch_for(names, &conf->sync_zones.names[i], doubted);
	for (k = 0; k < conf->nclients; k++) {
		for (i = 0; i < conf->clients[k].zones.count; i++)
			vouch_for(names, &conf->clients[k].zones.names[i],
			    doubted);
	}
}

static void
append_root(struct zone_health_table *table, const struct zone_set *names)
{
	target_set targets = conf_zone_targets(table->conf, &root);
	size_t i;

	for (i = 0; i < names->count && !conf_is_synced(table->conf, &root);
	     i++)
		targets = targets_without(targets,
		    conf_zone_targets(table->conf, &names->names[i]));
	if (!targets_is_empty(targets))
		(void)append(table, root, targets, TARGETS_EMPTY);
}

static void
append_configured(struct zone_health_table *table, const struct zone_set *names,
    const target_set *doubted, size_t worker)
{
	const struct conf *conf = table->conf;
	size_t i;

	if (route_shard(&root, conf->workers) == worker)
		append_root(table, names);
	for (i = 0; i < names->count; i++) {
		const struct name *name = &names->names[i];

		if (route_shard(name, conf->workers) == worker)
			(void)append(table, *name,
			    conf_zone_targets(conf, name), doubted[i]);
		else
			table->doubted_elsewhere |= doubted[i];
	}
	table->nconfigured = table->count;
}

bool
zone_health_init(struct zone_health_table *table, const struct conf *conf,
    size_t worker)
{
	struct zone_set names;
	target_set *doubted;
	size_t capacity;
	bool ok;

	*table = (struct zone_health_table){.conf = conf};
	if (!conf_list_zones(conf, &names))
		return false;
	capacity = 1 + names.count + ZONE_HEALTH_LEARNED_MAX; /* 1: the root */
	table->zones = calloc(capacity, sizeof(*table->zones));
	table->steps = calloc(capacity, conf->ntargets * sizeof(*table->steps));
	doubted = calloc(capacity, sizeof(*doubted));
	ok = table->zones != NULL && table->steps != NULL && doubted != NULL;
	if (ok) {
		find_doubted(conf, &names, doubted);
		append_configured(table, &names, doubted, worker);
	}
	free(doubted);
	free(names.names);
	return ok;
}

void
zone_health_free(struct zone_health_table *table)
{
	free(table->zones);
	free(table->steps);
}

void
zone_health_reset(struct zone_health_table *table)
{
	size_t i;

	table->count = 0;
	for (i = 0; i < table->nconfigured; i++)
		(void)append(table, table->zones[i].name,
		    table->zones[i].targets, table->zones[i].doubted);
}

static int
compare_to_zone(const void *name, const void *element)
{
	const struct zone_health *zone = element;

	return name_cmp(name, &zone->name);
}

struct zone_health *
zone_health_find(const struct zone_health_table *table, const struct name *name)
{
	struct name lower = *name;
	struct zone_health *zone;
	size_t i;

	name_lower(&lower);
	zone = bsearch(&lower, table->zones, table->nconfigured, sizeof(*zone),
	    compare_to_zone);
	for (i = table->nconfigured; zone == NULL && i < table->count; i++) {
		if (compare_to_zone(&lower, &table->zones[i]) == 0)
			zone = &table->zones[i];
	}
	return zone;
}

struct zone_health *
zone_health_add(struct zone_health_table *table, const struct name *name)
{
	struct zone_health *zone = zone_health_find(table, name);

	if (zone != NULL ||
	    table->count - table->nconfigured == ZONE_HEALTH_LEARNED_MAX)
		return zone;
	return append(table, *name, conf_zone_targets(table->conf, name),
	    TARGETS_EMPTY);
}

/* Adds a target to a set, or removes it. Returns whether that is a change. */
static bool
assign(target_set *set, size_t target, bool is_member)
{
	if (targets_contain(*set, target) == is_member)
		return false;
	if (is_member)
		targets_add(set, target);
	else
		targets_remove(set, target);
	return true;
}

bool
zone_health_store(struct zone_health *zone, const struct probe_result *probe)
{
	const struct probe_step *query = &probe->steps[PROBE_QUERY];
	const struct probe_step *update = &probe->steps[PROBE_UPDATE];
	bool is_ok = probe_is_ok(probe);
	bool is_present = is_ok || query->shows_zone;
	/* Knot 3.4 responds alike to an update with an unknown key, and to one
	 * of an unknown zone. Only the query tells them apart. */
	bool rejects_key = !is_ok && probe_is_tsig_error(query);
	bool is_absent = !is_present && !rejects_key &&
			 (!update->is_done || update->rcode == RCODE_NOTAUTH);
	size_t t = probe->target;
	bool has_changed;

	memcpy(zone->steps[t], probe->steps, sizeof(probe->steps));
	if (!targets_contain(zone->targets, t))
		return assign(&zone->bypassed, t, is_ok);
	has_changed = assign(&zone->absent, t, is_absent);
	has_changed |= assign(&zone->refusing, t, !is_ok && !is_absent);
	has_changed |= assign(&zone->rejecting_key, t, rejects_key);
	if (is_present || is_absent)
		has_changed |= assign(&zone->present, t, is_present);

	/* These follow from the code above, whatever the probe contains. */
	assert(!targets_overlap(zone->absent, zone->present));
	assert(!targets_overlap(zone->absent, zone->refusing));
	assert(targets_contain_all(zone->refusing, zone->rejecting_key));
	return has_changed;
}

struct probe_result
zone_health_probe(const struct zone_health *zone, size_t target)
{
	struct probe_result probe = {.target = (uint32_t)target,
	    .zone = zone->name,
	    .is_synced = zone->is_synced};

	memcpy(probe.steps, zone->steps[target], sizeof(probe.steps));
	return probe;
}

bool
zone_health_is_domain(const struct zone_health *zone)
{
	if (zone->is_synced || !targets_is_empty(zone->present))
		return false;
	return !targets_is_empty(zone->absent) || name_is_root(&zone->name);
}

target_set
zone_health_failing(const struct zone_health *zone)
{
	if (zone_health_is_domain(zone))
		return zone->refusing;
	return zone->refusing | zone->absent;
}

target_set
zone_health_doubted(const struct zone_health_table *table)
{
	target_set doubted = table->doubted_elsewhere;
	size_t i;

	for (i = 0; i < table->nconfigured; i++)
		doubted |= targets_without(table->zones[i].doubted,
		    table->zones[i].present);
	return doubted;
}

/* What the zones say about a doubted entry of a target. */
struct evidence {
	bool is_in_use; /* a client has updated a zone below it */
	bool has_candidate; /* it may be a misspelling of some zone */
	bool is_bypassed; /* the target would accept updates of that zone */
};

/* Returns whether an entry may stand for a zone that the target does not get.
 * It does not if another target has both, or if only the entry is reverse. */
static bool
is_candidate(const struct zone_health *zone, const struct zone_health *entry)
{
	return !targets_overlap(zone->targets, entry->doubted) &&
	       !zone_health_is_domain(zone) &&
	       (reverse_is_zone(&zone->name) || !reverse_is_zone(&entry->name));
}

static void
add_evidence(struct evidence *evidence, const struct zone_health_table *table,
    const struct zone_health *entry, size_t target)
{
	size_t i;

	for (i = 0; i < table->count; i++) {
		const struct zone_health *zone = &table->zones[i];

		if (i >= table->nconfigured)
			evidence->is_in_use |=
			    name_is_subdomain(&zone->name, &entry->name);
		if (!is_candidate(zone, entry))
			continue;
		evidence->has_candidate = true;
		evidence->is_bypassed |=
		    targets_contain(zone->bypassed, target);
	}
}

/* A parent domain whose zones have had no update yet is doubted too. So an
 * entry counts only if no update can match it, or if a zone suffers. */
static bool
is_misspelt(const struct conf *conf,
    const struct zone_health_table *const *tables,
    const struct zone_health *entry, size_t target)
{
	struct evidence evidence = {.is_in_use = false};
	size_t worker;

	if (!targets_contain(entry->doubted & entry->absent, target) ||
	    !zone_health_is_domain(entry))
		return false;
	for (worker = 0; worker < conf->workers; worker++)
		add_evidence(&evidence, tables[worker], entry, target);
	if (evidence.is_in_use || !evidence.has_candidate)
		return false;
	return evidence.is_bypassed || !conf_is_updatable(conf, &entry->name);
}

const struct zone_health *
zone_health_find_misspelt(const struct conf *conf,
    const struct zone_health_table *const *tables, size_t target)
{
	size_t worker, i;

	for (worker = 0; worker < conf->workers; worker++) {
		const struct zone_health_table *table = tables[worker];

		for (i = 0; i < table->nconfigured; i++) {
			if (is_misspelt(conf, tables, &table->zones[i], target))
				return &table->zones[i];
		}
	}
	return NULL;
}
