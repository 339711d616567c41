/* SPDX-License-Identifier: ISC */
#include "parent/supervisor/generation.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/os/privs.h"
#include "lib/request/route.h"

/* Allows 5.5 s for draining, 1 s for the final counters, and a margin for a
 * busy host. */
#define STOP_TIMEOUT_US 8000000
#define START_TIMEOUT_US 10000000
/* Workers send a report each second. */
#define WATCHDOG_US 10000000
/* A tick this late means that the parent or the host was suspended. */
#define SUSPENDED_US 2000000
#define RETRY_US 100000

/* Covers the listeners and the pipes of all generations. */
static bool
raise_fd_limit(const struct conf *conf)
{
	return privs_raise_fd_limit(worker_max_fds(conf) +
				    GENERATIONS_MAX *
					((size_t)LISTENERS_MAX +
					    conf->ntargets +
					    5 * (size_t)conf->workers));
}

static bool
list_zones(struct generation *generation)
{
	const struct zone_set *set = &generation->conf->sync_zones;
	size_t i, t;

	generation->zones = calloc(set->count * generation->conf->ntargets + 1,
	    sizeof(*generation->zones));
	for (i = 0; generation->zones != NULL && i < set->count; i++) {
		TARGETS_FOREACH (t,
		    conf_zone_targets(generation->conf, &set->names[i]))
			generation->zones[generation->nzones++] =
			    (struct metrics_zone){
				.name = &set->names[i], .target = t};
	}
	return generation->zones != NULL;
}

static bool
create_children(struct generation *generation)
{
	size_t i;

	generation->children =
	    calloc(generation->conf->workers, sizeof(*generation->children));
	if (generation->children == NULL)
		return false;
	for (i = 0; i < generation->conf->workers; i++) {
		struct child *child = &generation->children[i];

		child_init(child, i);
		child->missed = &generation->env->missed;
		child->conf = generation->conf;
		child->problems = &generation->env->problems;
		child->totals = totals_new(generation->conf);
		if (child->totals == NULL ||
		    !zone_health_init(&child->zones, generation->conf, i))
			return false;
	}
	return true;
}

/* zone points into the generation's sync_zones. */
static struct sync_status *
zone_status(const struct generation *generation, const struct name *zone,
    size_t target)
{
	size_t row = (size_t)(zone - generation->conf->sync_zones.names);

	return &generation
		    ->sync_status[row * generation->conf->ntargets + target];
}

/* Copies a worker's text, which is not trusted, as printable ASCII. */
static void
copy_text(char *to, const char *from, size_t size)
{
	memcpy(to, from, size - 1);
	to[size - 1] = '\0';
	for (; *to != '\0'; to++) {
		if (*to < ' ' || *to > '~')
			*to = '?';
	}
}

void
generation_read_zones(struct generation *generation)
{
	struct metrics_zone *synced;

	_Static_assert(sizeof(synced->reason) == SYNC_REASON_SIZE,
	    "sizes differ");
	for (synced = generation->zones;
	     synced < generation->zones + generation->nzones; synced++) {
		const struct sync_status *status =
		    zone_status(generation, synced->name, synced->target);

		synced->pass_us =
		    status->pass_us; /* read first: a pass writes it last */
		synced->state = sync_status_state(status);
		synced->has_edit_right = status->has_edit_right != 0;
		synced->pending = status->pending;
		synced->missed_updates = status->missed_updates;
		synced->conflicts = status->conflicts;
		synced->repaired = status->repaired;
		synced->verified_s = status->verified_s;
		copy_text(synced->reason, status->reason,
		    sizeof(synced->reason));
		copy_text(synced->warning, status->warning,
		    sizeof(synced->warning));
		synced->has_warning = synced->warning[0] != '\0';
	}
}

void
generation_inherit_zones(struct generation *generation,
    struct generation *previous)
{
	const struct sync_status *before;
	const struct metrics_zone *synced;
	const struct name *zone;
	struct sync_status *status;
	size_t t;

