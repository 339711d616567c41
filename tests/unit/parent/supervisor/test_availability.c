/* SPDX-License-Identifier: ISC */
/* Which key can update which zone, and the cause that the status shows. */
#include "parent/supervisor/availability.h"

#include "conf_build.h"
#include "mux_build.h"

#define TARGETS 3
#define KEYS 2
#define WORKERS 2
#define ZONES_MAX 3
#define TEXT_SIZE 256
#define WORKER_PID 100
#define LINEAGE 1
#define FLOOR 50
#define BACKUP_FLOOR 20

#define NO_WORKER "its worker is not running; see the log"
#define NEEDS_ONE "and there is no other name server"
#define NEEDS_TWO "and require_confirmation needs 2 name servers"
#define NEEDS_THREE "and require_confirmation needs 3 name servers"
#define DISABLE(name) \
	"; to continue with fewer, run \"ddns-muxctl disable " name "\""

/* Sets of targets. */
enum { NS1 = 1 << 0, NS2 = 1 << 1, NS3 = 1 << 2, ALL = NS1 | NS2 | NS3 };
/* Values of require_confirmation. The default is CONFIRM_ALL. */
enum { ANY_ONE = 1, ANY_TWO };

/* A generation, and the storage that it points to. */
static struct {
	struct generation generation;
	struct conf conf;
	struct conf_client keys[KEYS];
	bool is_key_blocked[KEYS];
	struct child workers[WORKERS];
	struct zone_health zones[WORKERS][ZONES_MAX];
	struct sync_status sync_status[TARGETS];
} site;

/* One key and one zone. */
static const struct pair_row {
	const char *name;
	unsigned strategy;
	unsigned key_strategy; /* 0: the key has none of its own */
	bool is_worker_dead, is_worker_starting, is_synced;
	uint32_t unrouted, disabled, down, checking;
	uint32_t absent, refusing, rejecting_key;
	uint32_t restored; /* from a backup that is older than the floor */
	const char *cause; /* NULL: the key can update the zone */
} pair_rows[] = {
    {"all are up", .cause = NULL},
    {"not checked yet", .checking = ALL},
    {"dead worker", .is_worker_dead = true, .cause = NO_WORKER},
    {"starting worker", .is_worker_starting = true, .cause = NO_WORKER},
    {"last report of a dead worker", .is_worker_dead = true, .down = NS1,
	.cause = NO_WORKER},

    {"one is down", .down = NS2,
	.cause = "ns2 is down, " NEEDS_THREE DISABLE("ns2")},
    {"one suffices", ANY_ONE, .down = NS1 | NS2},
    {"all are down", ANY_ONE, .down = ALL,
	.cause = "ns1 is down, ns2 is down, ns3 is down, " NEEDS_ONE},
    {"the key needs fewer", .key_strategy = ANY_TWO, .down = NS1},
    {"the key needs more", ANY_ONE, ANY_TWO, .down = NS1 | NS3,
	.cause = "ns1 is down, ns3 is down, " NEEDS_TWO},
    {"down, but not a target of the zone", .unrouted = NS3, .down = NS3},
    {"only the zone's targets are named", .unrouted = NS2 | NS3,
	.disabled = NS2, .down = ALL, .cause = "ns1 is down, " NEEDS_ONE},

    {"disabled is not required", .disabled = NS1},
    {"disabled does not confirm", ANY_TWO, .disabled = NS1 | NS2,
	.cause = "ns1 is disabled, ns2 is disabled, " NEEDS_TWO},
    {"disabled hides other causes", .disabled = NS1, .down = NS1 | NS2,
	.refusing = NS1,
	.cause = "ns1 is disabled, ns2 is down, " NEEDS_TWO DISABLE("ns2")},

    {"no zone", .absent = NS1,
	.cause = "ns1 does not have the zone, " NEEDS_THREE},
    {"refusal", .refusing = NS1, .cause = "ns1 refuses updates, " NEEDS_THREE},
    {"down hides other causes", .down = NS1 | NS2, .absent = NS1,
	.refusing = NS2,
	.cause = "ns1 is down, ns2 is down, " NEEDS_THREE DISABLE("ns1")},

    {"synced", .is_synced = true},
    {"one is restored", .is_synced = true, .restored = NS1,
	.cause = "ns1 may be out of date, " NEEDS_THREE},
    {"restored, but not synced", .restored = NS1},
    {"a refusal hides a restore", .is_synced = true, .restored = NS1,
	.refusing = NS1, .cause = "ns1 refuses updates, " NEEDS_THREE},

    /* Restored copies take updates only if every enabled target can be read,
     * because an unread one may have newer data (doc/design/SYNC.md, rule 2).
     */
    {"all are restored", .is_synced = true, .restored = ALL},
    {"disabled need not be read", .is_synced = true, .restored = NS1 | NS2,
	.disabled = NS3},
    {"refusing updates is read", ANY_ONE, .is_synced = true, .restored = ALL,
	.refusing = NS3},
    {"down is not read", ANY_ONE, .is_synced = true, .restored = ALL,
	.down = NS3,
	.cause = "ns3 is down, ns1 may be out of date, "
		 "ns2 may be out of date, " NEEDS_ONE},
    {"no zone is not read", ANY_ONE, .is_synced = true, .restored = ALL,
	.absent = NS3,
	.cause = "ns3 does not have the zone, ns1 may be out of date, "
		 "ns2 may be out of date, " NEEDS_ONE},
    {"rejecting the key is not read", ANY_ONE, .is_synced = true,
	.restored = ALL, .refusing = NS3, .rejecting_key = NS3,
	.cause = "ns3 refuses updates, ns1 may be out of date, "
		 "ns2 may be out of date, " NEEDS_ONE},
};

