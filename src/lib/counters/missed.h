/* SPDX-License-Identifier: ISC */
/*
 * The updates of zones without sync that a target has missed, and others have
 * applied. A worker lists them until it has reported them. The parent lists
 * them until "ddns-muxctl compare" or "sync" finds the zone equal. No I/O.
 * Threads: no locking.
 */
#ifndef LIB_COUNTERS_MISSED_H
#define LIB_COUNTERS_MISSED_H

#include "lib/conf/conf.h"

/* Beyond this many entries, the root stands for all further zones. */
#define MISSED_ENTRIES_MAX 2048

/* A number of missed updates. */
struct missed_updates {
	uint64_t count;
	struct name zone; /* of the last one */
};

/* What one target has missed in one zone. It outlasts the configuration. */
struct missed_entry {
	struct missed_updates updates;
	uint64_t last_us; /* when the last one was added (mono_us) */
	char target[CONF_NAME_MAX];
};

/* Zeroed before use. The entries are in the order of their creation. */
struct missed_list {
	size_t count;
	/* These only rise, so that a reader can tell what has changed. */
	uint64_t nadditions; /* calls of missed_add() */
	uint64_t nchanges; /* entries that were created or removed */
	struct missed_entry entries[MISSED_ENTRIES_MAX + CONF_TARGETS_MAX];
};

/* Adds updates that the target with this name has missed, at now_us. */
void missed_add(struct missed_list *list, const char *target,
    const struct missed_updates *updates, uint64_t now_us);
/* Returns the sum of all zones of the target with this name. */
struct missed_updates missed_sum(const struct missed_list *list,
    const char *target);
/* Returns whether the target with this name may have missed an update of a
 * zone. */
bool missed_contains(const struct missed_list *list, const char *target,
    const struct name *zone);
/* Removes the entries of a zone that a comparison has found equal. It began at
 * start_us (mono_us), so the entries with a later update stay. */
void missed_settle(struct missed_list *list, const struct name *zone,
    uint64_t start_us);
/* Removes the entries of the zones that conf syncs, and of the targets that no
 * longer get their zone. */
void missed_prune(struct missed_list *list, const struct conf *conf);
/* Removes the entries of the zones that previous lists, and conf does not. At a
 * start, previous is NULL, and the unlisted zones go that no client may
 * update. */
void missed_forget_removed(struct missed_list *list, const struct conf *conf,
    const struct conf *previous);
/* Removes the first count entries. */
void missed_remove_first(struct missed_list *list, size_t count);

#endif
