/* SPDX-License-Identifier: ISC */
#include "worker/pass/sync.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/base/siphash.h"
#include "lib/base/thread.h"
#include "lib/net/sock.h"
#include "lib/net/wakeup.h"
#include "lib/request/route.h"
#include "worker/pass/pass.h"

/* A target that closes connections this often is not assumed to restart. */
#define CLOSING_US 30000000

/* One synced zone in a worker. */
struct sync_zone {
	struct sync *sync;
	const struct name *name;
	/* The targets on which this worker syncs the zone. There are none if
	 * another worker owns it. */
	target_set targets;
	struct sync_status *status; /* by target */
	/* Its marker is protected by sync->lock. */
	struct floor_cache_zone *cached;
	struct floor_cache_zone spare;
	_Atomic uint64_t requested_us; /* the last sync_request_zone() */

	/* The targets whose last poll the sync thread has not taken yet. The
	 * polls are protected by sync->lock. */
	_Atomic target_set polled;
	struct {
		uint32_t serial;
		uint64_t start_us;
	} polls[CONF_TARGETS_MAX];

	/* The sync thread's. */
	struct schedule schedule;
	uint64_t serials_us; /* when the last pass had read the serials */
	struct pass_memory memory;
};

/* A worker's synced zones, and the thread that runs their passes. */
struct sync {
	const struct conf *conf;
	struct addr_table *addrs;
	struct floor_cache *cache;
	struct sync_zone *zones; /* parallel to conf->sync_zones */
	size_t nzones[CONF_TARGETS_MAX]; /* those owned, by target */
	struct session *session; /* NULL without synced zones */
	struct problem_sink problems; /* protected by lock */
	struct thread thread;
	struct wakeup wakeup;
	pthread_mutex_t lock;
	_Atomic target_set enabled;
	_Atomic uint64_t enabled_us; /* when that set last changed */
	_Atomic uint64_t requested_us, limited_us; /* the last requests */
	_Atomic uint64_t reconnected_us[CONF_TARGETS_MAX];
	uint64_t closing_until_us[CONF_TARGETS_MAX]; /* the main thread's */

	/* The sync thread's. */
	uint64_t routine_us; /* earliest next pass with nothing missing */
	uint64_t served_us; /* the last limited request that was taken up */
	uint64_t serve_us; /* earliest time to take up another */
	struct sync_zone *running; /* whose pass is in progress, or NULL */
	enum schedule_priority priority; /* of that pass */
};

/* The sync thread */

/* Keeps the highest serial of a target, which a secondary may have. */
static void
note_highest_serial(struct sync_zone *zone, size_t t, uint32_t serial)
{
	struct sync_status *status = &zone->status[t];

	/*
	 * A poll shows that the target was restored. By the time of the pass,
	 * updates may have brought its serial back up, with other contents than
	 * its secondaries have. So remember the restore.
	 * Test: test_restore_is_handled_after_the_serial_has_caught_up.
	 */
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
	/*
	 * A target is restored while it runs, so no connection is lost. It
	 * would stay "in sync", and serve queries, until a routine pass.
	 * Test: test_restore_is_handled_after_the_serial_has_caught_up.
	 */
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
		 * A poll reads serial 5, an update follows, and a pass reads 6
		 * before we take the poll. The 5 would look like a restore.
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
		/*
		 * A server has lost the zone. The pass publishes that only at
		 * its end, and queries must not go there in the meantime.
		 * Test: test_failed_soa_query_withdraws_in_sync.
		 */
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
		 * A reload points a target at a clone with the same serial, or
		 * changes sync_edits_from. If the pass were omitted, a server
		 * that was never compared would be in sync, or the new source
		 * would be shown with a right that it does not have.
		 * Test: test_new_address_needs_a_transfer.
		 * Test: test_new_source_needs_a_transfer.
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

	/* If the last pass has left no digest, or a target is missing now, the
	 * digests cannot match, and the queries would be wasted. */
	if (zone->cached->digest == FLOOR_CACHE_NO_DIGEST ||
	    session->targets != zone->targets)
		return false;
	TARGETS_FOREACH (t, zone->targets) {
		if (!session_query_marker(session, t, &markers[t]))
			return false;
	}
	/*
	 * A server was edited or restored while it was down. Its serial or its
	 * marker shows that, and it must not be declared in sync.
	 * Test: test_pass, "new serial".
	 */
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
		/*
		 * After a reload the status is blank, and would say that edits
		 * are not copied. The last pass found the source in sync, which
		 * it is only with the right to edit.
		 * Test: test_reload_renews_the_last_result.
		 */
		zone->status[t].has_edit_right = t == source;
		zone->status[t].state = SYNC_IN_SYNC;
		/*
		 * An edit need not change the serial. "ddns-muxctl wait" reads
		 * pass_us, and would take a later time for a comparison that
		 * has seen the edit.
		 * Test: test_reload_renews_the_last_result.
		 */
		zone->status[t].pass_us = zone->schedule.compared_us;
		zone->status[t].unchanged_us = start_us;
		/*
		 * Without this, the source would pass for restored after each
		 * reload. A second edit that deletes the stamp of the first
		 * would then be undone (doc/design/SYNC.md 2, rule 6).
		 * Test: test_second_edit_survives_after_an_omitted_pass.
		 */
		zone->memory.uninterrupted_us[t] = start_us;
	}
}