	generation_read_zones(previous);
	for (synced = previous->zones;
	     synced < previous->zones + previous->nzones; synced++) {
		t = conf_find_target(generation->conf,
		    previous->conf->targets[synced->target].name);
		zone =
		    zone_set_find(&generation->conf->sync_zones, synced->name);
		if (t == TARGET_NONE ||
		    !addr_eq(&generation->resolver.addrs[t],
			&previous->resolver.addrs[synced->target]) ||
		    zone == NULL || zone->len != synced->name->len)
			continue;
		status = zone_status(generation, zone, t);
		status->verified_s = synced->verified_s;
		status->repaired = synced->repaired;
		status->missed_updates = (uint32_t)synced->missed_updates;
		before = zone_status(previous, synced->name, synced->target);
		status->serial = before->serial;
		status->has_serial = before->has_serial;
	}
}

/* In a child process, frees all configurations except that of keep. */
static void
free_confs(struct generation_env *env, const struct generation *keep)
{
	struct generation *generation;

	TAILQ_FOREACH (generation, &env->list, link) {
		if (generation != keep)
			conf_free(generation->conf);
	}
}

static void
erase_secrets(void *env)
{
	free_confs(env, NULL);
}

struct generation *
generation_new(struct generation_env *env, struct conf *conf,
    const struct listen_set *old)
{
	struct generation *generation;

	if (!raise_fd_limit(conf)) {
		conf_free(conf);
		return NULL;
	}
	generation = calloc(1, sizeof(*generation));
	if (generation == NULL) {
		log_error("cannot start the workers: out of memory");
		conf_free(conf);
		return NULL;
	}
	TAILQ_INSERT_TAIL(&env->list, generation, link);
	generation->env = env;
	generation->number = ++env->last_number;
	generation->conf = conf;
	resolver_init(&generation->resolver, conf, erase_secrets, env);
	generation->base = totals_new(conf);
	generation->sum = totals_new(conf);
	generation->is_key_blocked = calloc(conf->nclients, sizeof(bool));
	if (generation->base == NULL || generation->sum == NULL ||
	    generation->is_key_blocked == NULL || !list_zones(generation) ||
	    !create_children(generation))
		log_error("cannot start the workers: out of memory");
	else if ((generation->sync_status = shared_status_new(conf)) != NULL &&
		 relay_open(&generation->relays, conf->workers) &&
		 listen_open(conf, old, &generation->listen))
		return generation;
	generation_free(generation, old);
	return NULL;
}

void
generation_free(struct generation *generation, const struct listen_set *keep)
{
	size_t i;

	TAILQ_REMOVE(&generation->env->list, generation, link);
	listen_close(&generation->listen, keep);
	resolver_close(&generation->resolver);
	for (i = 0;
	     generation->children != NULL && i < generation->conf->workers;
	     i++) {
		totals_free(generation->children[i].totals);
		zone_health_free(&generation->children[i].zones);
	}
	free(generation->children);
	totals_free(generation->base);
	totals_free(generation->sum);
	free(generation->is_key_blocked);
	free(generation->zones);
	shared_status_free(generation->sync_status, generation->conf);
	relay_close(&generation->relays);
	conf_free(generation->conf);
	free(generation);
}

static bool
start_worker(struct generation *generation, struct child *child)
{
	struct worker_setup setup = {.conf = generation->conf,
	    .generation = generation->number,
	    .index = child->index,
	    .listen = &generation->listen,
	    .replay_table = generation->env->shared.replay_table,
	    .replay_sets = generation->env->shared.replay_sets,
	    .sync_status = generation->sync_status,
	    .sync_cache = generation->env->shared.sync_cache,
	    .stamp_cache = generation->env->shared.stamp_cache,
	    .relays = &generation->relays,
	    .live_settings = generation->live_settings,
	    .addrs = generation->resolver.addrs};
	pid_t pid;

	listen_restore(&generation->listen);
	pid = child_fork(child, &setup);
	if (pid == 0) {
		/* Wipe the secrets of other generations in the new worker. */
		free_confs(generation->env, generation);
		child_run(&setup);
	}
	return pid != -1;
}

