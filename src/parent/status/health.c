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
remap_targets(struct health *health, const struct generation *generation)
{
	struct target_health old[CONF_TARGETS_MAX];
	size_t i, k;

	memcpy(old, health->targets, sizeof(old));
	memset(health->targets, 0, sizeof(health->targets));
	for (i = 0; i < generation->conf->ntargets; i++) {
		struct target_health *target = &health->targets[i];

		for (k = 0; k < CONF_TARGETS_MAX; k++) {
			if (strcasecmp(old[k].name,
				generation->conf->targets[i].name) == 0)
				*target = old[k];
		}
		strlcpy(target->name, generation->conf->targets[i].name,
		    sizeof(target->name));
	}
	health->generation = generation->number;
	health->read_us = 0;
}

static enum target_state
derive_state(const struct target_health *target, bool is_disabled)
{
	if (is_disabled)
		return TARGET_DISABLED;
	switch ((enum probe_state)target->report.state) {
	case PROBE_DOWN:
		return TARGET_DOWN;
	case PROBE_REFUSING:
		return TARGET_REFUSING;
	case PROBE_CHECKING:
		return TARGET_CHECKING;
	case PROBE_UP:
		break;
	}
	return target->synced_us == 0 ? TARGET_OUT_OF_SYNC : TARGET_UP;
}

bool
health_awaits_first_pass(
    const struct health *health, const struct metrics_zone *synced)
{
	return synced->state == SYNC_UNVERIFIED && synced->pass_us == 0 &&
	       health->targets[synced->target].state < TARGET_REFUSING;
}

bool
health_rejects_key(const struct target_health *target)
{
	return target->state == TARGET_REFUSING &&
	       probe_is_tsig_error(&target->report.result.steps[PROBE_QUERY]);
}

const char *
health_reason(const struct target_health *target, char text[HEALTH_TEXT_MAX])
{
	char diagnosis[PROBE_TEXT_MAX], zone[NAME_TEXT_MAX];
	const struct probe_result *result = &target->report.result;

	if (target->state == TARGET_DOWN && target->lookup_error[0] != '\0')
		return target->lookup_error;
	if (target->state != TARGET_DOWN && target->state != TARGET_REFUSING)
		return "";
	if (target->state == TARGET_DOWN || health_rejects_key(target) ||
	    result->zone.len <= 1)
		return probe_text(result, text);
	snprintf(text, HEALTH_TEXT_MAX, "%s: %s",
	    name_text(&result->zone, zone), probe_text(result, diagnosis));
	return text;
}

static bool
has_flooding_worker(const struct generation *generation)
{
	size_t i;

	for (i = 0; i < generation->conf->workers; i++) {
		if (child_is_flooding(&generation->children[i]))
			return true;
	}
	return false;
}

/* Logs the start and the end of an outage. Workers log the state of zones. */
static void
set_state(const struct generation *generation, struct target_health *target,
    enum target_state state)
{
	char age[AGE_TEXT_MAX], buf[HEALTH_TEXT_MAX];

	target->state = state;
	if (state == TARGET_CHECKING || state == target->known)
		return;
	if (!health_is_serving(target->known) || !health_is_serving(state))
		target->since_s = wall_s();
	target->known = state;
	if (has_flooding_worker(generation))
		log_count_suppressed();
	else if (state == TARGET_DOWN || state == TARGET_REFUSING)
		log_warn("target %s: %s: %s", target->name,
		    health_state_name(state), health_reason(target, buf));
	else if (health_is_serving(state) && target->outage_s != 0)
		log_notice("target %s: up again after %s", target->name,
		    age_since(target->outage_s, age));
	if (health_is_serving(state))
		target->outage_s = 0;
	else if (target->outage_s == 0)
		target->outage_s = target->since_s;
}

static void
read_zones(struct health *health, struct generation *generation)
{
	const struct metrics_zone *synced;
	size_t i;

	generation_read_zones(generation);
	for (i = 0; i < generation->conf->ntargets; i++)
		health->targets[i].synced_us = UINT64_MAX;
	for (synced = generation->zones;
	     synced < generation->zones + generation->nzones; synced++) {
		struct target_health *target = &health->targets[synced->target];

		target->synced_us = mono_min(target->synced_us,
		    synced->state == SYNC_IN_SYNC ? synced->pass_us : 0);
	}
	health->read_us = mono_us();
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
update_target(struct health *health, struct generation *generation, size_t i)
{
	const struct child *reporter = generation_find_reporter(generation, i);
	struct resolver_target *resolved = &generation->resolver.targets[i];
	struct target_health *target = &health->targets[i];
	enum target_state state;

	if (reporter != NULL)
		target->report = reporter->health[i];
	else
		target->report.state = PROBE_CHECKING;
	strlcpy(target->lookup_error, resolved->error,
	    sizeof(target->lookup_error));
	state = derive_state(
	    target, targets_contain(generation->live_settings.disabled, i));
	if (state != target->state) {
		set_state(generation, target, state);
		health->changes++;
	}
	resolved->need = resolver_need_of(state);
	export_state(generation->base->targets[i].gauge, target->known);
}

void
health_tick(
    struct health *health, struct supervisor *supervisor, bool is_requested)
{
	struct generation *generation = supervisor->current;
	size_t i;

	if (generation == NULL)
		return;
	if (health->generation != generation->number)
		remap_targets(health, generation);
	if (is_requested || mono_us() >= health->read_us + READ_INTERVAL_US)
		read_zones(health, generation);
	for (i = 0; i < generation->conf->ntargets; i++)
		update_target(health, generation, i);
}

bool
health_is_ok(const struct target_health *target, uint64_t since_us)
{
	return target->state == TARGET_UP &&
	       target->report.start_us >= since_us &&
	       target->synced_us >= since_us;
}

const char *
health_state_name(enum target_state state)
{
	static const char *const names[] = {
	    "checking", "up", "not in sync", "refusing", "down", "disabled"};

	return names[state];
}
