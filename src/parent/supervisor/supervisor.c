/* SPDX-License-Identifier: ISC */
#include "parent/supervisor/supervisor.h"

#include <sys/types.h>
#include <sys/wait.h>

#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>

#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/os/conf_reader.h"
#include "lib/os/detach.h"
#include "lib/os/sandbox.h"
#include "lib/os/sd_notify.h"
#include "parent/supervisor/disabled.h"
#include "parent/supervisor/parent_stats.h"

static void
apply_log_level(struct supervisor *s, const struct conf *conf)
{
	supervisor_set_log_level(
	    s, conf->log_level > s->min_level ? conf->log_level : s->min_level);
}

void
supervisor_init(
    struct supervisor *s, const struct conf *conf, enum log_level min_level)
{
	TAILQ_INIT(&s->env.list);
	s->min_level = min_level;
	apply_log_level(s, conf);
	s->reload.is_ok = true;
	s->start_us = mono_us();
	s->start_time_s = wall_s();
}

/* Reloads */

static void log_reload(struct supervisor *s, enum log_level level,
    const char *fmt, ...) PRINTF_LIKE(3, 4);

/* Logs a line and appends it to the response to "reload". */
static void
log_reload(struct supervisor *s, enum log_level level, const char *fmt, ...)
{
	char text[LOG_LINE_MAX];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	log_line(level, "%s", text);
	sbuf_addf(&s->reload.text, "%s\n", text);
}

static void
log_diag(void *arg, enum conf_severity severity, const char *file,
    unsigned line, const char *message)
{
	enum log_level level =
	    severity == CONF_WARNING ? LEVEL_WARNING : LEVEL_ERROR;

	if (line != 0)
		log_reload(arg, level, "%s:%u: %s", file, line, message);
	else
		log_reload(arg, level, "%s: %s", file, message);
}

static void
log_change(void *arg, const char *line)
{
	log_reload(arg, LEVEL_NOTICE, "reload: %s", line);
}

static void
end_reload(struct supervisor *s, bool is_ok)
{
	s->reload.is_ok = is_ok;
	s->reload.ended = s->reload.started;
	if (is_ok)
		return;
	log_reload(s, LEVEL_ERROR,
	    "reload failed: keeping the previous configuration");
	sd_notify_send("READY=1\nSTATUS=the last reload failed");
}

/* Matches targets by name, because a reload may change their indexes. */
static void
inherit_disabled(struct generation *g, const struct generation *previous)
{
	const struct conf_target *targets = previous->conf->targets, *same;
	size_t i;

	for (i = 0; i < g->conf->ntargets; i++) {
		same =
		    conf_find_target(previous->conf, g->conf->targets[i].name);
		if (same != NULL &&
		    (previous->live_settings.disabled >> (same - targets) & 1))
			g->live_settings.disabled |= target_bit(i);
	}
}

/* Rereads the configuration and starts a new generation. A failure does not
 * affect the current generation. */
static void
reload(struct supervisor *s)
{
	const struct conf_sink sink = {log_diag, s};
	struct reload *r = &s->reload;
	struct generation *g = NULL;
	struct conf *conf;
	bool is_read;
	size_t previous_len;

	r->is_requested = false;
	r->started++;
	sbuf_init(&r->text, r->data, sizeof(r->data));
	sd_notify_reloading(mono_us());
	conf = conf_reader_load(s->current->conf->file, &sink, false);
	is_read = conf != NULL;
	if (is_read)
		g = generation_new(&s->env, conf, &s->current->listen);
	if (g != NULL) {
		inherit_disabled(g, s->current);
		resolver_inherit(&g->resolver, &s->current->resolver);
	}
	if (g == NULL || !generation_start(g, &s->live_settings)) {
		if (is_read)
			log_reload(s, LEVEL_ERROR,
			    "reload: cannot start workers (see the log); if "
			    "the change requires root, restart the service");
		end_reload(s, false);
		return;
	}
	previous_len = r->text.len;
	conf_diff(s->current->conf, g->conf, log_change, s);
	if (r->text.len == previous_len && !r->text.truncated)
		log_reload(s, LEVEL_NOTICE, "reload: no setting has changed");
}

