/* SPDX-License-Identifier: ISC */
#include "worker/pass/sync.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/base/siphash.h"
#include "lib/base/thread.h"
#include "lib/dns/text.h"
#include "lib/net/sock.h"
#include "lib/net/wakeup.h"
#include "lib/request/route.h"
#include "worker/pass/pass.h"

/* A target that closes connections this often is not assumed to restart. */
#define CLOSING_US 30000000

struct sync_zone {
	struct sync *sync;
	const struct name *name;
	uint32_t targets; /* 0: another worker owns the zone */
	struct sync_status *status; /* by target */
	struct floor_cache_zone
	    *cached; /* its marker is protected by sync->lock */
	struct floor_cache_zone spare;

	/* The targets whose last poll the sync thread has not taken yet. The
	 * polls are protected by sync->lock. */
	_Atomic uint32_t polled;
	struct {
		uint32_t serial;
		uint64_t start_us;
	} polls[CONF_TARGETS_MAX];

	/* The sync thread's. */
	struct schedule schedule;
	uint64_t serials_us; /* when the last pass had read the serials */
	struct pass_memory memory;
};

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
	_Atomic uint32_t enabled; /* set of targets */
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

/* Makes targets unverified, without a reason to think that they differ. */
static void
withdraw(struct sync_zone *z, uint32_t targets)
{
	uint64_t now_us = mono_us();
	size_t t;

	TARGETS_FOREACH (t, targets & z->targets)
		z->status[t].missed_us = now_us;
	if ((targets & z->targets & z->sync->session->usable) != 0)
		wakeup_signal(&z->sync->wakeup);
}

/* The sync thread */

/* Keeps the highest serial of a target, which a secondary may have. */
static void
note_highest_serial(struct sync_zone *z, size_t t, uint32_t serial)
{
	struct sync_status *status = &z->status[t];

	if (sync_is_serial_lower(z, t, serial)) {
		z->memory.rolled_back |= target_bit(t);
		return;
	}
	status->serial = serial;
	status->has_serial = true;
}

/* A target whose serial has decreased is no longer in sync. */
static void
note_serial(struct sync_zone *z, size_t t, uint32_t serial)
{
	if (!schedule_note_serial(&z->schedule, t, serial))
		sync_missed(z, target_bit(t));
	note_highest_serial(z, t, serial);
}

/* Takes the serials from polls. One that began before a pass had read the
 * serials may be older than those, and would look like a restore. */
static void
take_polls(struct sync_zone *z)
{
	size_t t;

	if (z->polled == 0)
		return;
	(void)pthread_mutex_lock(&z->sync->lock);
	TARGETS_FOREACH (t, z->polled) {
		if (z->polls[t].start_us > z->serials_us)
			note_serial(z, t, z->polls[t].serial);
	}
	z->polled = 0;
	(void)pthread_mutex_unlock(&z->sync->lock);
}

/* Begins a pass's session, and reads the serials that it is about to compare.
 */
static void
read_serials(struct sync_zone *z)
{
	struct session *s = z->sync->session;
	uint32_t serial;
	struct rr soa;
	size_t t;

	session_begin(s, z->name, z->targets & s->usable);
	TARGETS_FOREACH (t, s->targets) {
		if (session_query_soa(s, t, &soa, &serial))
			note_serial(z, t, serial);
		else
			sync_missed(z, target_bit(t));
	}
	z->serials_us = mono_us();
}

/* Returns a digest of the targets' identities, markers and last serials. It
 * does not depend on their order, which a reload may change. */
static uint64_t
digest_copies(const struct sync_zone *z, const struct marker *markers)
{
	const struct conf *conf = z->sync->conf;
	uint32_t source = conf_edit_source(conf, z->name);
	uint64_t sum = 0;
	size_t t;

	TARGETS_FOREACH (t, z->targets) {
		struct addr addr = addr_table_get(z->sync->addrs, t);
		const struct marker *m = &markers[t];
		char text[ADDR_TEXT_MAX];
		uint64_t fields[] = {0, z->schedule.serials[t], m->lineage,
		    m->synced, m->purged, m->nonce, m->has_edit_right,
		    targets_contain(source, t)};

		addr_text(&addr, text);
		fields[0] = siphash(
		    z->sync->cache->key, (const uint8_t *)text, strlen(text));
		sum += siphash(z->sync->cache->key, (const uint8_t *)fields,
		    sizeof(fields));
	}
	return sum;
}

