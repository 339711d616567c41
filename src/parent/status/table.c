/* SPDX-License-Identifier: ISC */
#include "parent/status/table.h"

#include <inttypes.h>
#include <string.h>

#include "lib/base/age.h"
#include "lib/dns/text.h"

#define ZONES_LISTED_MAX 8
#define CELL_MAX 64

const struct table_row table_heading = {.is_target = true,
    .name = "target / zone",
    .state = "state",
    .conflicts = "conflicts",
    .verified = "last verified"};

/* The state of a row: an enum sync_state, or this. */
enum { ZONE_CHECKING = SYNC_FAILED + 1, ZONE_STATES };

static const char *const zone_states[ZONE_STATES] = {
    "unverified", "in sync", "conflict", "behind", "failed", "checking"};

/* Returns the zone's state. A failure to read a zone says nothing about it if
 * the target is down or disabled, or rejects our key. */
static unsigned
zone_state(const struct metrics_zone *z, const struct health *h)
{
	const struct target_health *t = &h->targets[z->target];

	if (z->state == SYNC_FAILED &&
	    (t->state >= TARGET_DOWN || health_rejects_key(t)))
		return SYNC_UNVERIFIED;
	if (health_awaits_first_pass(h, z))
		return ZONE_CHECKING;
	return (unsigned)z->state;
}

static const char *
zone_reason(const struct metrics_zone *z, const struct health *h)
{
	return zone_state(z, h) == z->state ? z->reason : "";
}

/* Says how far the zone is behind if that is known, or else names its state. */
static const char *
zone_state_text(
    const struct metrics_zone *z, unsigned state, char text[CELL_MAX])
{
	uint64_t n = z->missed_updates > 0 ? z->missed_updates : z->pending;

	if (n == 0 || state == SYNC_IN_SYNC || state == SYNC_CONFLICT)
		return zone_states[state];
	snprintf(text, CELL_MAX, "%" PRIu64 " %s%s behind", n,
	    z->missed_updates > 0 ? "update" : "name", n == 1 ? "" : "s");
	return text;
}

static void
print_zone(FILE *out, const char *name, const struct metrics_zone *z,
    unsigned state, void (*print)(FILE *out, const struct table_row *row))
{
	char text[CELL_MAX], conflicts[CELL_MAX], age[AGE_TEXT_MAX];
	char verified[CELL_MAX] = "never";
	struct table_row row = {.severity = TARGET_OUT_OF_SYNC,
	    .name = name,
	    .state = zone_state_text(z, state, text),
	    .conflicts = conflicts,
	    .verified = verified};

	if (state == SYNC_IN_SYNC)
		row.severity = TARGET_UP;
	else if (state == ZONE_CHECKING)
		row.severity = TARGET_CHECKING;
	else if (state == SYNC_CONFLICT || state == SYNC_FAILED)
		row.severity = TARGET_REFUSING;
	snprintf(conflicts, sizeof(conflicts), "%" PRIu64, z->conflicts);
	if (z->verified_s != 0)
		snprintf(verified, sizeof(verified), "%s ago",
		    age_since(z->verified_s, age));
	print(out, &row);
}

static void
print_zones(FILE *out, const struct generation *g, const struct health *h,
    size_t target, bool is_full,
    void (*print)(FILE *out, const struct table_row *row))
{
	/* The shared rows, by state. They show the oldest verification. */
	struct metrics_zone shared[ZONE_STATES] = {0};
	size_t count[ZONE_STATES] = {0};
	const struct metrics_zone *z;
	char name[NAME_TEXT_MAX];
	unsigned state;

	for (z = g->zones; z < g->zones + g->nzones; z++) {
		if (z->target != target)
			continue;
		state = zone_state(z, h);
		if (is_full ||
		    (state > SYNC_IN_SYNC && state != ZONE_CHECKING) ||
		    z->missed_updates + z->pending + z->conflicts > 0) {
			print_zone(
			    out, name_text(z->name, name), z, state, print);
			continue;
		}
		if (count[state]++ == 0 ||
		    z->verified_s < shared[state].verified_s)
			shared[state].verified_s = z->verified_s;
	}
	for (state = 0; state < ZONE_STATES; state++) {
		snprintf(name, sizeof(name), "%zu zone%s", count[state],
		    count[state] == 1 ? "" : "s");
		if (count[state] > 0)
			print_zone(out, name, &shared[state], state, print);
	}
}