bool
generation_start(struct generation *generation,
    const struct live_settings *live)
{
	size_t i;

	generation_send_settings(generation, live);
	generation->state = GENERATION_STARTING;
	generation->due_us = MONO_NEVER;
	generation->until_us = mono_us() + START_TIMEOUT_US;
	for (i = 0; i < generation->conf->workers; i++) {
		if (!start_worker(generation, &generation->children[i])) {
			generation_drain(generation);
			return false;
		}
	}
	return true;
}

size_t
generation_count_workers(const struct generation *generation)
{
	size_t count = 0, i;

	for (i = 0; i < generation->conf->workers; i++)
		count += child_is_serving(&generation->children[i]);
	return count;
}

bool
generation_is_ready(const struct generation *generation)
{
	return generation_count_workers(generation) ==
		   generation->conf->workers &&
	       resolver_is_ready(&generation->resolver);
}

void
generation_drain(struct generation *generation)
{
	size_t i;

	if (generation->state == GENERATION_DRAINING)
		return;
	generation->state = GENERATION_DRAINING;
	generation->until_us = mono_us() + STOP_TIMEOUT_US;
	for (i = 0; i < generation->conf->workers; i++)
		child_drain(&generation->children[i]);
}

bool
generation_has_exited(const struct generation *generation)
{
	size_t i;

	for (i = 0; i < generation->conf->workers; i++) {
		if (generation->children[i].pid != 0)
			return false;
	}
	return generation->state == GENERATION_DRAINING;
}

bool
generation_is_quiescent(const struct generation *generation)
{
	size_t i;

	for (i = 0; i < generation->conf->workers; i++) {
		if (generation->children[i].pid != 0 &&
		    generation->children[i].stats_fd != -1)
			return false;
	}
	return generation->state == GENERATION_DRAINING;
}

static bool
send_addrs(const struct generation *generation, const struct child *child)
{
	struct worker_msg msg = {.type = WORKER_MSG_ADDR};
	uint32_t i;

	for (i = 0; i < generation->conf->ntargets; i++) {
		msg.addr =
		    (struct target_addr){i, generation->resolver.addrs[i]};
		if (generation->conf->targets[i].host[0] != '\0' &&
		    !worker_msg_write(child->msg_fd, &msg))
			return false;
	}
	return true;
}

/* If the pipe is full, the next tick retries. */
static void
send_settings(const struct generation *generation, struct child *child)
{
	struct worker_msg msg;

	/* An initialiser would leave the parent's stack in the padding. */
	memset(&msg, 0, sizeof(msg));
	msg.type = WORKER_MSG_SETTINGS;
	msg.live_settings = generation->live_settings;
	if (child->msg_fd != -1)
		child->has_settings = send_addrs(generation, child) &&
				      worker_msg_write(child->msg_fd, &msg);
}

void
generation_verify_zone(const struct generation *generation,
    const struct name *zone)
{
	const struct child *owner =
	    &generation->children[route_shard(zone, generation->conf->workers)];
	const struct zone_set *synced = &generation->conf->sync_zones;
	struct worker_msg msg;

	if (owner->msg_fd == -1 || !conf_is_synced(generation->conf, zone))
		return;
	memset(&msg, 0, sizeof(msg));
	msg.type = WORKER_MSG_VERIFY;
	msg.zone = (uint32_t)(zone_set_find(synced, zone) - synced->names);
	(void)worker_msg_write(owner->msg_fd, &msg);
}

