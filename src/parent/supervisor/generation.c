/* SPDX-License-Identifier: ISC */
#include "parent/supervisor/generation.h"

#include <stdlib.h>

#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/os/privs.h"
#include "lib/request/route.h"

/* Allows 5.5 s for draining, 1 s for the final counters, and a margin for a
 * busy host. */
#define STOP_TIMEOUT_US 8000000
#define START_TIMEOUT_US 10000000
/* Workers send a frame each second. */
#define WATCHDOG_US 10000000
/* A tick this late means that the parent or the host was suspended. */
#define SUSPENDED_US 2000000
#define RETRY_US 100000

/* Covers the sockets of all workers and the pipes of all generations. */
static bool
raise_fd_limit(const struct conf *conf)
{
	return privs_raise_fd_limit(
	    worker_max_fds(conf) + conf->ntargets * GENERATIONS_MAX +
	    (size_t)conf->workers * (conf->nlisten_udp + 5 * GENERATIONS_MAX));
}

static bool
list_zones(struct generation *g)
{
	const struct zone_set *set = &g->conf->sync_zones;
	size_t i, t;

	g->zones =
	    calloc(set->count * g->conf->ntargets + 1, sizeof(*g->zones));
	for (i = 0; g->zones != NULL && i < set->count; i++) {
		TARGETS_FOREACH (t, route_targets(g->conf, &set->names[i]))
			g->zones[g->nzones++] = (struct metrics_zone){
			    .name = &set->names[i], .target = t};
	}
	return g->zones != NULL;
}

static bool
create_children(struct generation *g)
{
	size_t i;

	g->children = calloc(g->conf->workers, sizeof(*g->children));
	if (g->children == NULL)
		return false;
	for (i = 0; i < g->conf->workers; i++) {
		struct child *c = &g->children[i];

		child_init(c, i);
		c->missed = g->missed;
		c->conf = g->conf;
		c->problems = &g->env->problems;
		c->totals = totals_new(g->conf);
		if (c->totals == NULL)
			return false;
	}
	return true;
}

/* zone points into the generation's sync_zones. */
static struct sync_status *
zone_status(const struct generation *g, const struct name *zone, size_t target)
{
	size_t row = (size_t)(zone - g->conf->sync_zones.names);

	return &g->sync_status[row * g->conf->ntargets + target];
}

void
generation_read_zones(struct generation *g)
{
	struct metrics_zone *z;
	char *c;

	_Static_assert(sizeof(z->reason) == SYNC_REASON_SIZE, "sizes differ");
	for (z = g->zones; z < g->zones + g->nzones; z++) {
		const struct sync_status *s =
		    zone_status(g, z->name, z->target);

		z->pass_us = s->pass_us; /* read first: a pass writes it last */
		z->state = sync_status_state(s);
		z->is_outdated = s->is_outdated != 0;
		z->has_edit_right = s->has_edit_right != 0;
		z->pending = s->pending;
		z->missed_updates = s->missed_updates;
		z->conflicts = s->conflicts;
		z->repaired = s->repaired;
		z->verified_s = s->verified_s;
		memcpy(z->reason, s->reason, sizeof(z->reason) - 1);
		for (c = z->reason; *c != '\0'; c++) {
			if (*c < ' ' || *c > '~')
				*c = '?';
		}
	}
}

void
generation_inherit_zones(struct generation *g, struct generation *previous)
{
	const struct conf_target *old, *new;
	const struct sync_status *before;
	const struct metrics_zone *z;
	const struct name *zone;
	struct sync_status *s;

	generation_read_zones(previous);
	for (z = previous->zones; z < previous->zones + previous->nzones; z++) {
		old = &previous->conf->targets[z->target];
		new = conf_find_target(g->conf, old->name);
		zone = zone_set_find(&g->conf->sync_zones, z->name);
		if (new == NULL ||
		    !addr_eq(&g->resolver.addrs[new - g->conf->targets],
			&previous->resolver.addrs[z->target]) ||
		    zone == NULL || zone->len != z->name->len)
			continue;
		s = zone_status(g, zone, (size_t)(new - g->conf->targets));
		s->verified_s = z->verified_s;
		s->repaired = z->repaired;
		s->missed_updates = (uint32_t)z->missed_updates;
		before = zone_status(previous, z->name, z->target);
		s->serial = before->serial;
		s->has_serial = before->has_serial;
	}
}

