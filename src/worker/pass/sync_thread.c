/* SPDX-License-Identifier: ISC */
#include "worker/pass/sync_thread.h"

#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/base/siphash.h"
#include "lib/net/sock.h"
#include "worker/pass/sync_internal.h"

/* Keeps the highest serial of a target, which a secondary may have. */
static void
note_highest_serial(struct sync_zone *zone, size_t t, uint32_t serial)
{
	struct sync_status *status = &zone->status[t];

	/* Remember a restore, since updates may raise the serial again. */
	if (sync_is_serial_lower(zone, t, serial)) {
		targets_add(&zone->memory.rolled_back, t);
		return;
	}
	status->serial = serial;
	status->has_serial = true;
}

/* Notes a serial from a poll, or from the start of a pass. */
static void
note_serial(struct sync_zone *zone, size_t t, uint32_t serial)
{
	/* A lower serial shows a restore, even if no connection was lost. */
	if (!schedule_note_serial(&zone->schedule, t, serial))
		sync_missed(zone, targets_only(t));
	note_highest_serial(zone, t, serial);
}

/* Takes the serials that the main thread has polled. */
static void
take_polls(struct sync_zone *zone)
{
	size_t t;

	if (targets_is_empty(zone->polled))
		return;
	(void)pthread_mutex_lock(&zone->sync->lock);
	TARGETS_FOREACH (t, zone->polled) {
		/*
		 * Ignore a poll from before the last pass. Suppose that it read
		 * 5, and the pass 6: that would look like a restore.
		 * Test: test_late_poll_is_no_restore.
		 */
		if (zone->polls[t].start_us > zone->serials_us)
			note_serial(zone, t, zone->polls[t].serial);
	}
	zone->polled = TARGETS_EMPTY;
	(void)pthread_mutex_unlock(&zone->sync->lock);
}

/* Begins a pass's session, and reads the serials that it is about to
 * compare. */
static void
read_serials(struct sync_zone *zone)
{
	struct session *session = zone->sync->session;
	uint32_t serial;
	struct rr soa;
	size_t t;

	session_begin(session, zone->name, zone->targets & session->usable);
	TARGETS_FOREACH (t, session->targets) {
		/* Turn queries away at once from a server without the zone. */
		if (session_query_soa(session, t, &soa, &serial))
			note_serial(zone, t, serial);
		else
			sync_missed(zone, targets_only(t));
	}
	zone->serials_us = mono_us();
}

/* Returns a digest of the targets' identities, markers and last serials. It
 * does not depend on their order, which a reload may change. */
static uint64_t
digest_copies(const struct sync_zone *zone, const struct marker *markers)
{
	const struct conf *conf = zone->sync->conf;
	size_t source = conf_edit_source(conf, zone->name);
	uint64_t sum = 0;
	size_t t;

	TARGETS_FOREACH (t, zone->targets) {
		struct addr addr = addr_table_get(zone->sync->addrs, t);
		const struct marker *marker = &markers[t];
		char text[ADDR_TEXT_MAX];
		size_t len = strlen(addr_text(&addr, text));
		/*
		 * Include the address and the source, which a reload can change
		 * without affecting any serial or marker.
		 */
		uint64_t fields[] = {
		    siphash(zone->sync->cache->key, (const uint8_t *)text, len),
		    zone->schedule.serials[t], marker->lineage, marker->synced,
		    marker->purged, marker->nonce, marker->has_edit_right,
		    t == source};

		sum += siphash(zone->sync->cache->key, (const uint8_t *)fields,
		    sizeof(fields));
	}
	return sum;
}

/* Returns whether all targets have the serials and markers with which the last
 * pass found them in sync. Call after read_serials(). */
static bool
is_unchanged(struct sync_zone *zone)
{
	struct marker markers[CONF_TARGETS_MAX];
	struct session *session = zone->sync->session;
	size_t t;

	/* Save the queries if the digests cannot match. */
	if (zone->cached->digest == FLOOR_CACHE_NO_DIGEST ||
	    session->targets != zone->targets)
		return false;
	TARGETS_FOREACH (t, zone->targets) {
		if (!session_query_marker(session, t, &markers[t]))
			return false;
	}
	return digest_copies(zone, markers) == zone->cached->digest;
}

/* Renews the result of the last pass, which may be that of an earlier
 * worker. */