/* Reloads are serialised; requests that arrive during one are coalesced. */
static bool
may_reload(const struct supervisor *s)
{
	const struct generation *g;
	size_t n = 0;

	if (s->state != SUPERVISOR_RUNNING || s->current == NULL)
		return false;
	TAILQ_FOREACH (g, &s->env.list, link) {
		if (g->state == GENERATION_STARTING ||
		    g->state == GENERATION_WAITING)
			return false;
		n++;
	}
	return n < GENERATIONS_MAX;
}

/* Makes g the current generation and drains the previous one. */
static void
replace_current(struct supervisor *s, struct generation *g)
{
	struct generation *previous = s->current;
	bool is_stale; /* the file names targets that do not exist */

	g->state = GENERATION_WAITING;
	if (previous == NULL) {
		g->live_settings.disabled = disabled_load(g->conf, &is_stale);
	} else {
		/* Forget disabled targets that the reload has removed. */
		is_stale = targets_count(g->live_settings.disabled) !=
			   targets_count(previous->live_settings.disabled);
		parent_stats_inherit(s, g);
		generation_inherit_zones(g, previous);
		generation_drain(previous);
		if (g->conf->log_level != previous->conf->log_level)
			apply_log_level(s, g->conf);
	}
	if (is_stale)
		(void)disabled_save(g->conf, g->live_settings.disabled);
	s->current = g;
}

/* Generations must not overlap: two workers forwarding updates for the same
 * zone could make the targets diverge. */
static bool
can_serve(const struct supervisor *s)
{
	const struct generation *g = s->current, *other;

	if (g == NULL || g->state != GENERATION_WAITING)
		return false;
	TAILQ_FOREACH (other, &s->env.list, link) {
		if (other != g && other->state == GENERATION_DRAINING &&
		    !generation_is_quiescent(other))
			return false;
	}
	return true;
}

static void
serve(struct supervisor *s)
{
	struct generation *g = s->current;
	char summary[CONF_SUMMARY_MAX];

	if (s->env.is_daemon && g->number == 1) {
		log_to_syslog();
		detach_ready();
	}
	g->state = GENERATION_SERVING;
	g->serving_since_s = wall_s();
	generation_send_settings(g, &s->live_settings);
	log_notice("ready, %u worker%s: %s", g->conf->workers,
	    g->conf->workers == 1 ? "" : "s", conf_summary(g->conf, summary));
	sd_notify_send("READY=1\nSTATUS=serving, generation %u, %u workers",
	    g->number, g->conf->workers);
	if (s->reload.ended < s->reload.started)
		end_reload(s, true);
}

void
supervisor_advance(struct supervisor *s)
{
	struct generation *g = TAILQ_LAST(&s->env.list, generation_list);

	if (g != NULL && g->state == GENERATION_STARTING &&
	    generation_is_ready(g))
		replace_current(s, g);
	if (can_serve(s))
		serve(s);
}

/* Worker exits */

static void
handle_worker_exit(
    struct supervisor *s, struct generation *g, struct child *c, int status)
{
	child_read_remaining(c);
	if (WIFSIGNALED(status))
		log_error("worker %zu, pid %ld, was killed by signal %d%s",
		    c->index, (long)c->pid, WTERMSIG(status),
		    sandbox_hint(WTERMSIG(status)));
	else if (g->state != GENERATION_DRAINING || WEXITSTATUS(status) != 0)
		log_error("worker %zu, pid %ld, exited with status %d",
		    c->index, (long)c->pid, WEXITSTATUS(status));
	child_close(c);
	totals_retire(g->base, c->totals);
	switch (g->state) {
	case GENERATION_STARTING:
		/* Do not retry: a start-up failure would recur. */
		if (s->current != NULL)
			end_reload(s, false);
		else
			supervisor_stop(s, SUPERVISOR_FAILED);
		generation_drain(g);
		break;
	case GENERATION_WAITING:
	case GENERATION_SERVING:
		s->restarts++;
		child_schedule_restart(c);
		break;
	case GENERATION_DRAINING:
		break;
	}
}

