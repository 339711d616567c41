/* SPDX-License-Identifier: ISC */
#include "lib/counters/missed.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

#include "lib/base/compat.h"

/* Returns the index of the entry of a target and a zone, or list->count. */
static size_t
find_entry(const struct missed_list *list, const char *target,
    const struct name *zone)
{
	size_t i;

	for (i = 0; i < list->count; i++) {
		if (name_eq(&list->entries[i].updates.zone, zone) &&
		    strcasecmp(list->entries[i].target, target) == 0)
			break;
	}
	return i;
}

void
missed_add(struct missed_list *list, const char *target,
    const struct missed_updates *updates, uint64_t now_us)
{
	const struct name *zone = &updates->zone;
	size_t i = find_entry(list, target, zone);
	struct missed_entry *entry;

	if (i == list->count && list->count >= MISSED_ENTRIES_MAX) {
		zone = &name_root;
		i = find_entry(list, target, zone);
	}
	entry = list->entries + i;
	if (i == list->count) {
		/* Only targets that a reload has removed can use these up. */
		if (list->count == MISSED_ENTRIES_MAX + CONF_TARGETS_MAX)
			return;
		list->count++;
		*entry = (struct missed_entry){.updates.zone = *zone};
		name_lower(&entry->updates.zone);
		strlcpy(entry->target, target, sizeof(entry->target));
		list->nchanges++;
	}
	entry->updates.count += updates->count;
	entry->last_us = now_us;
	list->nadditions++;
}

struct missed_updates
missed_sum(const struct missed_list *list, const char *target)
{
	struct missed_updates sum = {.count = 0};
	const struct missed_entry *entry;
	uint64_t last_us = 0;

	for (entry = list->entries; entry < list->entries + list->count;
	     entry++) {
		if (strcasecmp(entry->target, target) != 0)
			continue;
		sum.count += entry->updates.count;
		if (entry->last_us >= last_us) {
			last_us = entry->last_us;
			sum.zone = entry->updates.zone;
		}
	}
	return sum;
}

/* Removes the entries whose count is 0. */
static void
compact(struct missed_list *list)
{
	size_t i, nkept = 0;

	for (i = 0; i < list->count; i++) {
		if (list->entries[i].updates.count > 0)
			list->entries[nkept++] = list->entries[i];
	}
	list->nchanges += list->count - nkept;
	list->count = nkept;
}

bool
missed_contains(const struct missed_list *list, const char *target,
    const struct name *zone)
{
	return find_entry(list, target, zone) < list->count ||
	       find_entry(list, target, &name_root) < list->count;
}

void
missed_settle(struct missed_list *list, const struct name *zone,
    uint64_t start_us)
{
	struct missed_entry *entry;

	for (entry = list->entries; entry < list->entries + list->count;
	     entry++) {
		if (name_eq(&entry->updates.zone, zone) &&
		    entry->last_us < start_us)
			entry->updates.count = 0;
	}
	compact(list);
}

void
missed_prune(struct missed_list *list, const struct conf *conf)
{
	struct missed_entry *entry;

	for (entry = list->entries; entry < list->entries + list->count;
	     entry++) {
		const struct name *zone = &entry->updates.zone;
		size_t target = conf_find_target(conf, entry->target);

		if (target == TARGET_NONE || conf_is_synced(conf, zone) ||
		    !(name_is_root(zone) ||
			conf_serves_zone(conf, target, zone)))
			entry->updates.count = 0;
	}
	compact(list);
}

void
missed_forget_removed(struct missed_list *list, const struct conf *conf,
    const struct conf *previous)
{
	size_t i;

	for (i = 0; i < list->count; i++) {
		const struct name *zone = &list->entries[i].updates.zone;
		/* At a start, assume that some client could update the zone. */
		bool may_have_left = previous != NULL
					 ? conf_lists_zone(previous, zone)
					 : !conf_is_updatable(conf, zone);

		if (may_have_left && !conf_lists_zone(conf, zone) &&
		    !name_is_root(zone))
			list->entries[i].updates.count = 0;
	}
	compact(list);
}

void
missed_remove_first(struct missed_list *list, size_t count)
{
	size_t i;

	assert(count <= list->count);
	for (i = 0; i < count; i++)
		list->entries[i].updates.count = 0;
	compact(list);
}
