/* SPDX-License-Identifier: ISC */
/*
 * Runs probes (probe/probe.h): those that the parent requests, and recovery
 * probes, SOA queries that detect when a target is up again.
 * Ownership: the worker. Threads: its main thread.
 */
#ifndef PROBE_PROBER_H
#define PROBE_PROBER_H

#include "probe/probe.h"
#include "target/target.h"

/* Concurrent probes: one per target for recovery. Polls (status/health.h) and
 * "ddns-muxctl probe" share the rest. */
#define PROBER_MAX (2 * CONF_TARGETS_MAX + 4)

/* The caller sets the first three fields and zeroes the rest. */
struct prober {
	const struct conf *conf;
	struct target *const *targets;
	uint32_t first_job_id; /* of PROBER_MAX; see target/target.h */
	uint32_t suspect; /* targets that failed an update of the probed zone */
	uint32_t unserved; /* targets that may no longer serve that zone */
	uint32_t lost; /* targets to probe because a connection was lost */
	uint64_t due_us[CONF_TARGETS_MAX]; /* earliest next recovery probe */
	/* The zone to probe, known to exist on the target; len 0: none. */
	struct name zones[CONF_TARGETS_MAX];
	struct prober_job { /* recovery probes first, indexed by target */
		bool is_busy;
		enum probe_kind step;
		struct probe probe;
		struct probe_request request;
		struct probe_result result;
	} jobs[PROBER_MAX];
};

/* Starts a probe. Returns true if it has ended already, with *result. */
bool prober_start(struct prober *p, const struct probe_request *request,
    uint64_t now_us, struct probe_result *result);
/* Processes the result of one of the prober's jobs. Returns true if that ends a
 * probe that the parent requested, with *result. */
bool prober_handle_result(struct prober *p, const struct target_result *r,
    uint64_t now_us, struct probe_result *result);
/* Notes which targets confirmed an update (applied it or rejected its
 * prerequisites) and which failed. Its zone is adopted for probes only if one
 * confirmed, so that a client's wrong zone cannot affect a target's health. */
void prober_note_update(struct prober *p, const struct name *zone,
    uint32_t confirmed, uint32_t failed);
/* Notes that an update of zone got NOTAUTH and no target confirmed it. If the
 * zone was adopted for probes, the next poll decides whether to forget it. */
void prober_note_notauth(struct prober *p, const struct name *zone);
/* Probes the targets that are down or have just lost a connection. Returns when
 * to call it again (mono_us). */
uint64_t prober_run(
    struct prober *p, uint32_t down, uint32_t lost, uint64_t now_us);

#endif