/* In a child process, frees all configurations except that of keep. */
static void
free_confs(struct generation_env *env, const struct generation *keep)
{
	struct generation *g;

	TAILQ_FOREACH (g, &env->list, link) {
		if (g != keep)
			conf_free(g->conf);
	}
}

static void
erase_secrets(void *env)
{
	free_confs(env, NULL);
}

struct generation *
generation_new(
    struct generation_env *env, struct conf *conf, const struct listen_set *old)
{
	struct generation *g;

	if (!raise_fd_limit(conf)) {
		conf_free(conf);
		return NULL;
	}
	g = calloc(1, sizeof(*g));
	if (g == NULL) {
		log_error("cannot start the workers: out of memory");
		conf_free(conf);
		return NULL;
	}
	TAILQ_INSERT_TAIL(&env->list, g, link);
	relay_init(&g->relays);
	g->env = env;
	g->number = ++env->last_number;
	g->conf = conf;
	g->created_us = mono_us();
	resolver_init(&g->resolver, conf, erase_secrets, env);
	g->base = totals_new(conf);
	if (g->base == NULL || !list_zones(g) || !create_children(g))
		log_error("cannot start the workers: out of memory");
	else if ((g->sync_status = shared_status_new(conf)) != NULL &&
		 relay_open(&g->relays, conf->workers) &&
		 listen_open(conf, old, &g->listen))
		return g;
	generation_free(g, old);
	return NULL;
}

void
generation_free(struct generation *g, const struct listen_set *keep)
{
	size_t i;

	TAILQ_REMOVE(&g->env->list, g, link);
	listen_close(&g->listen, keep);
	resolver_close(&g->resolver);
	for (i = 0; g->children != NULL && i < g->conf->workers; i++)
		totals_free(g->children[i].totals);
	free(g->children);
	totals_free(g->base);
	free(g->zones);
	shared_status_free(g->sync_status, g->conf);
	relay_close(&g->relays);
	conf_free(g->conf);
	free(g);
}

static bool
start_worker(struct generation *g, struct child *c)
{
	struct worker_setup setup = {.conf = g->conf,
	    .generation = g->number,
	    .index = c->index,
	    .listen = &g->listen,
	    .replay_table = g->env->shared.replay_table,
	    .replay_sets = g->env->shared.replay_sets,
	    .sync_status = g->sync_status,
	    .sync_cache = g->env->shared.sync_cache,
	    .stamp_cache = g->env->shared.stamp_cache,
	    .relays = &g->relays,
	    .live_settings = g->live_settings,
	    .addrs = g->resolver.addrs};
	pid_t pid;

	listen_restore(&g->listen, c->index, g->conf->workers);
	pid = child_fork(c, &setup);
	if (pid == 0) {
		/* Wipe the secrets of other generations in the new worker. */
		free_confs(g->env, g);
		child_run(&setup);
	}
	return pid != -1;
}

bool
generation_start(struct generation *g, const struct live_settings *live)
{
	size_t i;

	generation_send_settings(g, live);
	g->state = GENERATION_STARTING;
	g->due_us = UINT64_MAX;
	g->until_us = mono_us() + START_TIMEOUT_US;
	for (i = 0; i < g->conf->workers; i++) {
		if (!start_worker(g, &g->children[i])) {
			generation_drain(g);
			return false;
		}
	}
	return true;
}

bool
generation_is_ready(const struct generation *g)
{
	size_t i = 0;

	while (i < g->conf->workers && g->children[i].is_ready)
		i++;
	return i == g->conf->workers && resolver_is_ready(&g->resolver);
}

void
generation_drain(struct generation *g)
{
	size_t i;

	if (g->state == GENERATION_DRAINING)
		return;
	g->state = GENERATION_DRAINING;
	g->until_us = mono_us() + STOP_TIMEOUT_US;
	for (i = 0; i < g->conf->workers; i++)
		child_drain(&g->children[i]);
}

bool
generation_has_exited(const struct generation *g)
{
	size_t i;

	for (i = 0; i < g->conf->workers; i++) {
		if (g->children[i].pid != 0)
			return false;
	}
	return g->state == GENERATION_DRAINING;
}

bool
generation_is_quiescent(const struct generation *g)
{
	size_t i;

	for (i = 0; i < g->conf->workers; i++) {
		if (g->children[i].pid != 0 && g->children[i].stats_fd != -1)
			return false;
	}
	return g->state == GENERATION_DRAINING;
}

