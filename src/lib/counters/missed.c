/* SPDX-License-Identifier: ISC */
#include "lib/counters/missed.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

#include "lib/base/compat.h"

/* Returns the entry of a target and a zone, or NULL. */
static struct missed_entry *
find_entry(struct missed_list *list, const char *target,
    const struct name *zone)
{
	struct missed_entry *entry;

	for (entry = list->entries; entry < list->entries + list->count;
	     entry++) {
		if (name_eq(&entry->updates.zone, zone) &&
		    strcasecmp(entry->target, target) == 0)
			return entry;
	}
	return NULL;
}

void
missed_add(struct missed_list *list, const char *target,
    const struct missed_updates *updates, uint64_t now_us)
{
	static const struct name root = {.len = 1};
	const struct name *zone = &updates->zone;
	struct missed_entry *entry = find_entry(list, target, zone);

	if (entry == NULL && list->count >= MISSED_ENTRIES_MAX) {
		zone = &root;
		entry = find_entry(list, target, zone);
	}
	if (entry == NULL) {
		/* Only targets that a reload has removed can use these up. */
		if (list->count == MISSED_ENTRIES_MAX + CONF_TARGETS_MAX)
			return;
		entry = &list->entries[list->count++];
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
	size_t i;

	for (i = 0; i < list->count; i++) {
		const struct missed_entry *entry = &list->entries[i];

		if (strcasecmp(entry->target, target) == 0 &&
		    (name_eq(&entry->updates.zone, zone) ||
			name_is_root(&entry->updates.zone)))
			return true;
	}
	return false;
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
		const struct conf_target *target =
		    conf_find_target(conf, entry->target);

		if (target == NULL || conf_is_synced(conf, zone) ||
		    !(name_is_root(zone) ||
			(conf_has_zone(conf, zone) &&
			    conf_serves_zone(conf, target, zone))))
			entry->updates.count = 0;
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
