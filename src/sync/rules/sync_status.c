/* SPDX-License-Identifier: ISC */
#include "sync/rules/sync_status.h"

enum sync_state
sync_status_state(const struct sync_status *status)
{
	bool is_withdrawn = status->missed_us >= status->pass_us &&
			    status->missed_us >= status->unchanged_us;
	uint32_t state = status->state;

	if (state > SYNC_FAILED || (state < SYNC_BEHIND && is_withdrawn))
		return SYNC_UNVERIFIED;
	return (enum sync_state)state;
}

/* Lower is better. Of unverified targets, those that were in sync before come
 * first, and then the one whose last miss is oldest. */
static uint64_t
rank(const struct sync_status *status)
{
	switch (sync_status_state(status)) {
	case SYNC_IN_SYNC:
		return status->hints > 0;
	case SYNC_CONFLICT:
		return 1;
	case SYNC_UNVERIFIED:
		return 2 + status->missed_us +
		       (status->verified_s == 0 ? UINT64_MAX / 2 : 0);
	default:
		return UINT64_MAX;
	}
}

target_set
sync_status_best(const struct sync_status *table, const struct conf *conf,
    const struct name *name, target_set targets)
{
	const struct name *zone = zone_set_find(&conf->sync_zones, name);
	uint64_t lowest = UINT64_MAX;
	target_set best = TARGETS_EMPTY;
	size_t t;

	if (zone == NULL)
		return targets;
	table += (size_t)(zone - conf->sync_zones.names) * conf->ntargets;
	TARGETS_FOREACH (t, targets) {
		uint64_t r = rank(&table[t]);

		if (r < lowest) {
			lowest = r;
			best = TARGETS_EMPTY;
		}
		if (r == lowest)
			targets_add(&best, t);
	}
	return best;
}

static void
store_marker(struct shared_marker *shared, const struct marker *marker)
{
	shared->lineage = marker->lineage;
	shared->synced = marker->synced;
	shared->purged = marker->purged;
}

static struct marker
load_marker(const struct shared_marker *shared)
{
	return (struct marker){.lineage = shared->lineage,
	    .synced = shared->synced,
	    .purged = shared->purged};
}

void
sync_status_set_marker(struct sync_status *status, const struct marker *marker,
    const struct marker *known)
{
	store_marker(&status->marker, marker);
	store_marker(&status->known, known);
	status->has_marker = true;
}

target_set
sync_status_writable(const struct sync_status *table, const struct conf *conf,
    const struct name *zone, target_set read, target_set enabled)
{
	size_t t, index = (size_t)(zone_set_find(&conf->sync_zones, zone) -
				   conf->sync_zones.names);
	const struct sync_status *status = &table[index * conf->ntargets];
	struct marker markers[CONF_TARGETS_MAX], known = {.lineage = 0}, top;
	target_set stored = TARGETS_EMPTY;

	TARGETS_FOREACH (t, read) {
		if (status[t].has_marker == 0)
			continue;
		targets_add(&stored, t);
		markers[t] = load_marker(&status[t].marker);
		if (status[t].known.purged >= known.purged)
			known = load_marker(&status[t].known);
	}
	if (targets_is_empty(stored))
		return read;
	(void)marker_max(markers, stored, &top);
	TARGETS_FOREACH (t, targets_without(read, stored))
		markers[t] = top;
	return marker_classify(markers, read, enabled, &known).writable;
}
