/* SPDX-License-Identifier: ISC */
/*
 * Zone sync in a worker: a thread that schedules passes (compare, then repair)
 * over the zones that the worker owns, and their state for the update path.
 * doc/design/SYNC.md 1 defines marker, lineage and holder.
 * Ownership: the worker. Threads: its main thread calls these functions; none
 * of them waits for I/O.
 */
#ifndef WORKER_PASS_SYNC_H
#define WORKER_PASS_SYNC_H

#include "lib/counters/problem.h"
#include "lib/target/addr_table.h"
#include "sync/rules/sync_status.h"
#include "worker/pass/floor_cache.h"

struct sync;
struct sync_zone;

/* Creates the state for the worker with this index. The arguments
 * must outlive it. Returns NULL and sets errno on failure. */
struct sync *sync_new(const struct conf *conf, struct addr_table *addrs,
    size_t worker, struct sync_status *table, struct floor_cache *cache);
/* Starts the thread if there are synced zones. It is idle until targets are
 * usable. Returns false and sets errno on failure. */
bool sync_start(struct sync *sync);
/* Sets where the thread reports the edits that it undoes. The previous sink is
 * not called after this returns. */
void sync_set_problem_sink(struct sync *sync, struct problem_sink sink);
/* Aborts a running pass, joins the thread and frees the state. Accepts NULL. */
void sync_free(struct sync *sync);

/* Sets the targets that are enabled, and those of them that are up, and reports
 * those that have closed a connection. A target that becomes unusable, or
 * closes a connection for the first time in 30 s, may have restarted: it is
 * unverified until the next pass. */
void sync_set_targets(struct sync *sync, target_set enabled, target_set usable,
    target_set closed);
/* Reports that a target has a new address, and so may be another server. It is
 * unverified until the next pass. Call after addr_table_set(). */
void sync_target_replaced(struct sync *sync, size_t target);
/* Requests a pass over each zone whose last pass began before since_us. */
void sync_request(struct sync *sync, uint64_t since_us);
/* Likewise, but such requests are served within the load limit. */
void sync_request_limited(struct sync *sync, uint64_t since_us);

/* Returns how many of the worker's synced zones a target serves. */
size_t sync_count_zones(const struct sync *sync, size_t target);
/* Returns those zones in turn, or NULL if there are none. *cursor starts at
 * 0. */
struct sync_zone *sync_next_zone(
    struct sync *sync, size_t target, size_t *cursor);
/* Returns a zone's name, an element of conf->sync_zones. */
const struct name *sync_zone_name(const struct sync_zone *zone);
/* Notes a target's response to an SOA query that was sent at start_us; len is 0
 * if it was not authenticated. A new serial, or none, leads to a pass. */
void sync_note_poll(struct sync_zone *zone, size_t target,
    const uint8_t *response, size_t len, uint64_t start_us);

/* Returns the synced zone of this name, or NULL. */
struct sync_zone *sync_find(struct sync *sync, const struct name *zone);
/* Marks targets that may be missing an update of the zone as unverified,
 * and schedules a pass. */
void sync_missed(struct sync_zone *zone, target_set targets);
/* Likewise for an update that the holders had finished at at_us (mono_us): a
 * pass that has begun since then is enough. */
void sync_missed_at(struct sync_zone *zone, size_t target, uint64_t at_us);
/* Notes a finished update, which only these targets applied. */
void sync_applied(struct sync_zone *zone, target_set targets);
/* Returns the targets that a pass has set to SYNC_BEHIND or SYNC_FAILED. */
target_set sync_behind(const struct sync_zone *zone);
/* Returns the .lineage and the highest .purged that passes have seen. */
struct marker sync_known_marker(struct sync_zone *zone);
/* Returns the start (mono_us) of the last pass that compared all targets and
 * found nothing to do, or 0. */
uint64_t sync_converged_us(const struct sync_zone *zone);

/* For worker/update/handoff.h. Times are those of mono_us(). */

/* Notes that a hint has been queued for a target. */
void sync_hint_added(struct sync_zone *zone, size_t target);
/* Notes that the target has applied a hint. */
void sync_hint_applied(struct sync_zone *zone, size_t target);
/* Notes that a hint is left to a pass; at_us is as for sync_missed_at(). */
void sync_hint_failed(struct sync_zone *zone, size_t target, uint64_t at_us);
/* Returns the targets for which the zone has hints. */
target_set sync_hinted(const struct sync_zone *zone);
/* Returns when a target may last have restarted, or changed its address. */
uint64_t sync_reconnected_us(const struct sync *sync, size_t target);
/* Returns the time before which a target's hints are not needed, because a pass
 * has found it in sync, or is repairing them all. */
uint64_t sync_superseded_us(const struct sync_zone *zone, size_t target);
/* Returns whether a serial is below the highest that the target has had. */
bool sync_is_serial_lower(
    const struct sync_zone *zone, size_t target, uint32_t serial);

#endif