/* Returns whether all targets have the serials and markers with which the last
 * pass found them in sync. Call after read_serials(). */
static bool
is_unchanged(struct sync_zone *z)
{
	struct marker markers[CONF_TARGETS_MAX];
	struct session *s = z->sync->session;
	size_t t;

	if (z->cached->digest == 0 || s->targets != z->targets)
		return false;
	TARGETS_FOREACH (t, z->targets) {
		if (!session_query_marker(s, t, &markers[t]))
			return false;
	}
	return digest_copies(z, markers) == z->cached->digest;
}

/* Renews the result of the last pass, which may be that of an earlier worker.
 */
static void
omit_pass(struct sync_zone *z, uint64_t start_us)
{
	char zone[NAME_TEXT_MAX];
	size_t t;

	schedule_omit_pass(&z->schedule, start_us);
	TARGETS_FOREACH (t, z->targets) {
		if (z->status[t].state != SYNC_IN_SYNC)
			log_info(
			    "zone %s: target %s: in sync, as it is unchanged",
			    name_text(z->name, zone),
			    z->sync->conf->targets[t].name);
		z->status[t].state = SYNC_IN_SYNC;
		z->status[t].pass_us = z->schedule.compared_us;
		z->status[t].unchanged_us = start_us;
		z->memory.verified_us[t] = start_us;
	}
}

static bool
has_nothing_to_report(const struct sync_zone *z, const struct pass *p)
{
	size_t t;

	TARGETS_FOREACH (t, z->targets) {
		const struct sync_status *status = &z->status[t];

		if (status->pass_us != p->start_us ||
		    status->state != SYNC_IN_SYNC || status->reason[0] != '\0')
			return false;
	}
	return true;
}

/* Publishes a pass's results to the update path, and to later workers. */
static void
store_results(struct sync_zone *z, const struct pass *p)
{
	(void)pthread_mutex_lock(&z->sync->lock);
	z->cached->known = p->known;
	(void)pthread_mutex_unlock(&z->sync->lock);
	if (!p->is_complete || p->result.needs_retry)
		return;
	z->cached->converged_us = p->start_us;
	if (has_nothing_to_report(z, p)) {
		z->cached->compared_us = p->start_us;
		z->cached->digest = digest_copies(z, p->markers);
	}
}

/* Returns the reasons for a pass that concern these targets. */
static struct schedule_triggers
find_triggers(const struct sync_zone *z, uint32_t targets)
{
	const struct sync *s = z->sync;
	struct schedule_triggers triggers = {
	    .requested_us = mono_max(s->requested_us, s->served_us),
	    .reconnected_us = s->enabled_us,
	    .changed_us = z->cached->changed_us,
	    .routine_us = s->routine_us,
	    .has_hints = (sync_hinted(z) & targets) != 0};
	size_t t;

	TARGETS_FOREACH (t, targets) {
		triggers.missed_us =
		    mono_max(triggers.missed_us, z->status[t].missed_us);
		triggers.reconnected_us =
		    mono_max(triggers.reconnected_us, s->reconnected_us[t]);
	}
	return triggers;
}

static void
report_problem(void *arg, const struct problem *p)
{
	struct sync *s = arg;

	(void)pthread_mutex_lock(&s->lock);
	if (s->problems.report != NULL)
		s->problems.report(s->problems.arg, p);
	(void)pthread_mutex_unlock(&s->lock);
}

static void
run_pass(struct sync_zone *z)
{
	struct sync *s = z->sync;
	struct pass p = {.session = s->session,
	    .targets = z->targets,
	    .enabled = z->targets & s->enabled,
	    .status = z->status,
	    .memory = &z->memory,
	    .problems = {report_problem, s},
	    .reconnected_us = s->reconnected_us,
	    .start_us = mono_us(),
	    .known = z->cached->known};
	struct schedule_triggers triggers =
	    find_triggers(z, z->targets & s->session->usable);
	struct schedule_next next =
	    schedule_next(&z->schedule, &triggers, p.start_us);
	bool is_limited = s->served_us >= z->schedule.compared_us &&
			  s->requested_us < z->schedule.compared_us;
	char zone[NAME_TEXT_MAX];
	bool is_omitted;

	s->priority = next.priority;
	read_serials(z);
	is_omitted = next.may_omit && is_unchanged(z);
	log_debug("zone %s: pass due: %s%s", name_text(z->name, zone),
	    schedule_reason_text(next.reason),
	    is_omitted ? "; omitted, as no serial or marker has changed" : "");
	if (is_omitted) {
		omit_pass(z, p.start_us);
		return;
	}
	z->cached->digest = z->cached->compared_us = 0;
	schedule_begin_pass(&z->schedule, &triggers, next.reason, p.start_us);
	pass_run(&p);
	store_results(z, &p);
	schedule_end_pass(&z->schedule, &p.result, mono_us());
	if (!p.result.needs_retry && !p.result.was_abandoned)
		s->routine_us = mono_us() + z->schedule.pause_us;
	if (is_limited)
		s->serve_us =
		    mono_max(s->serve_us, mono_us()) + z->schedule.pause_us;
}

