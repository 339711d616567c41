/* SPDX-License-Identifier: ISC */
#include "parent/status/health.h"

#include <string.h>
#include <strings.h>

#include "lib/base/age.h"
#include "lib/base/compat.h"
#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/dns/text.h"

#define READ_INTERVAL_US 1000000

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
	}
	h->generation = g->number;
	h->read_us = 0;
}

static enum target_state
derive_state(const struct target_health *t, bool is_disabled)
{
	if (is_disabled)
		return TARGET_DISABLED;
	switch ((enum probe_state)t->report.state) {
	case PROBE_DOWN:
		return TARGET_DOWN;
	case PROBE_REFUSING:
		return TARGET_REFUSING;
	case PROBE_CHECKING:
		return TARGET_CHECKING;
	case PROBE_UP:
		break;
	}
	return t->synced_us == 0 ? TARGET_OUT_OF_SYNC : TARGET_UP;
}

bool
health_awaits_first_pass(const struct health *h, const struct metrics_zone *z)
{
	return z->state == SYNC_UNVERIFIED && z->pass_us == 0 &&
	       h->targets[z->target].state < TARGET_REFUSING;
}

bool
health_rejects_key(const struct target_health *t)
{
	return t->state == TARGET_REFUSING &&
	       probe_is_tsig_error(&t->report.result.steps[PROBE_QUERY]);
}

const char *
health_reason(const struct target_health *t, char text[HEALTH_TEXT_MAX])
{
	char diagnosis[PROBE_TEXT_MAX], zone[NAME_TEXT_MAX];
	const struct probe_result *r = &t->report.result;

	if (t->state == TARGET_DOWN && t->lookup_error[0] != '\0')
		return t->lookup_error;
	if (t->state != TARGET_DOWN && t->state != TARGET_REFUSING)
		return "";
	if (t->state == TARGET_DOWN || health_rejects_key(t) ||
	    r->zone.len <= 1)
		return probe_text(r, text);
	snprintf(text, HEALTH_TEXT_MAX, "%s: %s", name_text(&r->zone, zone),
	    probe_text(r, diagnosis));
	return text;
}

static bool
has_flooding_worker(const struct generation *g)
{
	size_t i;

	for (i = 0; i < g->conf->workers; i++) {
		if (child_is_flooding(&g->children[i]))
			return true;
	}
	return false;
}

/* Logs the start and the end of an outage. Workers log the state of zones. */
static void
set_state(const struct generation *g, struct target_health *t,
    enum target_state state)
{
	char age[AGE_TEXT_MAX], buf[HEALTH_TEXT_MAX];

	t->state = state;
	if (state == TARGET_CHECKING || state == t->known)
		return;
	if (!health_is_serving(t->known) || !health_is_serving(state))
		t->since_s = wall_s();
	t->known = state;
	if (has_flooding_worker(g))
		log_count_suppressed();
	else if (state == TARGET_DOWN || state == TARGET_REFUSING)
		log_warn("target %s: %s: %s", t->name, health_state_name(state),
		    health_reason(t, buf));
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
	const struct metrics_zone *z;
	size_t i;

	generation_read_zones(g);
	for (i = 0; i < g->conf->ntargets; i++)
		h->targets[i].synced_us = UINT64_MAX;
	for (z = g->zones; z < g->zones + g->nzones; z++) {
		struct target_health *t = &h->targets[z->target];

		t->synced_us = mono_min(
		    t->synced_us, z->state == SYNC_IN_SYNC ? z->pass_us : 0);
	}
	h->read_us = mono_us();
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

static void
update_target(struct health *h, struct generation *g, size_t i)
{
	const struct child *reporter = generation_find_reporter(g, i);
	struct resolver_target *r = &g->resolver.targets[i];
	struct target_health *t = &h->targets[i];
	enum target_state state;

	if (reporter != NULL)
		t->report = reporter->health[i];
	else
		t->report.state = PROBE_CHECKING;
	strlcpy(t->lookup_error, r->error, sizeof(t->lookup_error));
	state = derive_state(t, targets_contain(g->live_settings.disabled, i));
	if (state != t->state) {
		set_state(g, t, state);
		h->changes++;
	}
	r->need = resolver_need_of(state);
	export_state(g->base->targets[i].gauge, t->known);
}

void
health_tick(struct health *h, struct supervisor *s, bool is_requested)
{
	struct generation *g = s->current;
	size_t i;

	if (g == NULL)
		return;
	if (h->generation != g->number)
		remap_targets(h, g);
	if (is_requested || mono_us() >= h->read_us + READ_INTERVAL_US)
		read_zones(h, g);
	for (i = 0; i < g->conf->ntargets; i++)
		update_target(h, g, i);
}

bool
health_is_ok(const struct target_health *t, uint64_t since_us)
{
	return t->state == TARGET_UP && t->report.start_us >= since_us &&
	       t->synced_us >= since_us;
}

const char *
health_state_name(enum target_state state)
{
	static const char *const names[] = {
	    "checking", "up", "not in sync", "refusing", "down", "disabled"};

	return names[state];
}