struct zone_row {
	const char *name;
	uint32_t targets;
	size_t worker;
	bool is_domain;
};

/* Two keys and several zones. Only worker 0 has found that ns1 is down. */
static const struct site_row {
	const char *name;
	struct zone_row zones[ZONES_MAX];
	const char *key_zones[KEYS]; /* NULL: any */
	unsigned key_strategies[KEYS]; /* 0: the key has none of its own */
	size_t nworking;
	size_t nblocked[KEYS];
	bool is_down;
} site_rows[] = {
    {"no zones", .is_down = false},
    {"every zone is blocked",
	{{"a.org", .targets = NS1}, {"b.org", .targets = ALL}},
	.nblocked = {2, 2}, .is_down = true},
    {"one zone is blocked",
	{{"a.org", .targets = NS1}, {"b.org", .targets = NS2}}, .nworking = 2,
	.nblocked = {1, 1}},
    {"the zone's own worker decides",
	{{"a.org", NS1, .worker = 0}, {"b.org", NS1, .worker = 1}},
	.nworking = 2, .nblocked = {1, 1}},
    {"each key has its zones",
	{{"a.org", .targets = NS1}, {"b.net", .targets = NS2}},
	.key_zones = {"a.org", "net"}, .nworking = 1, .nblocked = {1, 0}},
    {"each key has its strategy", {{"a.org", .targets = ALL}},
	.key_strategies = {ANY_ONE}, .nworking = 1, .nblocked = {0, 1}},
    {"a domain need not exist", {{"org", NS2, .is_domain = true}},
	.nworking = 2},
    {"a domain stands in for zones", {{"org", NS1, .is_domain = true}},
	.nblocked = {1, 1}, .is_down = true},
    {"zones on all targets replace it",
	{{"org", NS1 | NS2, .is_domain = true}, {"a.org", .targets = NS1},
	    {"b.org", NS2, .worker = 1}},
	.nworking = 2, .nblocked = {1, 1}},
    {"zones on some targets do not",
	{{"org", NS1 | NS2, .is_domain = true}, {"a.org", .targets = NS2}},
	.nworking = 2, .nblocked = {1, 1}},
    {"zones of another key do not",
	{{"org", NS2, .is_domain = true}, {"a.net", .targets = NS2}},
	.key_zones = {"net", "org"}, .nworking = 2},
};

/* Resets the site: all workers run, all targets are up, and it has no zones. */
static void
build_site(void)
{
	size_t i;

	memset(&site, 0, sizeof(site));
	conf_build(&site.conf, TARGETS, site.keys, KEYS);
	site.conf.workers = WORKERS;
	for (i = 0; i < TARGETS; i++)
		snprintf(site.conf.targets[i].name,
		    sizeof(site.conf.targets[i].name), "ns%zu", i + 1);
	for (i = 0; i < WORKERS; i++)
		site.workers[i] = (struct child){.pid = WORKER_PID,
		    .is_ready = true,
		    .zones.zones = site.zones[i]};
	site.generation.conf = &site.conf;
	site.generation.is_key_blocked = site.is_key_blocked;
	site.generation.children = site.workers;
	site.generation.sync_status = site.sync_status;
}

static struct zone_health *
add_zone(struct child *owner, const char *name, uint32_t targets,
    uint32_t absent)
{
	struct zone_health *zone = &owner->zones.zones[owner->zones.count++];

	build_name(name, &zone->name);
	zone->targets = targets;
	zone->present = targets & ~absent;
	zone->absent = absent;
	return zone;
}