void
table_print_rows(FILE *out, const struct generation *g, const struct health *h,
    bool is_full, void (*print)(FILE *out, const struct table_row *row))
{
	char address[CONF_ADDRESS_TEXT_MAX];
	char name[CONF_NAME_MAX + sizeof(address) + 3];
	char state[CELL_MAX], age[AGE_TEXT_MAX];
	struct table_row row = {.is_target = true,
	    .name = name,
	    .state = state,
	    .conflicts = "",
	    .verified = ""};
	size_t i;

	is_full |= g->conf->sync_zones.count <= ZONES_LISTED_MAX;
	for (i = 0; i < g->conf->ntargets; i++) {
		const struct conf_target *conf = &g->conf->targets[i];
		const struct target_health *t = &h->targets[i];

		/* The rows of its zones show whether a target is in sync. */
		row.severity =
		    health_is_serving(t->state) ? TARGET_UP : t->state;
		snprintf(name, sizeof(name), "%s (%s)", conf->name,
		    conf_target_address(conf, address));
		snprintf(state, sizeof(state),
		    t->state != TARGET_CHECKING ? "%s for %s" : "%s",
		    health_state_name(row.severity),
		    age_since(t->since_s, age));
		print(out, &row);
		print_zones(out, g, h, i, is_full, print);
	}
}

/* Prints a reason, if there is one. zone is NULL for the target as a whole. */
static void
print_reason(FILE *out, const struct conf_target *target,
    const struct name *zone, const char *reason,
    void (*print)(FILE *out, const char *text))
{
	char buf[CONF_NAME_MAX + 2 + HEALTH_TEXT_MAX], name[NAME_TEXT_MAX];
	struct sbuf text;

	if (reason[0] == '\0')
		return;
	sbuf_init(&text, buf, sizeof(buf));
	sbuf_add(&text, target->name);
	if (zone != NULL)
		sbuf_addf(&text, ", zone %s", name_text(zone, name));
	sbuf_addf(&text, ": %s", reason);
	print(out, buf);
}

/* Returns what a target has missed in plain zones and the remedy, or "". */
static const char *
missed_text(const struct missed_updates *m, char text[HEALTH_TEXT_MAX])
{
	char zone[NAME_TEXT_MAX];

	if (m->count == 0)
		return "";
	snprintf(text, HEALTH_TEXT_MAX,
	    "missed %" PRIu64 " update%s outside sync_zones, most recently of "
	    "zone %s; repair it with \"ddns-muxctl sync ZONE --from TARGET\", "
	    "or add it to sync_zones and decide its conflicts; a reload clears "
	    "this notice",
	    m->count, m->count == 1 ? "" : "s", name_text(&m->zone, zone));
	return text;
}

/* Like zone_reason(), but refers to the previous target if both have the same
 * conflict, whose description is long. */
static const char *
brief_zone_reason(const struct generation *g, const struct metrics_zone *z,
    const struct health *h, char text[HEALTH_TEXT_MAX])
{
	const char *reason = zone_reason(z, h);

	if (z == g->zones || z[-1].name != z->name || z->conflicts == 0 ||
	    reason[0] == '\0' || strcmp(zone_reason(z - 1, h), reason) != 0)
		return reason;
	snprintf(text, HEALTH_TEXT_MAX, "the same conflict as on %s",
	    g->conf->targets[z[-1].target].name);
	return text;
}

void
table_print_reasons(FILE *out, const struct generation *g,
    const struct health *h, void (*print)(FILE *out, const char *text))
{
	const struct conf_target *targets = g->conf->targets;
	const struct metrics_zone *z;
	char buf[HEALTH_TEXT_MAX];
	size_t i;

	for (i = 0; i < g->conf->ntargets; i++) {
		print_reason(out, &targets[i], NULL,
		    health_reason(&h->targets[i], buf), print);
		print_reason(out, &targets[i], NULL,
		    missed_text(&g->missed[i], buf), print);
	}
	for (z = g->zones; z < g->zones + g->nzones; z++)
		print_reason(out, &targets[z->target], z->name,
		    brief_zone_reason(g, z, h, buf), print);
}

static bool
is_edit_source(const struct generation *g, const struct metrics_zone *z)
{
	return targets_contain(conf_edit_source(g->conf, z->name), z->target);
}

