/* SPDX-License-Identifier: ISC */
/* When a pass runs, and what it concludes. The tests play the two targets in
 * place of session.c, and run the sync thread's loop until it is idle. */
#include "worker/pass/sync.h"

#include <setjmp.h>

#include "lib/base/mono.h"
#include "lib/base/thread.h"
#include "conf_build.h"
#include "hex.h"
#include "sync/io/session.h"
#include "sync_build.h"

#define BOTH 3

/* What happens to target 0 in the pass under test. */
enum event {
	EVENT_NONE,
	EVENT_SERIAL, /* changes before the pass */
	EVENT_MARKER, /* likewise */
	EVENT_LATE_MARKER, /* changes between the transfers */
	EVENT_HINT /* is queued during the transfer */
};

static struct fixture {
	struct conf conf;
	struct floor_cache cache;
	struct sync_status status[2];
	struct session session;
	struct addr_table *addrs;
	struct sync *sync;
	struct sync_zone *zone;
	struct thread thread;
	jmp_buf idle;
	struct marker marker;
	enum event event;
	bool is_behind; /* target 1 lacks a record */
	unsigned npasses, ntransfers, nwrites;
} x;

bool
thread_start(struct thread *t, void (*run)(void *arg), void *arg)
{
	(void)t;
	x.thread = (struct thread){.run = run, .arg = arg};
	return true;
}

void
thread_join(struct thread *t)
{
	(void)t;
}

struct session *
session_new(const struct conf *conf, struct addr_table *addrs)
{
	(void)addrs;
	x.session.conf = conf;
	return &x.session;
}

void
session_free(struct session *s)
{
	(void)s;
}

/* Each pass begins with this, so the second one ends the loop. */
void
session_begin(struct session *s, const struct name *zone, uint32_t targets)
{
	if (x.npasses++ > 0)
		longjmp(x.idle, 1);
	s->zone = zone;
	s->targets = targets;
}

/* The loop calls this before it waits. */
uint32_t
session_transfer_serial(const struct session *s, size_t target)
{
	(void)s;
	return target == 0 && x.event == EVENT_SERIAL ? 2 : 1;
}

void
session_disconnect(struct session *s)
{
	(void)s;
	if (x.npasses > 0)
		longjmp(x.idle, 1);
}

void
session_fail(struct session *s, size_t target, const char *fmt, ...)
{
	(void)s;
	fail_msg("target %zu: %s", target, fmt);
}

void
session_sleep(struct session *s, uint64_t duration_us)
{
	(void)s;
	(void)duration_us;
}

bool
session_delays_urgent_work(struct session *s)
{
	(void)s;
	return false;
}

struct builder *
session_request(struct session *s, unsigned opcode)
{
	builder_init(&s->builder, s->request, opcode, s->zone, TYPE_SOA);
	return &s->builder;
}

int
session_exchange(struct session *s, size_t target)
{
	(void)s;
	(void)target;
	x.nwrites++;
	return RCODE_NOERROR;
}

bool
session_query_soa(
    struct session *s, size_t target, struct rr *soa, uint32_t *serial)
{
	(void)s;
	(void)soa;
	*serial = target == 0 && x.event == EVENT_SERIAL ? 2 : 1;
	return true;
}

bool
session_query_marker(struct session *s, size_t target, struct marker *marker)
{
	(void)s;
	*marker = x.marker;
	if (target == 0 &&
	    (x.event == EVENT_MARKER ||
		(x.event == EVENT_LATE_MARKER && x.ntransfers > 0)))
		marker->synced += 2;
	return true;
}

void
session_transfer(struct session *s, struct diff *d)
{
	struct marker marker;
	size_t t;

	d->zone = s->zone;
	TARGETS_FOREACH (t, s->targets) {
		(void)session_query_marker(s, t, &marker);
		transfer_rr(d, t, metadata_rr(NULL, NULL, &marker));
	}
	if (x.is_behind)
		transfer_host(d, 0, "a" FUTURE, "a1");
	if (x.event == EVENT_HINT)
		sync_hint_added(x.zone, 0);
	if (x.ntransfers++ == 0)
		assert_true(diff_end_first(d, s->targets));
	else
		diff_end_second(d, s->targets);
}

/* Runs or omits one pass, which begins after all that has happened so far. */
static void
run_pass(enum event event)
{
	uint64_t start_us = mono_us();

	while (mono_us() == start_us)
		continue;
	x.event = event;
	x.npasses = x.ntransfers = x.nwrites = 0;
	if (setjmp(x.idle) == 0)
		x.thread.run(x.thread.arg);
}

/* Leaves both targets in sync, with no checkpoint due. */
static void
set_up(void)
{
	static struct name synced;

	memset(&x, 0, sizeof(x));
	synced = sync_zone;
	conf_build(&x.conf, 2, NULL, 0);
	x.conf.sync_zones = (struct zone_set){.names = &synced, .count = 1};
	x.marker = (struct marker){.lineage = 7,
	    .synced = VERSION_OF_MS(wall_ms() - SYNC_KEEP_MS),
	    .purged = 20};
	x.addrs = addr_table_new(&x.conf);
	assert_non_null(x.addrs);
	x.sync = sync_new(&x.conf, x.addrs, 0, x.status, &x.cache);
	assert_true(x.sync != NULL && sync_start(x.sync));
	x.zone = sync_find(x.sync, &sync_zone);
	sync_set_targets(x.sync, BOTH, BOTH, 0);
	run_pass(EVENT_NONE);
	assert_int_equal(sync_status_state(x.status), SYNC_IN_SYNC);
}

static void
test_pass(void **state)
{
	static const struct {
		const char *name;
		enum { MISS, UPDATE, OUTAGE } cause; /* at target 1 */
		enum event event;
		unsigned ntransfers;
		bool has_write;
		enum sync_state state; /* of target 0 */
	} rows[] = {
	    {"omitted", MISS, EVENT_NONE, 0, false, SYNC_IN_SYNC},
	    {"new serial", MISS, EVENT_SERIAL, 1, false, SYNC_IN_SYNC},
	    {"new marker", MISS, EVENT_MARKER, 1, true, SYNC_IN_SYNC},
	    {"repair", UPDATE, EVENT_NONE, 2, true, SYNC_IN_SYNC},
	    {"starts over", UPDATE, EVENT_LATE_MARKER, 2, false, SYNC_IN_SYNC},
	    {"alone, but verified", OUTAGE, EVENT_NONE, 1, false, SYNC_IN_SYNC},
	    {"alone with a hint", OUTAGE, EVENT_HINT, 1, false,
		SYNC_UNVERIFIED},
	};
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		set_up();
		switch (rows[i].cause) {
		case MISS:
			sync_missed_at(x.zone, 1, mono_us());
			break;
		case UPDATE:
			x.is_behind = true;
			sync_missed(x.zone, targets_only(1));
			break;
		case OUTAGE:
			sync_set_targets(x.sync, BOTH, targets_only(0), 0);
			sync_request(x.sync, mono_us());
			break;
		}
		run_pass(rows[i].event);
		check_row_int(rows[i].name, x.ntransfers, rows[i].ntransfers);
		check_row_int(rows[i].name, x.nwrites > 0, rows[i].has_write);
		check_row_int(
		    rows[i].name, sync_status_state(x.status), rows[i].state);
		sync_free(x.sync);
		addr_table_free(x.addrs);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_pass),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