static void
omit_pass(struct sync_zone *zone, uint64_t start_us)
{
	size_t source = conf_edit_source(zone->sync->conf, zone->name);
	char zone_text[NAME_TEXT_MAX];
	size_t t;

	schedule_omit_pass(&zone->schedule, start_us);
	TARGETS_FOREACH (t, zone->targets) {
		if (zone->status[t].state != SYNC_IN_SYNC)
			log_info(
			    "zone %s: target %s: in sync, as it is unchanged",
			    name_text(zone->name, zone_text),
			    zone->sync->conf->targets[t].name);
		zone->status[t].has_edit_right = t == source;
		zone->status[t].state = SYNC_IN_SYNC;
		/*
		 * Keep the time of the last real comparison, which "wait"
		 * reads. An edit need not change the serial.
		 */
		zone->status[t].pass_us = zone->schedule.compared_us;
		zone->status[t].unchanged_us = start_us;
		/*
		 * An unchanged target was not restored (rule 6). Suppose that
		 * each reload interrupted the source: a second edit that
		 * deletes the stamp of the first would be undone.
		 * Test: test_second_edit_survives_after_an_omitted_pass.
		 */
		zone->memory.in_sync_us[t] = start_us;
	}
}

/* Returns whether this pass has found all targets in sync, without a
 * warning. */
static bool
has_nothing_to_report(const struct sync_zone *zone)
{
	size_t t;

	TARGETS_FOREACH (t, zone->targets) {
		const struct sync_status *status = &zone->status[t];

		if (status->state != SYNC_IN_SYNC ||
		    status->reason[0] != '\0' || status->warning[0] != '\0')
			return false;
	}
	return true;
}

/* Publishes a pass's results to the update path, and to later workers. */
static void
store_results(struct sync_zone *zone, const struct pass *pass)
{
	(void)pthread_mutex_lock(&zone->sync->lock);
	zone->cached->known = pass->known;
	(void)pthread_mutex_unlock(&zone->sync->lock);
	/*
	 * Converge only when all repairs are verified. Suppose that B still
	 * lacks an update. The update path would ignore the version that it
	 * remembers, and B alone could give the name away.
	 * Test: test_unfinished_repair_settles_nothing.
	 */
	if (!pass->is_complete || pass->result.needs_retry)
		return;
	zone->cached->converged_us = pass->start_us;
	/* A digest lets omit_pass() declare all targets in sync. */
	if (has_nothing_to_report(zone)) {
		zone->cached->compared_us = pass->start_us;
		zone->cached->digest = digest_copies(zone, pass->markers);
	}
}

/* Returns the reasons for a pass that concern these targets. */
static struct schedule_triggers
find_triggers(const struct sync_zone *zone, target_set targets)
{
	const struct sync *sync = zone->sync;
	struct schedule_triggers triggers = {
	    .requested_us = mono_max(zone->requested_us,
		mono_max(sync->requested_us, sync->served_us)),
	    .reconnected_us = sync->enabled_us,
	    .changed_us = zone->cached->changed_us,
	    .routine_us = sync->routine_us,
	    .has_hints = targets_overlap(sync_hinted(zone), targets)};
	size_t t;

	TARGETS_FOREACH (t, targets) {
		triggers.missed_us =
		    mono_max(triggers.missed_us, zone->status[t].missed_us);
		triggers.reconnected_us =
		    mono_max(triggers.reconnected_us, sync->reconnected_us[t]);
	}
	return triggers;
}

static void
report_problem(void *arg, const struct problem *problem)
{
	struct sync *sync = arg;

	(void)pthread_mutex_lock(&sync->lock);
	if (sync->problems.report != NULL)
		sync->problems.report(sync->problems.arg, problem);
	(void)pthread_mutex_unlock(&sync->lock);
}

static void
run_pass(struct sync_zone *zone)
{
	struct sync *sync = zone->sync;
	struct pass pass = {.session = sync->session,
	    .targets = zone->targets,
	    .enabled = zone->targets & sync->enabled,
	    .status = zone->status,
	    .memory = &zone->memory,
	    .summary = &zone->cached->summary,
	    .apex_ns = &zone->cached->apex_ns,
	    .problems = {report_problem, sync},
	    .reconnected_us = sync->reconnected_us,
	    .start_us = mono_us(),
	    .known = zone->cached->known};
	struct schedule_triggers triggers =
	    find_triggers(zone, zone->targets & sync->session->usable);
	struct schedule_next next =
	    schedule_next(&zone->schedule, &triggers, pass.start_us);
	/* Only a limited request has asked for this pass. */
	bool is_limited = sync->served_us >= zone->schedule.compared_us &&
			  sync->requested_us < zone->schedule.compared_us;
	char zone_text[NAME_TEXT_MAX];
	bool is_omitted;

	sync->priority = next.priority;
	read_serials(zone);
	/* Skip an unchanged zone, whose transfer would delay the others. */
	is_omitted = next.may_omit && is_unchanged(zone);
	log_debug("zone %s: pass due: %s%s", name_text(zone->name, zone_text),
	    schedule_reason_text(next.reason),
	    is_omitted ? "; omitted, as no serial or marker has changed" : "");
	if (is_omitted) {
		omit_pass(zone, pass.start_us);
		return;
	}
	/*
	 * Drop the digest. If this pass finds an edit that kept the serial, the
	 * digest would bring "in sync" back.
	 */
	zone->cached->compared_us = 0;
	zone->cached->digest = FLOOR_CACHE_NO_DIGEST;
	schedule_begin_pass(&zone->schedule, &triggers, next.reason,
	    pass.start_us);
	zone->memory.edits.is_distrusted = zone->cached->is_source_distrusted;
	pass_run(&pass);
	zone->cached->is_source_distrusted = zone->memory.edits.is_distrusted;
	store_results(zone, &pass);
	schedule_end_pass(&zone->schedule, &pass.result, mono_us());
	/* Do not let the retries of one zone postpone all routine passes. */
	if (!pass.result.needs_retry && !pass.result.was_abandoned)
		sync->routine_us = mono_us() + zone->schedule.pause_us;
	/* Limit the load that a read-only user can cause. */
	if (is_limited)
		sync->serve_us = mono_max(sync->serve_us, mono_us()) +
				 zone->schedule.pause_us;
}

