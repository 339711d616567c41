/* SPDX-License-Identifier: ISC */
#include "status/health.h"

#include <string.h>
#include <strings.h>

#include "base/compat.h"
#include "base/log.h"
#include "base/mono.h"
#include "dns/text.h"
#include "status/age.h"

#define TICK_US 1000000
#define FIRST_PASS_US 2000000
#define POLL_US 2000000 /* for healthy targets; otherwise TICK_US */
/* Distinguishes the IDs of polls from those of operators' probes. */
#define POLL_BIT (UINT32_C(1) << 31)

/* Carries health over a reload by name, because target indexes may change. */
static void
remap_targets(struct health *h, const struct generation *g)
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
		health_reset(h, i);
	}
	h->generation = g->number;
	h->first_pass_us = mono_us() + FIRST_PASS_US;
}

void
health_reset(struct health *h, size_t target)
{
	struct target_health *t = &h->targets[target];

	t->is_known = false;
	t->poll = 0;
	t->has_result = false;
	health_poll_now(h);
}

void
health_poll_now(struct health *h)
{
	size_t i;

	for (i = 0; i < CONF_TARGETS_MAX; i++)
		h->targets[i].polled_us = 0;
	h->due_us = 0;
}

/* Returns false only if the last poll included an update that failed. */
static bool
accepts_updates(const struct target_health *t)
{
	return !t->last.steps[PROBE_UPDATE].is_done || probe_is_ok(&t->last);
}

static enum target_state
derive_state(
    const struct generation *g, const struct target_health *t, size_t i)
{
	if ((g->live_settings.disabled >> i & 1) != 0)
		return TARGET_DISABLED;
	if (generation_gauge(g, i, TGAUGE_WORKERS_DOWN) > 0)
		return TARGET_DOWN;
	if (!t->has_result)
		return TARGET_UNKNOWN;
	if (!t->last.steps[PROBE_QUERY].has_response)
		return TARGET_DOWN;
	if (!accepts_updates(t))
		return TARGET_REFUSING;
	return t->synced_us == 0 ? TARGET_OUT_OF_SYNC : TARGET_UP;
}

/* Sends a poll to target i if one is due. */
static void
poll_target(struct health *h, struct generation *g, size_t i, uint64_t now_us)
{
	struct target_health *t = &h->targets[i];
	enum target_state state = t->is_known ? t->state : TARGET_UNKNOWN;
	uint64_t step_ms =
	    g->conf->client_deadline_ms + g->conf->targets[i].timeout_ms;
	/* Only query healthy targets: some servers log even no-op updates. */
	struct probe_request request = {.target = (uint32_t)i,
	    .last = health_is_serving(state) ? PROBE_QUERY : PROBE_UPDATE,
	    .is_poll = true};

	if (state == TARGET_DISABLED ||
	    now_us <
		t->polled_us + (health_is_serving(state) ? POLL_US : TICK_US))
		return;
	/* Wait for an outstanding poll until every step could have been queued
	 * and timed out; after that, its worker may have died. Do not wait if
	 * the workers see a down target recover, since the earlier poll was
	 * probably lost. */
	if (t->poll != 0 &&
	    now_us < t->polled_us + TICK_US + PROBE_STEPS * step_ms * 1000 &&
	    (state != TARGET_DOWN ||
		generation_gauge(g, i, TGAUGE_WORKERS_DOWN) > 0))
		return;
	request.id = POLL_BIT | ++h->polls;
	t->poll = generation_probe(g, &request) ? request.id : 0;
	t->polled_us = now_us;
}

const char *
health_reason(const struct target_health *t, char text[HEALTH_TEXT_MAX])
{
	char diagnosis[PROBE_TEXT_MAX], zone[NAME_TEXT_MAX];
	const struct probe_result *r = &t->last;
	const struct probe_step *query = &r->steps[PROBE_QUERY];

	if (t->state == TARGET_DOWN && t->lookup_error[0] != '\0')
		return t->lookup_error;
	if (t->state == TARGET_DOWN && query->is_done && !query->has_response)
		return probe_text(r, text);
	if (t->state != TARGET_REFUSING || accepts_updates(t))
		return "";
	if (r->zone.len <= 1)
		return probe_text(r, text);
	snprintf(text, HEALTH_TEXT_MAX, "%s: %s", name_text(&r->zone, zone),
	    probe_text(r, diagnosis));
	return text;
}