/* Returns whether zone a goes before zone b, if both are due. */
static bool
precedes(const struct sync_zone *a, struct schedule_next a_next,
    const struct sync_zone *b, struct schedule_next b_next)
{
	if (a_next.priority != b_next.priority)
		return a_next.priority < b_next.priority;
	return a->schedule.pass_us < b->schedule.pass_us;
}

/* Returns the first of the other zones whose pass is due, and sets *first. If
 * there is none, returns NULL, and first->due_us is the time of the next. */
static struct sync_zone *
next_zone(struct sync *s, struct schedule_next *first)
{
	uint64_t now_us = mono_us(), later_us = UINT64_MAX;
	struct sync_zone *z, *found = NULL;

	if (s->limited_us > s->served_us && now_us >= s->serve_us)
		s->served_us = s->limited_us;
	else if (s->limited_us > s->served_us)
		later_us = s->serve_us;
	for (z = s->zones; z < s->zones + s->conf->sync_zones.count; z++) {
		uint32_t usable = z->targets & s->session->usable;
		struct schedule_triggers triggers;
		struct schedule_next next;

		if (usable == 0 || z == s->running)
			continue;
		take_polls(z);
		triggers = find_triggers(z, usable);
		next = schedule_next(&z->schedule, &triggers, now_us);
		if (next.due_us > now_us) {
			later_us = mono_min(later_us, next.due_us);
		} else if (found == NULL || precedes(z, next, found, *first)) {
			found = z;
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
must_yield(void *arg, uint64_t overdue_us, uint32_t finished)
{
	struct sync *s = arg;
	const struct sync_zone *z = s->running;
	struct schedule_triggers own = find_triggers(z, finished);
	bool is_urgent =
	    s->priority < PRIORITY_ROUTINE ||
	    own.requested_us >= z->schedule.pass_us ||
	    mono_max(own.missed_us, own.reconnected_us) >= z->schedule.pass_us;
	struct schedule_next next;

	if (targets_count(finished) > 1 && is_urgent)
		return true;
	return next_zone(s, &next) != NULL &&
	       schedule_must_yield(&z->schedule, overdue_us, next.priority);
}

static void
run_thread(void *arg)
{
	struct sync *s = arg;
	struct pollfd pfd = {.fd = s->wakeup.fds[0], .events = POLLIN};
	struct schedule_next next;

	while (!s->wakeup.is_stopping) {
		wakeup_begin_wait(&s->wakeup);
		s->running = next_zone(s, &next);
		if (s->running == NULL) {
			session_disconnect(s->session);
			sock_poll(&pfd, 1, next.due_us);
			wakeup_end_wait(&s->wakeup, pfd.revents != 0);
			continue;
		}
		run_pass(s->running);
		s->running = NULL;
	}
}

/* The worker's main thread */

struct sync *
sync_new(const struct conf *conf, struct addr_table *addrs, size_t worker,
    struct sync_status *table, struct floor_cache *cache)
{
	struct sync *s = calloc(1, sizeof(*s));
	size_t i, t;

	if (s == NULL || (errno = pthread_mutex_init(&s->lock, NULL)) != 0) {
		free(s);
		return NULL;
	}
	s->conf = conf;
	s->addrs = addrs;
	s->cache = cache;
	s->wakeup.fds[0] = s->wakeup.fds[1] = -1;
	if (conf->sync_zones.count == 0)
		return s;
	s->zones = calloc(conf->sync_zones.count, sizeof(*s->zones));
	s->session = session_new(conf, addrs);
	if (s->zones == NULL || s->session == NULL ||
	    !wakeup_init(&s->wakeup)) {
		sync_free(s);
		return NULL;
	}
	s->session->usable = 0;
	s->session->must_yield = must_yield;
	s->session->arg = s;
	for (i = 0; i < conf->sync_zones.count; i++) {
		struct sync_zone *z = &s->zones[i];

		z->sync = s;
		z->name = &conf->sync_zones.names[i];
		z->cached = floor_cache_find_zone(cache, z->name, &z->spare);
		z->schedule.has_edit_source =
		    conf_edit_source(conf, z->name) != 0;
		z->schedule.compared_us = z->cached->compared_us;
		z->status = table + i * conf->ntargets;
		if (route_shard(z->name, conf->workers) == worker)
			z->targets = route_targets(conf, z->name);
		pass_memory_init(&z->memory, z->targets);
		TARGETS_FOREACH (t, z->targets) {
			s->nzones[t]++;
			z->status[t].hints = 0;
		}
		/* A previous worker may have crashed with updates in flight. */
		withdraw(z, z->targets);
	}
	return s;
}

bool
sync_start(struct sync *s)
{
	return s->session == NULL || thread_start(&s->thread, run_thread, s);
}

void
sync_set_problem_sink(struct sync *s, struct problem_sink sink)
{
	(void)pthread_mutex_lock(&s->lock);
	s->problems = sink;
	(void)pthread_mutex_unlock(&s->lock);
}

void
sync_free(struct sync *s)
{
	size_t i;

	if (s == NULL)
		return;
	if (s->session != NULL && s->thread.is_running) {
		s->session->usable = 0;
		wakeup_stop(&s->wakeup);
		thread_join(&s->thread);
	}
	for (i = 0; s->zones != NULL && i < s->conf->sync_zones.count; i++)
		pass_memory_free(&s->zones[i].memory);
	free(s->zones);
	session_free(s->session);
	wakeup_free(&s->wakeup);
	(void)pthread_mutex_destroy(&s->lock);
	free(s);
}

void
sync_set_targets(
    struct sync *s, uint32_t enabled, uint32_t usable, uint32_t closed)
{
	uint32_t previous, lost, reconnected, was_enabled;
	size_t i;

	if (s->session == NULL)
		return;
	was_enabled = atomic_exchange(&s->enabled, enabled);
	previous = atomic_exchange(&s->session->usable, usable);
	lost = previous & ~usable;
	/* A server that closes connections all the time has a short idle
	 * timeout. Its restarts are detected only by a probe that fails. */
	TARGETS_FOREACH (i, closed) {
		if (mono_us() >= s->closing_until_us[i])
			lost |= target_bit(i);
		s->closing_until_us[i] = mono_us() + CLOSING_US;
	}
	reconnected = (lost & usable) | (usable & ~previous);
	/* Which targets are enabled decides which copies count as current. That
	 * needs a pass as well, but the other targets stay verified. */
	if (enabled != was_enabled)
		s->enabled_us = mono_us();
	TARGETS_FOREACH (i, reconnected)
		s->reconnected_us[i] = mono_us();
	for (i = 0; lost != 0 && i < s->conf->sync_zones.count; i++)
		withdraw(&s->zones[i], lost);
	if (reconnected != 0 || enabled != was_enabled)
		wakeup_signal(&s->wakeup);
}

void
sync_target_replaced(struct sync *s, size_t target)
{
	size_t i;

	s->reconnected_us[target] = mono_us();
	for (i = 0; i < s->conf->sync_zones.count; i++) {
		struct sync_zone *z = &s->zones[i];

		sync_missed(z, target_bit(target));
		if (!targets_contain(z->targets, target))
			continue;
		z->status[target].verified_s = 0;
		z->status[target].has_serial = false;
	}
}

void
sync_request(struct sync *s, uint64_t since_us)
{
	if (since_us <= s->requested_us)
		return;
	s->requested_us = since_us;
	wakeup_signal(&s->wakeup);
}

void
sync_request_limited(struct sync *s, uint64_t since_us)
{
	if (since_us <= s->limited_us)
		return;
	s->limited_us = since_us;
	wakeup_signal(&s->wakeup);
}

size_t
sync_count_zones(const struct sync *s, size_t target)
{
	return s->nzones[target];
}

struct sync_zone *
sync_next_zone(struct sync *s, size_t target, size_t *cursor)
{
	struct sync_zone *z;

	if (s->nzones[target] == 0)
		return NULL;
	do {
		z = &s->zones[*cursor];
		*cursor = (*cursor + 1) % s->conf->sync_zones.count;
	} while (!targets_contain(z->targets, target));
	return z;
}

const struct name *
sync_zone_name(const struct sync_zone *z)
{
	return z->name;
}

void
sync_note_poll(struct sync_zone *z, size_t target, const uint8_t *response,
    size_t len, uint64_t start_us)
{
	uint32_t serial;
	struct rr soa;

	if (!msg_find_soa(response, len, &soa, &serial)) {
		sync_missed(z, target_bit(target));
		return;
	}
	(void)pthread_mutex_lock(&z->sync->lock);
	z->polls[target].serial = serial;
	z->polls[target].start_us = start_us;
	z->polled |= target_bit(target);
	(void)pthread_mutex_unlock(&z->sync->lock);
	wakeup_signal(&z->sync->wakeup);
}

struct sync_zone *
sync_find(struct sync *s, const struct name *zone)
{
	const struct name *found = zone_set_find(&s->conf->sync_zones, zone);

	if (found == NULL || found->len != zone->len)
		return NULL;
	return &s->zones[found - s->conf->sync_zones.names];
}

void
sync_missed(struct sync_zone *z, uint32_t targets)
{
	if (targets == 0)
		return;
	z->cached->changed_us = mono_us();
	withdraw(z, targets);
}

void
sync_missed_at(struct sync_zone *z, size_t target, uint64_t at_us)
{
	if (at_us > z->status[target].missed_us)
		z->status[target].missed_us = at_us;
	wakeup_signal(&z->sync->wakeup);
}

void
sync_applied(struct sync_zone *z, uint32_t targets)
{
	size_t t;

	z->cached->changed_us = mono_us();
	TARGETS_FOREACH (t, z->targets & ~targets)
		z->status[t].missed_updates++;
}

uint32_t
sync_behind(const struct sync_zone *z)
{
	uint32_t behind = 0;
	size_t t;

	TARGETS_FOREACH (t, z->targets) {
		if (z->status[t].state >= SYNC_BEHIND)
			behind |= target_bit(t);
	}
	return behind;
}

struct marker
sync_known_marker(struct sync_zone *z)
{
	struct marker known;

	(void)pthread_mutex_lock(&z->sync->lock);
	known = z->cached->known;
	(void)pthread_mutex_unlock(&z->sync->lock);
	return known;
}

uint64_t
sync_converged_us(const struct sync_zone *z)
{
	return z->cached->converged_us;
}

void
sync_hint_added(struct sync_zone *z, size_t target)
{
	z->status[target].hints++;
}

void
sync_hint_applied(struct sync_zone *z, size_t target)
{
	struct sync_status *status = &z->status[target];
	uint32_t missed = status->missed_updates;

	status->repaired++;
	/* A pass may have reset the count meanwhile. */
	if (missed > 0)
		(void)atomic_compare_exchange_strong(
		    &status->missed_updates, &missed, missed - 1);
	/* A pass may be waiting for the last hint. */
	if (--status->hints == 0 && status->missed_us >= status->pass_us)
		wakeup_signal(&z->sync->wakeup);
}

void
sync_hint_failed(struct sync_zone *z, size_t target, uint64_t at_us)
{
	sync_missed_at(z, target, at_us);
	z->status[target].hints--;
	wakeup_signal(&z->sync->wakeup);
}

uint32_t
sync_hinted(const struct sync_zone *z)
{
	uint32_t hinted = 0;
	size_t t;

	TARGETS_FOREACH (t, z->targets) {
		if (z->status[t].hints > 0)
			hinted |= target_bit(t);
	}
	return hinted;
}

uint64_t
sync_reconnected_us(const struct sync *s, size_t target)
{
	return s->reconnected_us[target];
}

uint64_t
sync_superseded_us(const struct sync_zone *z, size_t target)
{
	/* Read first: a pass writes it last. */
	uint64_t pass_us = z->status[target].pass_us;

	if (z->status[target].state != SYNC_IN_SYNC)
		pass_us = 0;
	return mono_max(pass_us, z->status[target].superseded_us);
}

bool
sync_is_serial_lower(const struct sync_zone *z, size_t target, uint32_t serial)
{
	const struct sync_status *status = &z->status[target];

	return status->has_serial &&
	       dns_serial_is_lower(serial, status->serial);
}
