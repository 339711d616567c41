/* SPDX-License-Identifier: ISC */
/*
 * Owns the health of a worker's targets, and sends all of its periodic queries.
 *
 * A poll is an SOA query. Polls take the target's synced zones in turn, and
 * pass their serials to sync/. A check is a probe (lib/target/probe.h), which
 * also sends an update. Some servers log every update, so a target is checked
 * only while it is not known to accept them, after a lost connection or a
 * failed update, and on request. The two are independent: a zone that is frozen
 * delays only the check.
 *
 * Servers grant permissions by zone, so a check that succeeds goes on to the
 * target's other synced zones. It skips those that the target does not serve,
 * which sync/ reports.
 *
 *   any -> DOWN              a poll fails to connect, or the target is silent
 *                            for timeout_ms
 *   DOWN -> CHECKING         any response
 *   any -> CHECKING          the target is disabled or enabled
 *   not DOWN -> UP, REFUSING the result of a check
 *
 * Ownership: the worker. Threads: its main thread.
 */
#ifndef WORKER_MONITOR_H
#define WORKER_MONITOR_H

#include "lib/target/probe.h"
#include "lib/target/target.h"
#include "worker/pass/sync.h"

/* Jobs that may be outstanding at one target: a poll and a check. */
#define MONITOR_TARGET_JOBS 2
#define MONITOR_JOBS (MONITOR_TARGET_JOBS * CONF_TARGETS_MAX)

/* A poll or a check. */
struct monitor_job {
	bool is_busy;
	bool is_optional; /* a check of a zone that need not exist */
	uint64_t start_us;
	enum probe_kind step;
	struct probe probe;
	struct probe_result result;
};

/* What is known of one target. Times are those of mono_us(). */
struct monitor_target {
	struct probe_health health;
	bool is_reported; /* the parent has the current health */
	bool needs_check;
	uint64_t poll_us, check_us; /* earliest next poll and check */
	/* Start of the oldest poll since the last response; UINT64_MAX:
	 * none. */
	uint64_t unanswered_us;
	size_t next_zone; /* cursor for sync_next_zone() */
	size_t next_checked; /* the same for checks */
	size_t unchecked; /* synced zones that the current check has left */
	struct sync_zone *polled; /* of the poll in flight, or NULL */
	/* The zone to check, known to exist on the target; len 0: none. */
	struct name zone;
	uint8_t response[DNS_MSG_MAX]; /* to the poll */
};

/* Sets of targets are bit masks. */
struct monitor {
	const struct conf *conf;
	struct target *const *targets;
	struct sync *sync;
	/* Targets that get no requests from clients: the last request failed to
	 * connect, or met silence. This precedes PROBE_DOWN. */
	uint32_t unreachable;
	uint32_t rejecting_key; /* the last poll had a TSIG error */
	uint32_t suspect; /* failed an update of the zone to check */
	uint32_t unserved; /* may no longer serve that zone */
	struct monitor_target *states; /* by target */
	struct monitor_job jobs[MONITOR_JOBS];
};

/* Initializes a zeroed monitor; the arguments must outlive it. Returns false if
 * out of memory. */
bool monitor_init(struct monitor *monitor, const struct conf *conf,
    struct target *const *targets, struct sync *sync);
/* Frees what monitor_init() allocated. */
void monitor_free(struct monitor *monitor);

/* Polls and checks these targets when due. Returns when to call it again. */
uint64_t monitor_run(
    struct monitor *monitor, uint32_t targets, uint64_t now_us);
/* Processes the result of one of the monitor's jobs. */
void monitor_handle_result(struct monitor *monitor,
    const struct target_result *result, uint64_t now_us);

/* Notes whether the result of any job shows the target to be reachable. */
void monitor_note_result(
    struct monitor *monitor, size_t target, const struct target_result *result);
/* Notes which targets confirmed an update (applied it or rejected its
 * prerequisites) and which failed. Its zone is adopted for checks only if one
 * confirmed, so that a client's wrong zone cannot affect a target's health. */
void monitor_note_update(struct monitor *monitor, const struct name *zone,
    uint32_t confirmed, uint32_t failed);
/* Notes that an update of zone got NOTAUTH and no target confirmed it. If the
 * zone was adopted for checks, the next one decides whether to forget it. */
void monitor_note_notauth(struct monitor *monitor, const struct name *zone);
/* Schedules a poll and a check of these targets, which may have restarted. */
void monitor_request_check(struct monitor *monitor, uint32_t targets);
/* Discards the health of these targets. */
void monitor_reset(struct monitor *monitor, uint32_t targets);

#endif
