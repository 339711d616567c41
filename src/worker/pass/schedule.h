/* SPDX-License-Identifier: ISC */
/*
 * When a zone's next pass (worker/pass/pass.h) is due, and which zone goes
 * first (doc/design/SYNC.md 9). A pass that repairs something is retried
 * promptly and then with backoff. Routine passes, which only look for changes,
 * are limited to about 1 % of the time. This "load limit" also applies to the
 * passes that a client can provoke, after a burst.
 *
 * No I/O. Times are those of mono_us().
 */
#ifndef WORKER_PASS_SCHEDULE_H
#define WORKER_PASS_SCHEDULE_H

#include "lib/conf/conf.h"

/* The pause after a pass is at most twice the previous pause, plus this
 * step. */
#define SCHEDULE_PAUSE_STEP_US 5000000

/* The history of one zone's passes. Zeroed, except for the first two fields. */
struct schedule {
	bool has_edit_source; /* edits need not change the serial */
	uint64_t compared_us; /* start of the last pass with transfers, or 0 */
	uint64_t pass_us; /* start of the last pass, or its omission */
	uint64_t retry_us; /* earliest next pass for a retry */
	uint64_t miss_us; /* earliest next pass for a miss */
	uint64_t limit_us; /* the load limit on the next pass for a miss */
	uint64_t pause_us; /* between passes, for the load limit */
	uint64_t backoff_us; /* the part of the retry delay that doubles */
	unsigned retries; /* consecutive passes that needed another one */
	unsigned nabandoned; /* consecutive passes that abandoned a transfer */
	unsigned nrepeats; /* passes for misses in close succession */
	bool is_slow; /* a transfer of the last pass was overdue */
	bool is_retry_prompt; /* the last pass has work to finish */
	bool has_new_serial; /* since the last pass */
	uint32_t serials[CONF_TARGETS_MAX]; /* the last SOA serial, by target */
};

/* The reasons for a pass that arise outside of the schedule. */
struct schedule_triggers {
	uint64_t requested_us; /* last request for a pass over all zones */
	/* A target that is up may have restarted, or one was disabled. */
	uint64_t reconnected_us;
	uint64_t missed_us; /* last miss of a target that is up */
	uint64_t changed_us; /* last update or miss that the daemon knows of */
	uint64_t routine_us; /* earliest routine pass over any zone */
	bool has_hints; /* for a target that is up: worker/update/handoff.h */
};

/* Why a pass runs. Each reason has one time, and the earliest wins. But the
 * first four are delayed on purpose, so the reasons below them wait. */
enum schedule_reason {
	PASS_REQUESTED,
	PASS_RECONNECTED,
	PASS_UNFINISHED, /* a prompt retry */
	PASS_RETRY, /* a retry with backoff, or of an abandoned transfer */
	PASS_MISSED,
	PASS_SERIAL,
	PASS_EDITS,
	PASS_PERIODIC,
	PASS_REASONS
};

/* The order among the zones that are due: the lowest value goes first. */
enum schedule_priority {
	PRIORITY_CHANGED, /* the targets probably differ */
	PRIORITY_UNVERIFIED, /* urgent, but no change is known */
	PRIORITY_SLOW, /* urgent, but its last transfer was overdue */
	PRIORITY_REPEATED, /* a miss, but one of many in close succession */
	PRIORITY_ROUTINE,
	PRIORITY_BACKGROUND /* routine, and its last transfer was overdue */
};

/* A zone's next pass. */
struct schedule_next {
	uint64_t due_us;
	enum schedule_reason reason;
	enum schedule_priority priority;
	bool may_omit; /* now, if no serial or marker has changed */
};

/* What a pass means for the next one. */
struct schedule_result {
	bool needs_retry; /* a write must be verified, or a failure retried */
	bool has_progress; /* a marker has advanced, or a version was written */
	bool was_overdue; /* a transfer was slow; see session_transfer() */
	bool was_abandoned; /* a transfer was given up, and must be repeated */
	uint64_t transfer_us; /* time spent in zone transfers */
};

/* Notes a target's serial. Returns false if it is lower than the last one
 * (RFC 1982): the target may have been restored, and is no longer in sync. */
bool schedule_note_serial(struct schedule *schedule, size_t target,
    uint32_t serial);
/* Returns when the next pass is due, which may be in the past, and why. */
struct schedule_next schedule_next(const struct schedule *schedule,
    const struct schedule_triggers *triggers, uint64_t now_us);
/* Returns a reason as a clause for the log. */
const char *schedule_reason_text(enum schedule_reason reason);

/* Notes that the pass that was due has been omitted. */
void schedule_omit_pass(struct schedule *schedule, uint64_t start_us);
/* Notes the start of a pass. */
void schedule_begin_pass(struct schedule *schedule,
    const struct schedule_triggers *triggers, enum schedule_reason reason,
    uint64_t now_us);
/* Notes the end of a pass, which has compared all serials noted so far. */
void schedule_end_pass(struct schedule *schedule,
    const struct schedule_result *result, uint64_t now_us);

/* Returns whether a pass of this priority is more than a routine check. */
bool schedule_is_urgent(enum schedule_priority priority);
/*
 * Returns whether the transfer of the schedule's zone, which is overdue by
 * overdue_us, is to be abandoned for another zone's pass that is due with the
 * priority "waiting".
 */
bool schedule_must_yield(const struct schedule *schedule, uint64_t overdue_us,
    enum schedule_priority waiting);

#endif