/* Logs the start and the end of an outage. Workers log the state of zones. */
static void
set_state(struct target_health *t, enum target_state state)
{
	char age[AGE_TEXT_MAX], buf[HEALTH_TEXT_MAX];
	const char *reason;

	if (!health_is_serving(t->state) || !health_is_serving(state))
		t->since_s = wall_s();
	t->state = state;
	reason = health_reason(t, buf);
	if (state == TARGET_DOWN || state == TARGET_REFUSING)
		log_warn("target %s: %s%s%s", t->name, health_state_name(state),
		    reason[0] != '\0' ? ": " : "", reason);
	else if (health_is_serving(state) && t->outage_s != 0)
		log_notice("target %s: up again after %s", t->name,
		    age_since(t->outage_s, age));
	if (health_is_serving(state))
		t->outage_s = 0;
	else if (t->outage_s == 0)
		t->outage_s = t->since_s;
}

static void
read_zones(struct health *h, struct generation *g)
{
	const struct report_zone *z;
	bool is_verified = true;
	size_t i;

	generation_read_zones(g);
	for (i = 0; i < g->conf->ntargets; i++)
		h->targets[i].synced_us = UINT64_MAX;
	for (z = g->zones; z < g->zones + g->nzones; z++) {
		struct target_health *t = &h->targets[z->target];

		t->synced_us = mono_min(
		    t->synced_us, z->state == SYNC_IN_SYNC ? z->pass_us : 0);
		is_verified &= z->state != SYNC_UNVERIFIED;
	}
	if (is_verified)
		h->first_pass_us = 0;
}

/* Publishes a target's state in the gauges that the parent owns. */
static void
export_state(uint64_t gauge[TGAUGE_COUNT], enum target_state state)
{
	gauge[TGAUGE_UP] = health_is_serving(state) || state == TARGET_REFUSING;
	gauge[TGAUGE_REFUSING] = state == TARGET_REFUSING;
	gauge[TGAUGE_DISABLED] = state == TARGET_DISABLED;
}

/* A refusal may come from another server that has taken over the address. */
static enum resolver_need
resolver_need_of(enum target_state state)
{
	if (state == TARGET_DOWN)
		return RESOLVER_NEXT_ADDR;
	return state == TARGET_REFUSING ? RESOLVER_REFRESH : RESOLVER_NOTHING;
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
		remap_targets(h, g);
	if (now_us < h->due_us)
		return;
	h->due_us = now_us + TICK_US;
	read_zones(h, g);
	for (i = 0; i < g->conf->ntargets; i++) {
		struct target_health *t = &h->targets[i];
		struct resolver_target *r = &g->resolver.targets[i];

		state = derive_state(g, t, i);
		r->need = resolver_need_of(state);
		strlcpy(t->lookup_error, r->error, sizeof(t->lookup_error));
		t->is_known = state != TARGET_UNKNOWN;
		if (t->is_known && state != t->state) {
			set_state(t, state);
			h->changes++;
		}
		export_state(g->base->targets[i].gauge, t->state);
		poll_target(h, g, i, now_us);
	}
}

bool
health_handle_result(struct health *h, const struct probe_result *r)
{
	struct target_health *t = &h->targets[r->target];
	bool has_response = r->steps[PROBE_QUERY].has_response;

	if ((r->id & POLL_BIT) == 0)
		return false;
	if (r->id != t->poll)
		return true;
	t->poll = 0;
	if (r->steps[PROBE_QUERY].cause == TSTAT_OVERLOADED)
		return true;
	t->has_result = true;
	if (has_response)
		t->last_ok_us = t->polled_us;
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
	       i == s->current->conf->ntargets && mono_us() >= h->first_pass_us;
}

bool
health_is_ok(const struct target_health *t, uint64_t since_us)
{
	return t->is_known && t->state == TARGET_UP &&
	       t->last_ok_us >= since_us && t->synced_us >= since_us;
}

const char *
health_state_name(enum target_state state)
{
	static const char *const names[] = {
	    "unknown", "up", "not in sync", "refusing", "down", "disabled"};

	return names[state];
}
