/* SPDX-License-Identifier: ISC */
#include "sync/rules/sync_status.h"

/* How suitable a target is for queries. Lower is better. */
#define RANK_IN_SYNC 0
#define RANK_FEW_DIFFERENCES 1
#define RANK_UNVERIFIED 2 /* plus the time of its last miss */
#define RANK_NEVER_VERIFIED (UINT64_MAX / 2) /* plus that time, too */
#define RANK_WORST UINT64_MAX

enum sync_state
sync_status_state(const struct sync_status *status)
{
	bool is_withdrawn = status->missed_us >= status->pass_us &&
			    status->missed_us >= status->unchanged_us;
	uint32_t state = status->state;

	if (state > SYNC_FAILED)
		return SYNC_UNVERIFIED; /* shared memory is not trusted */
	/*
	 * A pass transfers the zone, B then misses an update, and the pass
	 * publishes "in sync". So a result holds only if the last miss came
	 * before the start of its pass.
	 * Test: test_miss_withdraws_the_result.
	 */
	if (is_withdrawn && (state == SYNC_IN_SYNC || state == SYNC_CONFLICT))
		return SYNC_UNVERIFIED;
	return (enum sync_state)state;
}

static uint64_t
rank(const struct sync_status *status)
{
	switch (sync_status_state(status)) {
	case SYNC_IN_SYNC:
		/*
		 * A client adds a record, and then queries it. A target whose
		 * hint is still queued would deny that the record exists.
		 * Test: test_target_with_hints_is_second_best.
		 */
		return status->hints > 0 ? RANK_FEW_DIFFERENCES : RANK_IN_SYNC;
	case SYNC_CONFLICT:
		return RANK_FEW_DIFFERENCES;
	case SYNC_UNVERIFIED:
		/*
		 * An operator adds an empty server, and the reload makes all
		 * targets unverified. Queries must go to one that was in sync
		 * before, and that has gone longest without a miss.
		 * Test: test_best_targets_of_innermost_zone.
		 */
		if (status->verified_s == 0)
			return RANK_NEVER_VERIFIED + status->missed_us;
		return RANK_UNVERIFIED + status->missed_us;
	default:
		return RANK_WORST;
	}
}

target_set
sync_status_best(const struct sync_status *table, const struct conf *conf,
    const struct name *name, target_set targets)
{
	const struct name *zone = zone_set_find(&conf->sync_zones, name);
	uint64_t lowest = RANK_WORST;
	target_set best = TARGETS_EMPTY;
	size_t t;

	if (zone == NULL)
		return targets;
	table += (size_t)(zone - conf->sync_zones.names) * conf->ntargets;
	TARGETS_FOREACH (t, targets) {
		uint64_t own = rank(&table[t]);

		if (own < lowest) {
			lowest = own;
			best = TARGETS_EMPTY;
		}
		if (own == lowest)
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
			continue; /* no pass has read this target */
		targets_add(&stored, t);
		markers[t] = load_marker(&status[t].marker);
		/*
		 * A pass stores the floor only with the targets that it has
		 * read. If B has just returned, its entry has an older floor,
		 * by which an outdated copy would seem to take updates. So the
		 * highest counts.
		 */
		if (status[t].known.purged >= known.purged)
			known = load_marker(&status[t].known);
	}
	/*
	 * A target refuses transfers, so no pass has read its marker. Updates
	 * query the marker, and work. If the target counted as unmarked, the
	 * status would claim that they fail.
	 * Test: test_target_without_a_stored_marker_is_writable.
	 */
	if (targets_is_empty(stored))
		return read;
	(void)marker_max(markers, stored, &top);
	TARGETS_FOREACH (t, targets_without(read, stored))
		markers[t] = top;
	return marker_classify(markers, read, enabled, &known).writable;
}