static void
set_markers(uint32_t restored)
{
	static const struct marker current = {
	    .lineage = LINEAGE, .synced = FLOOR, .purged = FLOOR};
	static const struct marker backup = {
	    .lineage = LINEAGE, .synced = BACKUP_FLOOR, .purged = BACKUP_FLOOR};
	size_t t;

	for (t = 0; t < TARGETS; t++)
		sync_status_set_marker(&site.sync_status[t],
		    targets_contain(restored, t) ? &backup : &current,
		    &current);
}

/* The key under test is the last one. The first has none of the zones. */
static void
build_pair(const struct pair_row *row)
{
	static struct name other_zone;
	struct child *owner = &site.workers[0];
	struct zone_health *zone;
	size_t t;

	build_site();
	build_name("example.net", &other_zone);
	site.keys[0].zones = (struct zone_set){&other_zone, 1};
	site.conf.require_confirmation = row->strategy;
	if (row->key_strategy != 0)
		site.keys[KEYS - 1].require_confirmation = row->key_strategy;
	site.generation.live_settings.disabled = row->disabled;

	owner->pid = row->is_worker_dead ? 0 : WORKER_PID;
	owner->is_ready = !row->is_worker_starting;
	TARGETS_FOREACH (t, row->down)
		owner->health[t].state = PROBE_DOWN;
	TARGETS_FOREACH (t, row->checking)
		owner->health[t].state = PROBE_CHECKING;

	zone =
	    add_zone(owner, "example.org", ALL & ~row->unrouted, row->absent);
	zone->refusing = row->refusing;
	zone->rejecting_key = row->rejecting_key;
	zone->is_synced = row->is_synced;
	if (row->is_synced)
		site.conf.sync_zones = (struct zone_set){&zone->name, 1};
	set_markers(row->restored);
}

static void
add_cause(void *text, const struct blocked_zone *blocked)
{
	availability_add_cause(text, &site.conf, blocked);
}

static void
check_pair(const struct pair_row *row)
{
	bool is_blocked = row->cause != NULL;
	struct availability result;
	char cause[TEXT_SIZE];
	struct sbuf text;

	sbuf_init(&text, cause, sizeof(cause));
	result = availability_assess(&site.generation, add_cause, &text);
	check_row_int(row->name, result.nworking, !is_blocked);
	check_row_int(row->name, result.nblocked, is_blocked);
	check_row_int(row->name, availability_is_down(&result), is_blocked);
	if (strcmp(cause, is_blocked ? row->cause : "") != 0)
		fail_msg("row \"%s\": the cause is \"%s\"", row->name, cause);
}

static void
test_blocked_zone_has_its_cause(void **state)
{
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(pair_rows); i++) {
		build_pair(&pair_rows[i]);
		check_pair(&pair_rows[i]);
	}
}

static void
build_keys_and_zones(const struct site_row *row)
{
	static struct name key_zones[KEYS];
	size_t i;

	build_site();
	site.workers[0].health[0].state = PROBE_DOWN;
	for (i = 0; i < ZONES_MAX && row->zones[i].name != NULL; i++) {
		const struct zone_row *zone = &row->zones[i];

		(void)add_zone(&site.workers[zone->worker], zone->name,
		    zone->targets, zone->is_domain ? zone->targets : 0);
	}
	for (i = 0; i < KEYS; i++) {
		if (row->key_zones[i] != NULL) {
			build_name(row->key_zones[i], &key_zones[i]);
			site.keys[i].zones =
			    (struct zone_set){&key_zones[i], 1};
		}
		if (row->key_strategies[i] != 0)
			site.keys[i].require_confirmation =
			    row->key_strategies[i];
	}
}

static void
count_by_key(void *arg, const struct blocked_zone *blocked)
{
	size_t *counts = arg;

	counts[blocked->key]++;
}

static void
check_counts(const struct site_row *row)
{
	struct availability result;
	size_t visits[KEYS] = {0}, nblocked = 0, key;

	result = availability_assess(&site.generation, count_by_key, visits);
	for (key = 0; key < KEYS; key++) {
		check_row_int(row->name, visits[key], row->nblocked[key]);
		check_row_int(row->name, result.is_key_blocked[key],
		    row->nblocked[key] > 0);
		nblocked += row->nblocked[key];
	}
	check_row_int(row->name, result.nworking, row->nworking);
	check_row_int(row->name, result.nblocked, nblocked);
	check_row_int(row->name, availability_is_down(&result), row->is_down);
}

static void
test_each_key_is_judged_on_its_zones(void **state)
{
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(site_rows); i++) {
		build_keys_and_zones(&site_rows[i]);
		check_counts(&site_rows[i]);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_blocked_zone_has_its_cause),
	    cmocka_unit_test(test_each_key_is_judged_on_its_zones),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
