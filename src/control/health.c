/* SPDX-License-Identifier: ISC */
#include "control/health.h"

#include <string.h>
#include <strings.h>

#include "base/compat.h"
#include "base/log.h"
#include "base/mono.h"
#include "base/sbuf.h"
#include "control/age.h"
#include "dns/text.h"

#define LOOK_US 1000000
#define POLL_US 2000000 /* while all is well; else at each look */
/* No number of an operator's probe has this bit. */
#define POLL_BIT (UINT32_C(1) << 31)

/* A target keeps what is known of it, but perhaps not its place. */
static void
follow_reload(struct health *h, const struct generation *g)
{
	struct target_health old[CONF_TARGETS_MAX];
	size_t i, k;

	memcpy(old, h->targets, sizeof(old));
	memset(h->targets, 0, sizeof(h->targets));
	for (i = 0; i < g->conf->ntargets; i++) {
		struct target_health *t = &h->targets[i];

		for (k = 0; k < CONF_TARGETS_MAX; k++) {
			if (strcasecmp(old[k].name, g->conf->targets[i].name) ==
			    0)
				*t = old[k];
		}
		strlcpy(t->name, g->conf->targets[i].name, sizeof(t->name));
		health_forget(h, i);
	}
	h->generation = g->number;
}

void
health_forget(struct health *h, size_t target)
{
	struct target_health *t = &h->targets[target];

	t->is_known = false;
	t->poll = 0;
	t->nanswers = 0;
	health_hurry(h);
}

void
health_hurry(struct health *h)
{
	size_t i;

	for (i = 0; i < CONF_TARGETS_MAX; i++)
		h->targets[i].asked_us = 0;
	h->due_us = 0;
}

/* Does it take updates, as far as anybody has asked? */
static bool
is_taking(const struct target_health *t)
{
	return !t->last.steps[PROBE_UPDATE].is_done || probe_is_good(&t->last);
}

static enum target_state
judge(const struct generation *g, const struct target_health *t, size_t i)
{
	if ((g->live_settings.disabled >> i & 1) != 0)
		return TARGET_DISABLED;
	if (generation_gauge(g, i, TGAUGE_WORKERS_DOWN) > 0)
		return TARGET_DOWN;
	if (t->nanswers == 0)
		return TARGET_UNKNOWN;
	if ((t->answers & 1) == 0)
		return TARGET_DOWN;
	if (!is_taking(t))
		return TARGET_REFUSING;
	return t->lag.names > 0 ? TARGET_CATCHING_UP : TARGET_UP;
}

/* Asks the target, if that is due. */
static void
poll_target(struct health *h, struct generation *g, size_t i, uint64_t now_us)
{
	struct target_health *t = &h->targets[i];
	enum target_state state = t->is_known ? t->state : TARGET_UNKNOWN;
	uint64_t step_ms =
	    g->conf->client_deadline_ms + g->conf->targets[i].timeout_ms;
	/* Some servers log each update, even one that changes nothing. */
	struct probe_request request = {.target = (uint32_t)i,
	    .last = state == TARGET_UP ? PROBE_QUERY : PROBE_UPDATE,
	    .is_poll = true};

	if (state == TARGET_DISABLED ||
	    now_us < t->asked_us + (state == TARGET_UP ? POLL_US : LOOK_US))
		return;
	/* The last poll is waited for, unless its worker may have died: each
	 * message of it waits as long as a client would, and then for its
	 * answer. One that is down is asked again once it has answered the
	 * workers: what it was asked before that has no answer. */
	if (t->poll != 0 &&
	    now_us < t->asked_us + LOOK_US + PROBE_STEPS * step_ms * 1000 &&
	    (state != TARGET_DOWN ||
		generation_gauge(g, i, TGAUGE_WORKERS_DOWN) > 0))
		return;
	request.id = POLL_BIT | ++h->polls;
	t->poll = generation_probe(g, &request) ? request.id : 0;
	t->asked_us = now_us;
}

static void
add_reason(struct sbuf *out, const struct target_health *t)
{
	char why[PROBE_TEXT_MAX], zone[NAME_TEXT_MAX];
	const struct probe_result *r = &t->last;

	if (t->state == TARGET_REFUSING && !is_taking(t))
		sbuf_addf(out, ": %s: %s", name_text(&r->zone, zone),
		    probe_text(r, why));
	else if (t->state == TARGET_DOWN && !r->steps[PROBE_QUERY].is_heard &&
		 r->steps[PROBE_QUERY].is_done)
		sbuf_addf(out, ": %s", probe_text(r, why));
}