/* Returns whether this pass has found all targets in sync, without a
 * warning. */
static bool
has_nothing_to_report(const struct sync_zone *zone, const struct pass *pass)
{
	size_t t;

	TARGETS_FOREACH (t, zone->targets) {
		const struct sync_status *status = &zone->status[t];

		if (status->pass_us != pass->start_us ||
		    status->state != SYNC_IN_SYNC ||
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
	 * B has missed an update, and is down, or its repair is not verified
	 * yet. If the zone counted as converged, the update path would ignore
	 * the version that it remembers, and B alone could give the name away.
	 * Test: test_unfinished_repair_settles_nothing.
	 */
	if (!pass->is_complete || pass->result.needs_retry)
		return;
	zone->cached->converged_us = pass->start_us;
	/*
	 * A pass finds a conflict, and a target then reconnects with the same
	 * serial. With a digest, omit_pass() would declare all targets in sync.
	 * Test: test_conflict_is_not_ended_by_an_omitted_pass.
	 */
	if (has_nothing_to_report(zone, pass)) {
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
	    .problems = {report_problem, sync},
	    .reconnected_us = sync->reconnected_us,
	    .start_us = mono_us(),
	    .known = zone->cached->known};
	struct schedule_triggers triggers =
	    find_triggers(zone, zone->targets & sync->session->usable);
	struct schedule_next next =
	    schedule_next(&zone->schedule, &triggers, pass.start_us);
	/* Only sync_request_limited() has asked for this pass. */
	bool is_limited = sync->served_us >= zone->schedule.compared_us &&
			  sync->requested_us < zone->schedule.compared_us;
	char zone_text[NAME_TEXT_MAX];
	bool is_omitted;

	sync->priority = next.priority;
	read_serials(zone);
	/*
	 * A reload or a lost connection makes every zone unverified. Most have
	 * not changed, and their transfers would delay those that have.
	 * Test: test_pass, "omitted".
	 */
	is_omitted = next.may_omit && is_unchanged(zone);
	log_debug("zone %s: pass due: %s%s", name_text(zone->name, zone_text),
	    schedule_reason_text(next.reason),
	    is_omitted ? "; omitted, as no serial or marker has changed" : "");
	if (is_omitted) {
		omit_pass(zone, pass.start_us);
		return;
	}
	/*
	 * This pass may find an edit that has left the serial as it was. The
	 * old digest would still match, and later bring "in sync" back.
	 * Test: test_conflict_is_not_ended_by_an_omitted_pass.
	 */
	zone->cached->compared_us = 0;
	zone->cached->digest = FLOOR_CACHE_NO_DIGEST;
	schedule_begin_pass(
	    &zone->schedule, &triggers, next.reason, pass.start_us);
	pass_run(&pass);
	store_results(zone, &pass);
	schedule_end_pass(&zone->schedule, &pass.result, mono_us());
	/*
	 * A zone that keeps failing has its own backoff. If each of its retries
	 * began the common pause again, it would put off the routine passes of
	 * all other zones, and so the copying of their edits.
	 */
	if (!pass.result.needs_retry && !pass.result.was_abandoned)
		sync->routine_us = mono_us() + zone->schedule.pause_us;
	/*
	 * A user with read-only access runs "ddns-muxctl wait" in a loop. The
	 * servers would transfer all zones without a pause.
	 * Test: test_read_only_waits_do_not_exceed_the_load_limit.
	 */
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
	/*
	 * If the first zone is due again after each of its passes, the order of
	 * the configuration would starve the others.
	 * Test: test_zones_take_turns.
	 */
	return a->schedule.pass_us < b->schedule.pass_us;
}

/* Returns the first of the other zones whose pass is due, and sets *first. If
 * there is none, returns NULL, and first->due_us is the time of the next. */
static struct sync_zone *
next_zone(struct sync *sync, struct schedule_next *first)
{
	uint64_t now_us = mono_us(), later_us = MONO_NEVER;
	struct sync_zone *zone, *found = NULL;

	/* A read-only user's request waits for the pause that run_pass() has
	 * set after the previous one. */
	if (sync->limited_us > sync->served_us && now_us >= sync->serve_us)
		sync->served_us = sync->limited_us;
	else if (sync->limited_us > sync->served_us)
		later_us = sync->serve_us;
	for (zone = sync->zones;
	     zone < sync->zones + sync->conf->sync_zones.count; zone++) {
		target_set usable = zone->targets & sync->session->usable;
		struct schedule_triggers triggers;
		struct schedule_next next;

		/*
		 * must_yield() calls this during a pass. If the running zone is
		 * due again, it would abandon its transfer only to repeat it.
		 * Test: test_transfer_yields_only_if_that_helps.
		 */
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
	/*
	 * A routine pass is running when the operator asks for one, or when a
	 * target misses an update. The urgent pass cannot begin until it ends.
	 * Test: test_transfer_yields_only_if_that_helps.
	 */
	bool has_new_trigger = own.requested_us >= zone->schedule.pass_us ||
			       own.missed_us >= zone->schedule.pass_us ||
			       own.reconnected_us >= zone->schedule.pass_us;
	bool is_urgent = schedule_is_urgent(sync->priority) || has_new_trigger;
	struct schedule_next next;

	/*
	 * The transfer of C stalls, while B lacks an update that A has. Those
	 * two need not wait for C. One target alone has nobody to repair.
	 * Test: test_transfer_yields_only_if_that_helps.
	 */
	if (targets_count(finished) > 1 && is_urgent)
		return true;
	/*
	 * One server stalls in the transfer of this zone. The thread runs one
	 * pass at a time, so the other zones would wait for the timeout.
	 * Test: test_stalled_transfers_do_not_delay_other_zones.
	 */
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
		 * Announce the wait before looking for work. A miss that came
		 * between next_zone() and the poll would otherwise not wake us.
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

/* The interface */

/* Makes targets unverified, without a reason to think that they differ. */
static void
withdraw(struct sync_zone *zone, target_set targets)
{
	target_set withdrawn = targets & zone->targets;
	uint64_t now_us = mono_us();
	size_t t;

	TARGETS_FOREACH (t, withdrawn)
		zone->status[t].missed_us = now_us;
	/* A target that is down misses every update, and no pass can help it.
	 * Each would wake the thread for nothing. */
	if (targets_overlap(withdrawn, zone->sync->session->usable))
		wakeup_signal(&zone->sync->wakeup);
}

struct sync *
sync_new(const struct conf *conf, struct addr_table *addrs, size_t worker,
    struct sync_status *table, struct floor_cache *cache)
{
	struct sync *sync = calloc(1, sizeof(*sync));
	size_t i, t;

	if (sync == NULL ||
	    (errno = pthread_mutex_init(&sync->lock, NULL)) != 0) {
		free(sync);
		return NULL;
	}
	sync->conf = conf;
	sync->addrs = addrs;
	sync->cache = cache;
	sync->wakeup.fds[0] = sync->wakeup.fds[1] = -1;
	if (conf->sync_zones.count == 0)
		return sync;
	sync->zones = calloc(conf->sync_zones.count, sizeof(*sync->zones));
	sync->session = session_new(conf, addrs);
	if (sync->zones == NULL || sync->session == NULL ||
	    !wakeup_init(&sync->wakeup)) {
		sync_free(sync);
		return NULL;
	}
	sync->session->usable = TARGETS_EMPTY;
	for (i = 0; i < conf->sync_zones.count; i++) {
		struct sync_zone *zone = &sync->zones[i];

		zone->sync = sync;
		zone->name = &conf->sync_zones.names[i];
		zone->cached =
		    floor_cache_find_zone(cache, zone->name, &zone->spare);
		zone->schedule.has_edit_source =
		    conf_edit_source(conf, zone->name) != TARGET_NONE;
		/*
		 * After a reload, a zone that seemed never to have been
		 * compared would be transferred, even if it is unchanged.
		 * Test: test_reload_renews_the_last_result.
		 */
		zone->schedule.compared_us = zone->cached->compared_us;
		zone->status = table + i * conf->ntargets;
		if (route_shard(zone->name, conf->workers) == worker)
			zone->targets = conf_zone_targets(conf, zone->name);
		pass_memory_init(&zone->memory, zone->targets);
		TARGETS_FOREACH (t, zone->targets) {
			sync->nzones[t]++;
			/*
			 * The hints of a crashed worker are gone, but their
			 * count is in shared memory, and would never reach 0.
			 * Test: test_new_worker_trusts_no_crashed_one.
			 */
			zone->status[t].hints = 0;
		}
		/*
		 * The previous worker may have crashed after it had sent an
		 * update to only one target. Its "in sync" would still stand.
		 * Test: test_new_worker_trusts_no_crashed_one.
		 */
		withdraw(zone, zone->targets);
	}
	return sync;
}

bool
sync_start(struct sync *sync)
{
	if (sync->session == NULL)
		return true;
	sync->session->must_yield = must_yield;
	sync->session->arg = sync;
	return thread_start(&sync->thread, run_thread, sync);
}

void
sync_set_problem_sink(struct sync *sync, struct problem_sink sink)
{
	(void)pthread_mutex_lock(&sync->lock);
	sync->problems = sink;
	(void)pthread_mutex_unlock(&sync->lock);
}

void
sync_free(struct sync *sync)
{
	size_t i;

	if (sync == NULL)
		return;
	if (sync->session != NULL && sync->thread.is_running) {
		/* This aborts a running pass, for which the next generation of
		 * workers would otherwise have to wait. */
		sync->session->usable = TARGETS_EMPTY;
		wakeup_stop(&sync->wakeup);
		thread_join(&sync->thread);
	}
	for (i = 0; sync->zones != NULL && i < sync->conf->sync_zones.count;
	     i++)
		pass_memory_free(&sync->zones[i].memory);
	free(sync->zones);
	session_free(sync->session);
	wakeup_free(&sync->wakeup);
	(void)pthread_mutex_destroy(&sync->lock);
	free(sync);
}

void
sync_set_targets(
    struct sync *sync, target_set enabled, target_set usable, target_set closed)
{
	target_set previous, lost, reconnected, was_enabled;
	size_t i;

	if (sync->session == NULL)
		return;
	was_enabled = atomic_exchange(&sync->enabled, enabled);
	previous = atomic_exchange(&sync->session->usable, usable);
	lost = targets_without(previous, usable);
	/*
	 * A server is restored and restarted between two probes. Only its
	 * closed connection shows that, and it would go on serving queries. But
	 * a server with a short idle timeout closes connections all the time,
	 * and each would cause a pass. So only the first one counts, and such a
	 * server's restarts are detected only by a probe that fails.
	 * Test: test_idle_timeout_is_no_restart.
	 */
	TARGETS_FOREACH (i, closed) {
		if (mono_us() >= sync->closing_until_us[i])
			targets_add(&lost, i);
		sync->closing_until_us[i] = mono_us() + CLOSING_US;
	}
	reconnected = (lost & usable) | targets_without(usable, previous);
	/*
	 * The operator disables a lost target, so that a restored one takes
	 * updates. Only a pass shows that in the status. The other targets do
	 * not count as reconnected: the source would pass for restored, and a
	 * second edit would be undone.
	 * Test: test_disabling_a_target_causes_a_pass.
	 */
	if (enabled != was_enabled)
		sync->enabled_us = mono_us();
	TARGETS_FOREACH (i, reconnected)
		sync->reconnected_us[i] = mono_us();
	if (!targets_is_empty(lost)) {
		for (i = 0; i < sync->conf->sync_zones.count; i++)
			withdraw(&sync->zones[i], lost);
	}
	if (!targets_is_empty(reconnected) || enabled != was_enabled)
		wakeup_signal(&sync->wakeup);
}

void
sync_target_replaced(struct sync *sync, size_t target)
{
	size_t i;

	sync->reconnected_us[target] = mono_us();
	for (i = 0; i < sync->conf->sync_zones.count; i++) {
		struct sync_zone *zone = &sync->zones[i];

		sync_missed(zone, targets_only(target));
		if (!targets_contain(zone->targets, target))
			continue;
		/*
		 * The host name now leads to a new, perhaps empty server. With
		 * the old server's past, queries would prefer it as once in
		 * sync, and its lower serial would be raised as if restored.
		 * Test: test_replaced_target_has_no_past.
		 */
		zone->status[target].verified_s = 0;
		zone->status[target].has_serial = false;
	}
}

void
sync_request(struct sync *sync, uint64_t since_us)
{
	/*
	 * The parent repeats its last request with every change of the live
	 * settings, such as the log level. Each would wake the thread for
	 * nothing.
	 */
	if (since_us <= sync->requested_us)
		return;
	sync->requested_us = since_us;
	wakeup_signal(&sync->wakeup);
}

void
sync_request_zone(struct sync *sync, size_t index)
{
	struct sync_zone *zone = &sync->zones[index];

	assert(index < sync->conf->sync_zones.count);
	zone->requested_us = mono_us();
	/* This outlasts a reload, whose pass must then not be omitted. */
	zone->cached->changed_us = zone->requested_us;
	wakeup_signal(&sync->wakeup);
}

void
sync_request_limited(struct sync *sync, uint64_t since_us)
{
	/* The parent repeats this request with every change of the live
	 * settings too, which would wake the thread for nothing. */
	if (since_us <= sync->limited_us)
		return;
	sync->limited_us = since_us;
	wakeup_signal(&sync->wakeup);
}

size_t
sync_count_zones(const struct sync *sync, size_t target)
{
	return sync->nzones[target];
}

struct sync_zone *
sync_next_zone(struct sync *sync, size_t target, size_t *cursor)
{
	struct sync_zone *zone;

	if (sync->nzones[target] == 0)
		return NULL;
	do {
		zone = &sync->zones[*cursor];
		*cursor = (*cursor + 1) % sync->conf->sync_zones.count;
	} while (!targets_contain(zone->targets, target));
	return zone;
}

const struct name *
sync_zone_name(const struct sync_zone *zone)
{
	return zone->name;
}

void
sync_note_poll(struct sync_zone *zone, size_t target, const uint8_t *response,
    size_t len, uint64_t start_us)
{
	uint32_t serial;
	struct rr soa;

	/*
	 * The zone was deleted on a server that is still up. There is no serial
	 * that could change, so the target would stay "in sync".
	 * Test: test_poll_without_soa_withdraws_in_sync.
	 */
	if (!msg_find_soa(response, len, &soa, &serial)) {
		sync_missed(zone, targets_only(target));
		return;
	}
	(void)pthread_mutex_lock(&zone->sync->lock);
	zone->polls[target].serial = serial;
	zone->polls[target].start_us = start_us;
	zone->polled |= targets_only(target); /* targets_add() is not atomic */
	(void)pthread_mutex_unlock(&zone->sync->lock);
	wakeup_signal(&zone->sync->wakeup);
}

struct sync_zone *
sync_find(struct sync *sync, const struct name *zone)
{
	const struct name *found = zone_set_find(&sync->conf->sync_zones, zone);

	/*
	 * zone_set_find() also finds a parent. An update of a child zone that
	 * is not synced must not get guards and stamps.
	 * Test: test_child_of_a_synced_zone_is_not_synced.
	 */
	if (found == NULL || found->len != zone->len)
		return NULL;
	return &sync->zones[found - sync->conf->sync_zones.names];
}

void
sync_missed(struct sync_zone *zone, target_set targets)
{
	/*
	 * The update path also calls this when no target has missed anything,
	 * as for a rejected update. That must not cost a transfer later.
	 * Test: test_update_that_nobody_missed_is_no_change.
	 */
	if (targets_is_empty(targets))
		return;
	/* The serials need not show the miss, so the pass must not be omitted.
	 * Test: test_pass, "repair". */
	zone->cached->changed_us = mono_us();
	withdraw(zone, targets);
}

void
sync_missed_at(struct sync_zone *zone, size_t target, uint64_t at_us)
{
	/*
	 * A hint from before the last pass fails after a newer miss. Its time
	 * would hide that miss, and make the target "in sync" again.
	 * Test: test_old_hint_does_not_hide_a_new_miss.
	 */
	if (at_us > zone->status[target].missed_us)
		zone->status[target].missed_us = at_us;
	wakeup_signal(&zone->sync->wakeup);
}

void
sync_applied(struct sync_zone *zone, target_set targets)
{
	size_t t;

	/*
	 * A server may keep its serial after an update, or answer from a cache.
	 * Equal serials then prove nothing, so the next pass has to transfer.
	 * Test: test_update_needs_a_transfer_whatever_the_serial.
	 */
	zone->cached->changed_us = mono_us();
	TARGETS_FOREACH (t, targets_without(zone->targets, targets))
		zone->status[t].missed_updates++;
}

target_set
sync_behind(const struct sync_zone *zone)
{
	target_set behind = TARGETS_EMPTY;
	size_t t;

	TARGETS_FOREACH (t, zone->targets) {
		uint32_t state = zone->status[t].state;

		if (state == SYNC_BEHIND || state == SYNC_FAILED)
			targets_add(&behind, t);
	}
	return behind;
}

struct marker
sync_known_marker(struct sync_zone *zone)
{
	struct marker known;

	(void)pthread_mutex_lock(&zone->sync->lock);
	known = zone->cached->known;
	(void)pthread_mutex_unlock(&zone->sync->lock);
	return known;
}

uint64_t
sync_converged_us(const struct sync_zone *zone)
{
	return zone->cached->converged_us;
}

void
sync_hint_added(struct sync_zone *zone, size_t target)
{
	zone->status[target].hints++;
}

void
sync_hint_applied(struct sync_zone *zone, size_t target)
{
	struct sync_status *status = &zone->status[target];
	uint32_t missed = status->missed_updates;

	status->repaired++;
	/*
	 * A pass has reset the count while the hint was queued, or does so just
	 * now. A plain decrement would show four billion missed updates.
	 * Test: test_pass_resets_the_missed_updates.
	 */
	if (missed > 0)
		(void)atomic_compare_exchange_strong(
		    &status->missed_updates, &missed, missed - 1);
	/*
	 * A target has returned, and is due for a pass, because its last miss
	 * is later than its last pass. The schedule delays that pass by 1 s
	 * while there are hints. Without a wakeup after the last one, the
	 * target would stay unverified for all of that time.
	 */
	if (--status->hints == 0 && status->missed_us >= status->pass_us)
		wakeup_signal(&zone->sync->wakeup);
}

void
sync_hint_failed(struct sync_zone *zone, size_t target, uint64_t at_us)
{
	/* The miss comes first. A pass that looked in between would otherwise
	 * see neither a hint nor a miss, and take the target for verified. */
	sync_missed_at(zone, target, at_us);
	zone->status[target].hints--;
	wakeup_signal(&zone->sync->wakeup);
}

target_set
sync_hinted(const struct sync_zone *zone)
{
	target_set hinted = TARGETS_EMPTY;
	size_t t;

	TARGETS_FOREACH (t, zone->targets) {
		if (zone->status[t].hints > 0)
			targets_add(&hinted, t);
	}
	return hinted;
}

uint64_t
sync_reconnected_us(const struct sync *sync, size_t target)
{
	return sync->reconnected_us[target];
}

uint64_t
sync_superseded_us(const struct sync_zone *zone, size_t target)
{
	const struct sync_status *status = &zone->status[target];
	/*
	 * Read the time before the state, as a pass writes it last. We could
	 * otherwise combine an old "in sync" with the time of a pass that has
	 * just found the target behind.
	 */
	uint64_t pass_us = status->pass_us;

	/*
	 * A pass has ended without bringing the target in sync. The hints may
	 * be the only way in which it can still get those writes.
	 * Test: test_unfinished_repair_settles_nothing.
	 */
	if (status->state != SYNC_IN_SYNC)
		return status->superseded_us;
	return mono_max(pass_us, status->superseded_us);
}

bool
sync_is_serial_lower(
    const struct sync_zone *zone, size_t target, uint32_t serial)
{
	const struct sync_status *status = &zone->status[target];

	return status->has_serial &&
	       dns_serial_is_lower(serial, status->serial);
}
