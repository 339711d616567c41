/* SPDX-License-Identifier: ISC */
#include "parent/supervisor/availability.h"

#include <stdlib.h>

#include "lib/base/log.h"
#include "lib/request/route.h"

struct assessment {
	const struct generation *generation;
	void (*visit)(void *arg, const struct blocked_zone *blocked);
	void *arg;
	size_t nworking, nblocked;
};

/* Sorts the targets that cannot confirm an update of a zone by their cause. */
static struct blocked_zone
find_obstacles(const struct generation *generation, const struct child *owner,
    const struct zone_health *zone)
{
	target_set enabled =
	    targets_without(zone->targets, generation->live_settings.disabled);
	struct blocked_zone found = {.zone = zone,
	    .has_worker = owner->pid != 0 && owner->is_ready,
	    .disabled = zone->targets & ~enabled};
	target_set up, readable;
	size_t t;

	TARGETS_FOREACH (t, enabled) {
		if (owner->health[t].state == PROBE_DOWN)
			targets_add(&found.down, t);
	}
	up = targets_without(enabled, found.down);
	readable = up & ~zone->absent & ~zone->rejecting_key;
	found.refusing = up & zone_health_failing(zone);
	if (zone->is_synced)
		found.outdated =
		    up & ~found.refusing &
		    ~sync_status_writable(generation->sync_status,
			generation->conf, &zone->name, readable, enabled);
	return found;
}

static void
judge_pair(struct assessment *assessment, size_t key, const struct child *owner,
    const struct zone_health *zone)
{
	const struct conf *conf = assessment->generation->conf;
	struct blocked_zone found =
	    find_obstacles(assessment->generation, owner, zone);
	target_set enabled = targets_without(zone->targets, found.disabled);
	target_set able =
	    enabled & ~(found.down | found.refusing | found.outdated);

	if (found.has_worker &&
	    route_can_confirm(conf, &conf->clients[key], enabled, able)) {
		assessment->nworking++;
		return;
	}
	assessment->nblocked++;
	found.key = key;
	if (assessment->visit != NULL)
		assessment->visit(assessment->arg, &found);
}

/* Judges either the zones or the domains of a key, as far as they involve one
 * of these targets. Returns the targets of those that it has judged. */
static target_set
judge_zones(struct assessment *assessment, size_t key, bool of_domains,
    target_set targets)
{
	const struct conf *conf = assessment->generation->conf;
	target_set involved = TARGETS_EMPTY;
	size_t worker, i;

	for (worker = 0; worker < conf->workers; worker++) {
		const struct child *owner =
		    &assessment->generation->children[worker];

		for (i = 0; i < owner->zones.count; i++) {
			const struct zone_health *zone = &owner->zones.zones[i];

			if (zone_health_is_domain(zone) != of_domains ||
			    !targets_overlap(zone->targets, targets) ||
			    !zone_set_covers(
				&conf->clients[key].zones, &zone->name))
				continue;
			judge_pair(assessment, key, owner, zone);
			involved |= zone->targets;
		}
	}
	return involved;
}

/* Returns whether the key cannot update some zone. */
static bool
judge_key(struct assessment *assessment, size_t key)
{
	size_t nblocked = assessment->nblocked;
	target_set with_zones =
	    judge_zones(assessment, key, false, TARGETS_ALL);
	target_set without_zones = targets_without(TARGETS_ALL, with_zones);

	/* A domain stands in for zones that are not known yet. */
	(void)judge_zones(assessment, key, true, without_zones);
	return assessment->nblocked > nblocked;
}

struct availability *
availability_assess(const struct generation *generation)
{
	struct assessment assessment = {.generation = generation};
	size_t nkeys = generation->conf->nclients, key;
	struct availability *result =
	    malloc(sizeof(*result) + nkeys * sizeof(result->is_key_blocked[0]));

	if (result == NULL) {
		log_error("statistics: out of memory");
		return NULL;
	}
	for (key = 0; key < nkeys; key++)
		result->is_key_blocked[key] = judge_key(&assessment, key);
	result->nworking = assessment.nworking;
	result->nblocked = assessment.nblocked;
	return result;
}

void
availability_list_blocked(const struct generation *generation,
    void (*visit)(void *arg, const struct blocked_zone *blocked), void *arg)
{
	struct assessment assessment = {
	    .generation = generation, .visit = visit, .arg = arg};
	size_t key;

	for (key = 0; key < generation->conf->nclients; key++)
		(void)judge_key(&assessment, key);
}

bool
availability_is_down(const struct availability *availability)
{
	return availability->nworking == 0 && availability->nblocked > 0;
}

static void
add_targets(struct sbuf *text, const struct conf *conf, target_set targets,
    const char *predicate)
{
	size_t t;

	TARGETS_FOREACH (t, targets)
		sbuf_addf(text, "%s %s, ", conf->targets[t].name, predicate);
}

void
availability_add_cause(struct sbuf *text, const struct conf *conf,
    const struct blocked_zone *blocked)
{
	const struct zone_health *zone = blocked->zone;
	unsigned required = conf_confirmations(
	    route_strategy(conf, &conf->clients[blocked->key]),
	    targets_count(targets_without(zone->targets, blocked->disabled)));

	if (!blocked->has_worker) {
		sbuf_add(text, "its worker is not running; see the log");
		return;
	}
	add_targets(text, conf, blocked->disabled, "is disabled");
	add_targets(text, conf, blocked->down, "is down");
	add_targets(text, conf, blocked->refusing & zone->absent,
	    "does not have the zone");
	add_targets(text, conf,
	    targets_without(blocked->refusing, zone->absent),
	    "refuses updates");
	add_targets(text, conf, blocked->outdated, "may be out of date");
	if (required == 1)
		sbuf_add(text, "and there is no other name server");
	else
		sbuf_addf(text,
		    "and require_confirmation needs %u name servers", required);
}