/* What an outage leaves in the log; workers tell of theirs at level info. */
static void
set_state(struct target_health *t, enum target_state state)
{
	bool was_down = t->state == TARGET_DOWN;
	char age[AGE_TEXT_MAX], buf[HEALTH_TEXT_MAX];
	struct sbuf why;

	t->state = state;
	t->since_s = wall_s();
	sbuf_init(&why, buf, sizeof(buf));
	add_reason(&why, t);
	if (state == TARGET_DOWN || state == TARGET_REFUSING)
		log_warn("target %s: %s%s; what it misses is kept for it",
		    t->name, health_state_name(state), buf);
	else if (state == TARGET_CATCHING_UP)
		log_notice("target %s: %snames that wait for it: %llu", t->name,
		    was_down ? "answers again; " : "",
		    (unsigned long long)t->lag.names);
	else if (state == TARGET_UP && t->unequal_s != 0)
		log_notice("target %s: up and equal again after %s", t->name,
		    age_since(t->unequal_s, age));
	if (state == TARGET_UP)
		t->unequal_s = 0;
	else if (t->unequal_s == 0)
		t->unequal_s = t->since_s;
}

void
health_tick(struct health *h, struct supervisor *s)
{
	struct generation *g = s->current;
	uint64_t now_us = mono_us();
	enum target_state state;
	size_t i;

	if (g == NULL || g->state != GENERATION_SERVING)
		return;
	if (h->generation != g->number)
		follow_reload(h, g);
	if (now_us < h->due_us)
		return;
	h->due_us = now_us + LOOK_US;
	for (i = 0; i < g->conf->ntargets; i++) {
		struct target_health *t = &h->targets[i];

		t->lag.names = 0; /* XXX interim */
		for (size_t z = 0; z < g->conf->sync_zones.count; z++) {
			const struct sync_status *st =
			    &g->shared->sync_status[z * g->conf->ntargets + i];
			if (zone_set_covers(&g->conf->targets[i].zones,
				&g->conf->sync_zones.names[z]))
				t->lag.names +=
				    sync_status_state(st) != SYNC_IN_SYNC ||
				    st->pass_us < s->live_settings.verify_us;
		}
		state = judge(g, t, i);
		t->is_known = state != TARGET_UNKNOWN;
		if (t->is_known && state != t->state) {
			set_state(t, state);
			h->changes++;
		}
		poll_target(h, g, i, now_us);
	}
}

bool
health_take(struct health *h, const struct probe_result *r)
{
	struct target_health *t = &h->targets[r->target];
	bool is_heard = r->steps[PROBE_QUERY].is_heard;

	if ((r->id & POLL_BIT) == 0)
		return false;
	if (r->id != t->poll)
		return true;
	t->poll = 0;
	if (r->steps[PROBE_QUERY].cause == TSTAT_FAIL_BUSY)
		return true;
	t->answers = (uint8_t)(t->answers << 1 | is_heard);
	if (t->nanswers < HEALTH_ANSWERS)
		t->nanswers++;
	if (is_heard)
		t->good_us = t->asked_us;
	t->last = *r;
	h->due_us = 0;
	return true;
}

bool
health_is_known(const struct health *h, const struct supervisor *s)
{
	size_t i = 0;

	while (i < s->current->conf->ntargets && h->targets[i].is_known)
		i++;
	return h->generation == s->current->number &&
	       i == s->current->conf->ntargets;
}

bool
health_is_good(const struct target_health *t, uint64_t since_us)
{
	return t->is_known && t->state == TARGET_UP && t->good_us >= since_us;
}

const char *
health_state_name(enum target_state state)
{
	static const char *const names[] = {
	    "unknown", "up", "catching up", "refusing", "down", "disabled"};

	return names[state];
}

const char *
health_text(const struct target_health *t, char text[HEALTH_TEXT_MAX])
{
	char age[AGE_TEXT_MAX];
	struct sbuf out;

	sbuf_init(&out, text, HEALTH_TEXT_MAX);
	sbuf_addf(&out, "%s for %s", health_state_name(t->state),
	    age_since(t->since_s, age));
	if (t->lag.names > 0)
		sbuf_addf(&out, " (%llu name%s, the oldest for %s)",
		    (unsigned long long)t->lag.names,
		    t->lag.names == 1 ? " waits" : "s wait",
		    age_since(t->lag.since_s, age));
	add_reason(&out, t);
	return text;
}