/* Returns whether direct edits of a zone on this target reach the others. */
static bool
are_edits_copied(const struct metrics_zone *z, const struct health *h)
{
	const struct target_health *t = &h->targets[z->target];

	return z->has_edit_right && z->state != SYNC_FAILED &&
	       t->state < TARGET_DOWN && !health_rejects_key(t);
}

/* Describes a target that is the edit source of nzones zones, and whose edits
 * are copied in ncopied of them. */
static void
describe_edit_source(struct sbuf *text, const struct generation *g,
    const struct target_health *t, size_t nzones, size_t ncopied)
{
	if (nzones < g->conf->sync_zones.count)
		sbuf_addf(
		    text, " of %zu zone%s", nzones, nzones == 1 ? "" : "s");
	if (t->state >= TARGET_DOWN)
		sbuf_addf(text,
		    ", but is %s: direct edits are not being copied, and those "
		    "on the other name servers will be undone when it returns; "
		    "send changes through ddns-mux instead, as with nsupdate",
		    health_state_name(t->state));
	else if (ncopied == nzones)
		sbuf_add(text, ": make direct edits only there");
	else if (ncopied == 0)
		sbuf_add(text, ", but its edits are not being copied");
	else
		sbuf_addf(text,
		    ", but in %zu of %zu zones its edits are not being copied",
		    nzones - ncopied, nzones);
}

void
table_print_edit_sources(FILE *out, const struct generation *g,
    const struct health *h, void (*print)(FILE *out, const char *text))
{
	size_t nzones[CONF_TARGETS_MAX] = {0}, ncopied[CONF_TARGETS_MAX] = {0};
	size_t nwithout = g->conf->sync_zones.count, i;
	const struct metrics_zone *z;
	char buf[HEALTH_TEXT_MAX];
	struct sbuf text;

	for (z = g->zones; z < g->zones + g->nzones; z++) {
		if (!is_edit_source(g, z))
			continue;
		nzones[z->target]++;
		ncopied[z->target] += are_edits_copied(z, h);
		nwithout--;
	}
	for (i = 0; i < g->conf->ntargets; i++) {
		if (nzones[i] == 0)
			continue;
		sbuf_init(&text, buf, sizeof(buf));
		sbuf_addf(
		    &text, "%s is the edit source", g->conf->targets[i].name);
		describe_edit_source(
		    &text, g, &h->targets[i], nzones[i], ncopied[i]);
		print(out, buf);
	}
	if (nwithout == 0)
		return;
	snprintf(buf, sizeof(buf),
	    "%zu synced zone%s no edit source: direct edits are not copied, "
	    "and become conflicts",
	    nwithout, nwithout == 1 ? " has" : "s have");
	print(out, buf);
}

void
table_print_json(
    struct json *json, const struct generation *g, const struct health *h)
{
	const struct conf_target *targets = g->conf->targets;
	const struct metrics_zone *z;
	char text[HEALTH_TEXT_MAX];
	size_t i;

	json_begin_array(json, "targets");
	for (i = 0; i < g->conf->ntargets; i++) {
		const struct target_health *t = &h->targets[i];

		json_begin_object(json, NULL);
		json_string(json, "name", targets[i].name);
		json_string(
		    json, "address", conf_target_address(&targets[i], text));
		json_string(json, "state", health_state_name(t->state));
		json_string(json, "reason", health_reason(t, text));
		json_uint(json, "changed_at", t->since_s);
		json_uint(json, "missed_updates", g->missed[i].count);
		json_string(json, "missed_zone",
		    g->missed[i].count > 0 ? name_text(&g->missed[i].zone, text)
					   : NULL);
		json_end_object(json);
	}
	json_end_array(json);

	json_begin_array(json, "zones");
	for (z = g->zones; z < g->zones + g->nzones; z++) {
		json_begin_object(json, NULL);
		json_string(json, "zone", name_text(z->name, text));
		json_string(json, "target", targets[z->target].name);
		json_string(json, "state", zone_states[zone_state(z, h)]);
		json_string(json, "reason", zone_reason(z, h));
		json_bool(json, "edit_source", is_edit_source(g, z));
		json_bool(json, "edits_copied", are_edits_copied(z, h));
		json_uint(json, "pending", z->pending);
		json_uint(json, "missed_updates", z->missed_updates);
		json_uint(json, "conflicts", z->conflicts);
		json_uint(json, "verified_at", z->verified_s);
		json_end_object(json);
	}
	json_end_array(json);
}