void
supervisor_reap(struct supervisor *s)
{
	struct generation *g;
	int status;
	size_t i;
	pid_t pid;

	while ((pid = waitpid(-1, &status, WNOHANG)) > 0 ||
	       (pid == -1 && errno == EINTR)) {
		TAILQ_FOREACH (g, &s->env.list, link) {
			i = 0;
			while (
			    i < g->conf->workers && g->children[i].pid != pid)
				i++;
			if (i < g->conf->workers)
				handle_worker_exit(
				    s, g, &g->children[i], status);
		}
	}
}

void
supervisor_stop(struct supervisor *s, enum supervisor_state why)
{
	struct generation *g;

	if (s->state != SUPERVISOR_RUNNING)
		return;
	s->state = why;
	sd_notify_send("STOPPING=1");
	TAILQ_FOREACH (g, &s->env.list, link)
		generation_drain(g);
}

/* Frees generations whose workers have all exited. The current one is freed
 * last, because it accumulates the counters of the others. */
static void
free_exited(struct supervisor *s)
{
	struct generation *g, *next, *current = s->current;

	for (g = TAILQ_FIRST(&s->env.list); g != NULL; g = next) {
		next = TAILQ_NEXT(g, link);
		if (g == current || !generation_has_exited(g))
			continue;
		if (current != NULL)
			generation_sum(g, current->base, current->conf);
		generation_free(g, current != NULL ? &current->listen : NULL);
	}
	if (current != NULL && generation_has_exited(current) &&
	    TAILQ_FIRST(&s->env.list) == current &&
	    TAILQ_NEXT(current, link) == NULL) {
		parent_stats_log(s);
		parent_stats_write_file(s);
		s->current = NULL;
		generation_free(current, NULL);
	}
}

uint64_t
supervisor_tick(struct supervisor *s)
{
	struct generation *g;
	uint64_t due, next;

	free_exited(s);
	due = parent_stats_tick(s);
	if (s->reload.is_requested && may_reload(s)) {
		reload(s);
		/* Respond to waiting clients before the next reload starts. */
		due = 0;
	}
	TAILQ_FOREACH (g, &s->env.list, link) {
		next = generation_tick(g);
		if (next < due)
			due = next;
	}
	return due;
}

/* supervisor_handle_events() must iterate in the same order. */

size_t
supervisor_prepare_poll(struct supervisor *s, struct pollfd *pfd)
{
	struct generation *g;
	size_t n = 0, i;

	TAILQ_FOREACH (g, &s->env.list, link) {
		for (i = 0; i < g->conf->workers; i++, n += CHILD_PFDS)
			child_prepare_poll(&g->children[i], &pfd[n]);
	}
	return n;
}

void
supervisor_handle_events(struct supervisor *s, const struct pollfd *pfd)
{
	struct generation *g;
	size_t i;

	TAILQ_FOREACH (g, &s->env.list, link) {
		for (i = 0; i < g->conf->workers; i++, pfd += CHILD_PFDS)
			child_handle_events(&g->children[i], pfd);
	}
}

/* Live settings */

void
supervisor_send_settings(struct supervisor *s)
{
	struct generation *g;

	TAILQ_FOREACH (g, &s->env.list, link)
		generation_send_settings(g, &s->live_settings);
}

void
supervisor_set_log_level(struct supervisor *s, enum log_level level)
{
	log_set_level(level);
	s->live_settings.level = level;
	supervisor_send_settings(s);
}

int
supervisor_set_disabled(
    struct supervisor *s, const char *target, bool is_disabled)
{
	const struct conf_target *t;
	struct generation *g;
	uint32_t bit;

	TAILQ_FOREACH (g, &s->env.list, link) {
		t = conf_find_target(g->conf, target);
		if (t == NULL)
			continue;
		bit = target_bit((size_t)(t - g->conf->targets));
		if (is_disabled)
			g->live_settings.disabled |= bit;
		else
			g->live_settings.disabled &= ~bit;
	}
	supervisor_send_settings(s);
	return disabled_save(
	    s->current->conf, s->current->live_settings.disabled);
}