static bool
send_addrs(const struct generation *g, const struct child *c)
{
	struct worker_msg msg = {.type = WORKER_MSG_ADDR};
	uint32_t i;

	for (i = 0; i < g->conf->ntargets; i++) {
		msg.addr = (struct target_addr){i, g->resolver.addrs[i]};
		if (g->conf->targets[i].host[0] != '\0' &&
		    !worker_msg_write(c->msg_fd, &msg))
			return false;
	}
	return true;
}

/* If the pipe is full, the next tick retries. */
static void
send_settings(const struct generation *g, struct child *c)
{
	struct worker_msg msg = {
	    .type = WORKER_MSG_SETTINGS, .live_settings = g->live_settings};

	if (c->msg_fd != -1)
		c->has_settings =
		    send_addrs(g, c) && worker_msg_write(c->msg_fd, &msg);
}

void
generation_send_settings(struct generation *g, const struct live_settings *live)
{
	uint32_t disabled = g->live_settings.disabled;
	size_t i;

	g->live_settings = *live;
	g->live_settings.disabled = disabled;
	g->live_settings.may_serve = g->state == GENERATION_SERVING;
	for (i = 0; i < g->conf->workers; i++)
		send_settings(g, &g->children[i]);
}

static bool
takes_precedence(const struct probe_health *a, const struct probe_health *b)
{
	if (a->state != b->state)
		return a->state > b->state;
	return a->start_us < b->start_us;
}

const struct child *
generation_find_reporter(const struct generation *g, size_t target)
{
	const struct child *c, *found = NULL;

	for (c = g->children; c < g->children + g->conf->workers; c++) {
		if (c->pid == 0 || !c->is_ready)
			continue;
		if (found == NULL || takes_precedence(&c->health[target],
					 &found->health[target]))
			found = c;
	}
	return found;
}

static uint64_t
tick_worker(struct generation *g, struct child *c, uint64_t now)
{
	if (c->pid == 0 && now >= c->restart_us && !start_worker(g, c))
		child_schedule_restart(c);
	if (c->pid == 0)
		return c->restart_us;
	/* Read pending frames first, in case the parent itself was delayed. */
	if (now >= c->last_seen_us + WATCHDOG_US)
		child_read(c);
	if (now >= c->last_seen_us + WATCHDOG_US) {
		log_error("worker %zu, pid %ld, is unresponsive: killed",
		    c->index, (long)c->pid);
		child_kill(c);
		c->last_seen_us = now;
	}
	if (!c->has_settings)
		send_settings(g, c);
	return c->has_settings ? c->last_seen_us + WATCHDOG_US : now + RETRY_US;
}

uint64_t
generation_tick(struct generation *g)
{
	uint64_t now = mono_us(), due = UINT64_MAX, next;
	bool was_suspended = now > g->due_us && now - g->due_us >= SUSPENDED_US;
	size_t i;

	if (g->state != GENERATION_DRAINING && resolver_tick(&g->resolver))
		generation_send_settings(g, &g->live_settings);
	/* No event follows the end of the wait for the addresses. */
	if (g->state == GENERATION_STARTING && generation_is_ready(g))
		return now;
	if (g->state == GENERATION_STARTING && now < g->resolver.ready_us)
		return g->resolver.ready_us;
	if (g->state == GENERATION_STARTING ||
	    g->state == GENERATION_DRAINING) {
		if (now < g->until_us)
			return g->until_us;
		for (i = 0; i < g->conf->workers; i++) {
			const struct child *c = &g->children[i];

			if (c->pid != 0)
				log_error("worker %zu, pid %ld, did not %s in "
					  "time: killed",
				    c->index, (long)c->pid,
				    g->state == GENERATION_STARTING ? "start"
								    : "exit");
			child_kill(&g->children[i]);
		}
		g->until_us = now + STOP_TIMEOUT_US;
		return g->until_us;
	}
	for (i = 0; i < g->conf->workers; i++) {
		struct child *c = &g->children[i];

		/* Time spent suspended does not count as a hang. */
		if (was_suspended)
			c->last_seen_us = now;
		next = tick_worker(g, c, now);
		next = mono_min(next, child_log_due(c));
		if (next < due)
			due = next;
	}
	g->due_us = due;
	return due;
}

void
generation_sum(
    const struct generation *g, struct totals *sum, const struct conf *conf)
{
	size_t i;

	totals_merge(sum, conf, g->base, g->conf);
	for (i = 0; i < g->conf->workers; i++)
		totals_merge(sum, conf, g->children[i].totals, g->conf);
}