void
generation_send_settings(struct generation *generation,
    const struct live_settings *live)
{
	target_set disabled = generation->live_settings.disabled;
	target_set unwritable = generation->live_settings.unwritable;
	size_t i;

	generation->live_settings = *live;
	generation->live_settings.disabled = disabled;
	generation->live_settings.unwritable = unwritable;
	generation->live_settings.may_serve =
	    generation->state == GENERATION_SERVING;
	for (i = 0; i < generation->conf->workers; i++)
		send_settings(generation, &generation->children[i]);
}

static bool
takes_precedence(const struct probe_health *a, const struct probe_health *b)
{
	if (a->state != b->state)
		return a->state > b->state;
	return a->start_us < b->start_us;
}

const struct child *
generation_find_reporter(const struct generation *generation, size_t target)
{
	const struct child *child, *found = NULL;

	for (child = generation->children;
	     child < generation->children + generation->conf->workers;
	     child++) {
		if (!child_is_serving(child))
			continue;
		if (found == NULL || takes_precedence(&child->health[target],
					 &found->health[target]))
			found = child;
	}
	return found;
}

static uint64_t
tick_worker(struct generation *generation, struct child *child, uint64_t now)
{
	if (child->pid == 0 && now >= child->restart_us &&
	    !start_worker(generation, child))
		child_schedule_restart(child);
	if (child->pid == 0)
		return child->restart_us;
	/* Read pending reports first, in case the parent itself was delayed. */
	if (now >= child->last_seen_us + WATCHDOG_US)
		child_read(child);
	if (now >= child->last_seen_us + WATCHDOG_US) {
		log_error("worker %zu, pid %ld, is unresponsive: killed",
		    child->index, (long)child->pid);
		child_kill(child);
		child->last_seen_us = now;
	}
	if (!child->has_settings)
		send_settings(generation, child);
	return child->has_settings ? child->last_seen_us + WATCHDOG_US
				   : now + RETRY_US;
}

uint64_t
generation_tick(struct generation *generation)
{
	uint64_t now = mono_us(), due = MONO_NEVER;
	bool was_suspended = now > generation->due_us &&
			     now - generation->due_us >= SUSPENDED_US;
	size_t i;

	if (generation->state != GENERATION_DRAINING &&
	    resolver_tick(&generation->resolver))
		generation_send_settings(generation,
		    &generation->live_settings);
	/*
	 * The workers were ready first, and the wait for the addresses has only
	 * just ended, after supervisor_advance() has run. No event reports
	 * that, so the parent would sleep with a generation that could serve.
	 */
	if (generation->state == GENERATION_STARTING &&
	    generation_is_ready(generation))
		return now;
	if (generation->state == GENERATION_STARTING &&
	    now < generation->resolver.ready_us)
		return generation->resolver.ready_us;
	if (generation->state == GENERATION_STARTING ||
	    generation->state == GENERATION_DRAINING) {
		if (now < generation->until_us)
			return generation->until_us;
		for (i = 0; i < generation->conf->workers; i++) {
			const struct child *child = &generation->children[i];

			if (child->pid != 0)
				log_error("worker %zu, pid %ld, did not %s in "
					  "time: killed",
				    child->index, (long)child->pid,
				    generation->state == GENERATION_STARTING
					? "start"
					: "exit");
			child_kill(&generation->children[i]);
		}
		generation->until_us = now + STOP_TIMEOUT_US;
		return generation->until_us;
	}
	for (i = 0; i < generation->conf->workers; i++) {
		struct child *child = &generation->children[i];

		/* Time spent suspended does not count as a hang. */
		if (was_suspended)
			child->last_seen_us = now;
		due = mono_min(due, tick_worker(generation, child, now));
		due = mono_min(due, child_log_due(child));
	}
	generation->due_us = due;
	return due;
}

void
generation_sum(const struct generation *generation, struct totals *sum,
    const struct conf *conf)
{
	size_t i;

	totals_merge(sum, conf, generation->base, generation->conf);
	for (i = 0; i < generation->conf->workers; i++)
		totals_merge(sum, conf, generation->children[i].totals,
		    generation->conf);
}