/* Returns whether zone a goes before zone b, if both are due. */
static bool
precedes(const struct sync_zone *a, struct schedule_next a_next,
    const struct sync_zone *b, struct schedule_next b_next)
{
	/* enum schedule_priority is declared in this order. */
	if (a_next.priority != b_next.priority)
		return a_next.priority < b_next.priority;
	/* Take turns, so that no zone starves. */
	return a->schedule.pass_us < b->schedule.pass_us;
}

/* Returns the first of the other zones whose pass is due, and sets *first. If
 * there is none, returns NULL, and first->due_us is the time of the next. */
static struct sync_zone *
next_zone(struct sync *sync, struct schedule_next *first)
{
	uint64_t now_us = mono_us(), later_us = MONO_NEVER;
	struct sync_zone *zone, *found = NULL;

	/* A read-only user's request waits for the pause from run_pass(). */
	if (now_us >= sync->serve_us)
		sync->served_us = sync->limited_us;
	else if (sync->limited_us > sync->served_us)
		later_us = sync->serve_us;
	for (zone = sync->zones;
	     zone < sync->zones + sync->conf->sync_zones.count; zone++) {
		target_set usable = zone->targets & sync->session->usable;
		struct schedule_triggers triggers;
		struct schedule_next next;

		/* The running zone must not yield to itself. */
		if (targets_is_empty(usable) || zone == sync->running)
			continue;
		take_polls(zone);
		triggers = find_triggers(zone, usable);
		next = schedule_next(&zone->schedule, &triggers, now_us);
		if (next.due_us > now_us) {
			later_us = mono_min(later_us, next.due_us);
		} else if (found == NULL ||
			   precedes(zone, next, found, *first)) {
			found = zone;
			*first = next;
		}
	}
	if (found == NULL)
		first->due_us = later_us;
	return found;
}

/* An overdue transfer, or a long purge, gives way to other zones, and to the
 * targets of its own zone that could repair each other. */
static bool
must_yield(void *arg, uint64_t overdue_us, target_set finished)
{
	struct sync *sync = arg;
	const struct sync_zone *zone = sync->running;
	struct schedule_triggers own = find_triggers(zone, finished);
	/* A routine pass becomes urgent if an urgent one is waiting for it. */
	bool has_new_trigger = own.requested_us >= zone->schedule.pass_us ||
			       own.missed_us >= zone->schedule.pass_us ||
			       own.reconnected_us >= zone->schedule.pass_us;
	bool is_urgent = schedule_is_urgent(sync->priority) || has_new_trigger;
	struct schedule_next next;

	/* Two targets can repair each other without the stalled one. */
	if (targets_count(finished) > 1 && is_urgent)
		return true;
	/* Other zones have to wait, since passes run one at a time. */
	return next_zone(sync, &next) != NULL &&
	       schedule_must_yield(&zone->schedule, overdue_us, next.priority);
}

static void
run_thread(void *arg)
{
	struct sync *sync = arg;
	struct pollfd pfd = {.fd = sync->wakeup.fds[0], .events = POLLIN};
	struct schedule_next next;

	while (!sync->wakeup.is_stopping) {
		/*
		 * Announce the wait first. Suppose that a miss comes between
		 * next_zone() and the poll: it would not wake us.
		 */
		wakeup_begin_wait(&sync->wakeup);
		sync->running = next_zone(sync, &next);
		if (sync->running == NULL) {
			session_disconnect(sync->session);
			sock_poll(&pfd, 1, next.due_us);
			wakeup_end_wait(&sync->wakeup, pfd.revents != 0);
			continue;
		}
		run_pass(sync->running);
		sync->running = NULL;
	}
}

bool
sync_thread_start(struct sync *sync)
{
	if (sync->session == NULL)
		return true;
	sync->session->must_yield = must_yield;
	sync->session->arg = sync;
	return thread_start(&sync->thread, run_thread, sync);
}
