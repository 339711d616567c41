/* SPDX-License-Identifier: ISC */
/* An updater and a handoff, whose targets the test plays. The sync thread is
 * not started, so its status table shows what is left to a pass. */
#ifndef UNIT_UPDATE_RIG_H
#define UNIT_UPDATE_RIG_H

#include "lib/base/mono.h"
#include "conf_build.h"
#include "mux_build.h"
#include "sync_build.h"
#include "worker/update/updater.h"

#define TARGETS 3
#define ZONES 2 /* sync_zone, and then one for the tests of several zones */
#define BOTH 3 /* the first two targets, which serve most tests */
#define JOBS_MAX 32
#define TIMEOUT_US 5000000
#define SERIAL 100

static const struct marker marker = {7, 30, 20, 0, false};

static struct conf conf;
static struct addr_table *addrs;
static struct floor_cache *cache;
static struct sync_status status[ZONES * TARGETS];
static struct sync *zones;
static struct sync_zone *zone, *other_zone;
static struct handoff *handoff;
static struct target_job jobs[JOBS_MAX];
static size_t job_targets[JOBS_MAX], njobs, ncancelled, nreleased;
static bool may_cancel; /* otherwise a cancellation fails the test */
static struct name host; /* of the next update */
static struct conf_client keys[2]; /* by default, conf has only the first */
static struct updater *updater;

struct target {
	size_t index;
};

void
target_submit(struct target *t, const struct target_job *job)
{
	assert_true(njobs < JOBS_MAX);
	job_targets[njobs] = t->index;
	jobs[njobs++] = *job;
}

void
target_cancel(struct target *t, struct job_id job_id)
{
	(void)t;
	(void)job_id;
	assert_true(may_cancel);
	ncancelled++;
}

static enum counter
reserve(void *arg, struct update *u)
{
	(void)arg;
	(void)u;
	return STAT_NO_CAUSE;
}

static void
ignore(void *arg, struct update *u)
{
	(void)arg;
	(void)u;
}

static void
count_release(void *arg, struct update *u)
{
	(void)arg;
	(void)u;
	nreleased++;
}

/* Returns a time after all earlier ones. */
static uint64_t
tick(void)
{
	uint64_t start_us = mono_us();

	while (mono_us() < start_us + 2)
		continue;
	return start_us + 1;
}

static int
set_up(void **state)
{
	static struct target played[TARGETS] = {{0}, {1}, {2}};
	static struct target *targets[] = {played, played + 1, played + 2};
	static uint8_t secret[BUILD_SECRET_LEN];
	static struct name synced[ZONES];
	static struct stamp_cache stamps;
	size_t t;

	(void)state;
	synced[0] = sync_zone;
	synced[1] = name_of("other-zone.test");
	conf_build(&conf, TARGETS, keys, 1);
	keys[0].require_confirmation = CONFIRM_ANY;
	conf.max_inflight_updates = 8;
	conf.client_deadline_ms = TIMEOUT_US / 1000;
	conf.sync_zones = (struct zone_set){.names = synced, .count = ZONES};
	for (t = 0; t < conf.ntargets; t++) {
		build_tsig(&conf.targets[t].tsig, "key", "hmac-sha256", 0);
		conf.targets[t].tsig.secret = secret;
		conf.targets[t].tsig.secret_len = sizeof(secret);
		conf.targets[t].timeout_ms = TIMEOUT_US / 1000;
	}
	memset(&stamps, 0, sizeof(stamps));
	memset(status, 0, sizeof(status));
	addrs = addr_table_new(&conf);
	cache = calloc(ZONES, sizeof(*cache));
	assert_true(addrs != NULL && cache != NULL);
	zones = sync_new(&conf, addrs, 0, status, cache);
	assert_non_null(zones);
	zone = sync_find(zones, &sync_zone);
	other_zone = sync_find(zones, &synced[1]);
	assert_true(zone != NULL && other_zone != NULL);
	handoff =
	    handoff_new(&(struct handoff_setup){&conf, targets, zones, ""});
	updater = updater_new(&(struct updater_setup){&conf, targets, zones,
	    handoff, &stamps, reserve, ignore, count_release, NULL});
	assert_true(handoff != NULL && updater != NULL);
	for (t = 0; t < NELEM(status); t++) {
		status[t].state = SYNC_IN_SYNC;
		status[t].serial = SERIAL;
		status[t].has_serial = true;
		status[t].pass_us = tick();
	}
	may_cancel = false;
	njobs = ncancelled = nreleased = 0;
	host = sync_host;
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	updater_free(updater);
	handoff_free(handoff);
	sync_free(zones);
	free(cache);
	addr_table_free(addrs);
	return 0;
}

#endif
