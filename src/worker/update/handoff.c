/* SPDX-License-Identifier: ISC */
#include "worker/update/handoff.h"

#include <assert.h>
#include <limits.h>
#include <stdlib.h>

#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/base/ring.h"
#include "lib/base/siphash.h"
#include "lib/request/audit.h"
#include "sync/io/change_log.h"

/* Bytes per target: 15,000 of Kea's updates. The simulator reduces it. */
#ifndef HANDOFF_QUEUE_SIZE
#define HANDOFF_QUEUE_SIZE (8 << 20)
#endif
#define HINT_LEN_MAX 8192 /* bytes of one message */

/* Precedes each message in a queue. Times are those of mono_us(). */
struct hint {
	struct sync_zone *zone;
	uint64_t id; /* of the client's update */
	uint64_t sent_us; /* to the holders */
	uint64_t added_us; /* when all of them had finished */
	uint64_t names; /* see summarise_names() */
	uint16_t len; /* of the message */
	uint16_t nrecords; /* the client's, which precede the stamps */
};

/* One zone on one target. */
struct copy {
	uint64_t checked_us; /* start of the last check for a restore */
	uint64_t discarded_us; /* hints added until then are not sent */
	uint64_t added_us; /* of the newest hint */
};

struct job {
	struct hint hint;
	struct request req;
	struct target_result result;
	uint8_t data[HINT_LEN_MAX];
};

/* The transitions are listed in the header. */
enum queue_state { QUEUE_IDLE, QUEUE_SERIAL, QUEUE_HINTS };

struct hint_queue {
	enum queue_state state;
	struct ring ring;
	size_t njobs, nresults;
	size_t napplied; /* hints, since the queue was last empty */
	bool has_waited; /* for the end of an outage, since then */
	uint64_t check_us; /* start of the check in progress */
	uint64_t reported_us; /* when late hints were last reported */
	struct job jobs[HANDOFF_JOBS]; /* for the first hints in the ring */
	uint8_t response[DNS_MSG_MAX];
};

struct handoff {
	struct handoff_setup setup;
	struct hint_queue *queues; /* by target; NULL without synced zones */
	struct copy *copies; /* by zone, then by target */
	uint8_t buf[DNS_MSG_MAX];
	char audit_scratch[RDATA_TEXT_MAX];
};

struct handoff *
handoff_new(const struct handoff_setup *setup)
{
	const struct conf *conf = setup->conf;
	struct handoff *h = calloc(1, sizeof(*h));
	bool ok;
	size_t t;

	if (h == NULL)
		return NULL;
	h->setup = *setup;
	if (conf->sync_zones.count == 0)
		return h;
	h->queues = calloc(conf->ntargets, sizeof(*h->queues));
	h->copies =
	    calloc(conf->sync_zones.count, conf->ntargets * sizeof(*h->copies));
	ok = h->queues != NULL && h->copies != NULL;
	for (t = 0; ok && t < conf->ntargets; t++) {
		/* Untouched pages use no memory. */
		h->queues[t].ring.data = malloc(HANDOFF_QUEUE_SIZE);
		h->queues[t].ring.size = HANDOFF_QUEUE_SIZE;
		ok = h->queues[t].ring.data != NULL;
	}
	if (ok)
		return h;
	handoff_free(h);
	return NULL;
}

void
handoff_free(struct handoff *h)
{
	size_t t;

	if (h == NULL)
		return;
	for (t = 0; h->queues != NULL && t < h->setup.conf->ntargets; t++)
		free(h->queues[t].ring.data);
	free(h->queues);
	free(h->copies);
	free(h);
}

static struct copy *
copy_of(const struct handoff *h, const struct sync_zone *z, size_t t)
{
	const struct conf *conf = h->setup.conf;
	size_t row = (size_t)(sync_zone_name(z) - conf->sync_zones.names);

	return &h->copies[row * conf->ntargets + t];
}

/* Adding hints */

/* Returns a set with one bit for each name of an update. Updates whose sets are
 * disjoint have no name in common. */
static uint64_t
summarise_names(const struct txn *x)
{
	const uint64_t key[2] = {0, 0};
	const struct txn_name *n;
	uint64_t names = 0;

	for (n = x->names; n != NULL; n = n->next) {
		uint64_t hash =
		    siphash(key, n->hash.label, sizeof(n->hash.label));

		names |= UINT64_C(1) << hash % (sizeof(names) * CHAR_BIT);
	}
	return names;
}

uint32_t
handoff_add(struct handoff *h, struct sync_zone *z, uint32_t targets,
    const struct txn *x, size_t holder, uint64_t sent_us)
{
	uint32_t source = conf_edit_source(h->setup.conf, sync_zone_name(z));
	struct hint hint = {.zone = z,
	    .id = x->req->id,
	    .sent_us = sent_us,
	    .added_us = mono_us(),
	    .names = summarise_names(x),
	    .nrecords = x->req->msg.counts[MSG_UPDATE]};
	uint32_t dropped = 0;
	struct request req;
	size_t t;

	TARGETS_FOREACH (t, targets) {
		struct ring *ring = &h->queues[t].ring;

		if (!txn_build_hint(x, holder, t, targets_contain(source, t),
			h->buf, &req) ||
		    req.len > HINT_LEN_MAX ||
		    sizeof(hint) + req.len > ring->size - ring->len) {
			dropped |= target_bit(t);
			continue;
		}
		hint.len = (uint16_t)req.len;
		ring_push(ring, &hint, sizeof(hint));
		ring_push(ring, req.data, req.len);
		copy_of(h, z, t)->added_us = hint.added_us;
		sync_hint_added(z, t);
	}
	return dropped;
}

/* Sending */

static void
submit(struct handoff *h, size_t t, enum queue_state state, uint64_t now_us)
{
	struct hint_queue *q = &h->queues[t];
	struct target_job job = {.req = &q->jobs[q->njobs].req,
	    .job_id = h->setup.first_job_id + (uint32_t)q->njobs,
	    .start_us = now_us,
	    .response = state == QUEUE_SERIAL ? q->response : NULL};

	q->state = state;
	q->njobs++;
	target_submit(h->setup.targets[t], &job);
}

/* Queries the serial of the first hint's zone. */
static void
send_check(struct handoff *h, size_t t, uint64_t now_us)
{
	struct hint_queue *q = &h->queues[t];
	struct job *j = q->jobs;
	struct builder b;

	builder_init(
	    &b, h->buf, OPCODE_QUERY, sync_zone_name(j->hint.zone), TYPE_SOA);
	(void)metadata_end_request(&b, &j->req);
	assert(j->req.len <= sizeof(j->data));
	j->req.data = memcpy(j->data, h->buf, j->req.len);
	q->check_us = mono_us();
	submit(h, t, QUEUE_SERIAL, now_us);
}

static bool
needs_check(const struct handoff *h, const struct hint *hint, size_t t)
{
	return copy_of(h, hint->zone, t)->checked_us <
	       sync_reconnected_us(h->setup.sync, t);
}

/* Returns whether a pass has repaired the update, or has to. */
static bool
is_obsolete(const struct handoff *h, const struct hint *hint, size_t t)
{
	return hint->added_us <= copy_of(h, hint->zone, t)->discarded_us ||
	       hint->added_us < sync_superseded_us(hint->zone, t);
}

/* Removes the first hint. */
static void
pop_hint(struct handoff *h, size_t t, const struct hint *hint, bool is_applied)
{
	ring_pop(&h->queues[t].ring, sizeof(*hint) + hint->len);
	if (is_applied) {
		h->queues[t].napplied++;
		sync_hint_applied(hint->zone, t);
	} else {
		sync_hint_failed(hint->zone, t, hint->added_us);
	}
}

/*
 * Sends the first hints of an idle queue, or else the check that they need. A
 * batch has no two hints for one name: Knot applies the updates that arrive
 * together as one, and then drops a CNAME that replaces other records.
 */
static void
send_batch(struct handoff *h, size_t t, uint64_t now_us)
{
	struct hint_queue *q = &h->queues[t];
	uint64_t names = 0;
	size_t offset = 0;

	assert(q->state == QUEUE_IDLE && q->njobs == 0);
	while (offset < q->ring.len && q->njobs < HANDOFF_JOBS) {
		struct job *j = &q->jobs[q->njobs];

		ring_peek(&q->ring, offset, &j->hint, sizeof(j->hint));
		if (is_obsolete(h, &j->hint, t) ||
		    needs_check(h, &j->hint, t)) {
			if (q->njobs > 0)
				return;
			if (is_obsolete(h, &j->hint, t)) {
				pop_hint(h, t, &j->hint, false);
				continue;
			}
			send_check(h, t, now_us);
			return;
		}
		if ((names & j->hint.names) != 0)
			return;
		names |= j->hint.names;
		ring_peek(
		    &q->ring, offset + sizeof(j->hint), j->data, j->hint.len);
		offset += sizeof(j->hint) + j->hint.len;
		metadata_parse_request(j->data, j->hint.len, &j->req);
		submit(h, t, QUEUE_HINTS, now_us);
	}
}

/* Results */

static void
audit_hint(struct handoff *h, size_t t, const struct job *j, const char *result)
{
	struct audit a = {.client = "sync",
	    .zone = sync_zone_name(j->hint.zone),
	    .conf = h->setup.conf,
	    .scratch = h->audit_scratch,
	    .emit = change_log_emit};
	struct rr rr;
	struct rd r;
	size_t i;

	if (!h->setup.conf->audit_log)
		return;
	snprintf(a.id, sizeof(a.id), "%s%llu.%zu", h->setup.id_prefix,
	    (unsigned long long)j->hint.id, t);
	a.results[t] = result;
	rd_init(&r, j->req.data, j->req.len);
	r.pos = j->req.msg.update_start;
	for (i = 1; i <= j->hint.nrecords; i++) {
		rr_read(&r, &rr);
		audit_record(&a, i, &rr);
	}
}

/*
 * Rule 4 (Hint). A write that a target missed is sent again with the same
 * guards. If they fail, a pass decides. A hint stays queued, with its
 * successors, only if the target has become unreachable.
 */
static void
end_batch(struct handoff *h, size_t t, size_t njobs)
{
	const struct job *j, *jobs = h->queues[t].jobs;
	bool is_kept = false;

	for (j = jobs; j < jobs + njobs; j++) {
		const struct outcome *o = &j->result.outcome;
		bool is_applied = o->class == OUTCOME_APPLIED;

		if (is_applied)
			audit_hint(h, t, j, rcode_text(RCODE_NOERROR));
		else if (o->cause == TSTAT_TIMEOUT || o->cause == TSTAT_CLOSED)
			audit_hint(h, t, j, "no_response");
		is_kept |= j->result.is_unreachable;
		if (!is_kept)
			pop_hint(h, t, &j->hint, is_applied);
	}
}

/* Discards the zone's hints if the serial is missing, or shows a restore. */
static void
end_check(struct handoff *h, size_t t)
{
	const struct hint_queue *q = &h->queues[t];
	const struct job *j = q->jobs;
	struct copy *copy = copy_of(h, j->hint.zone, t);
	uint32_t serial;
	struct rr soa;

	if (j->result.is_unreachable)
		return;
	copy->checked_us = q->check_us;
	if (!msg_find_soa(q->response, j->result.response_len, &soa, &serial) ||
	    sync_is_serial_lower(j->hint.zone, t, serial))
		copy->discarded_us = mono_us();
}

void
handoff_result(struct handoff *h, size_t target, const struct target_result *r)
{
	size_t number = r->job_id - h->setup.first_job_id;
	struct hint_queue *q = &h->queues[target];
	enum queue_state state = q->state;
	size_t njobs = q->njobs;

	assert(state != QUEUE_IDLE && number < njobs);
	q->jobs[number].result = *r;
	if (++q->nresults < njobs)
		return;
	q->state = QUEUE_IDLE;
	q->njobs = q->nresults = 0;
	if (state == QUEUE_HINTS)
		end_batch(h, target, njobs);
	else
		end_check(h, target);
}

/* An update that is older than timeout_ms no longer counts as in flight. If the
 * first hint is, all zones with hints are left to a pass too, which repairs a
 * backlog faster. Returns when to call it again. */
static uint64_t
report_late(struct handoff *h, size_t t, uint64_t now_us)
{
	uint64_t timeout_us =
	    h->setup.conf->targets[t].timeout_ms * UINT64_C(1000);
	size_t left = sync_count_zones(h->setup.sync, t), cursor = 0;
	struct hint_queue *q = &h->queues[t];
	struct hint first;

	if (q->ring.len == 0)
		return UINT64_MAX;
	ring_peek(&q->ring, 0, &first, sizeof(first));
	if (now_us < first.sent_us + timeout_us)
		return first.sent_us + timeout_us;
	if (now_us < q->reported_us + timeout_us)
		return q->reported_us + timeout_us;
	while (left-- > 0) {
		struct sync_zone *z = sync_next_zone(h->setup.sync, t, &cursor);

		if (targets_contain(sync_hinted(z), t))
			sync_missed_at(z, t, copy_of(h, z, t)->added_us);
	}
	q->reported_us = now_us;
	return now_us + timeout_us;
}

/* Logs what a target has received after an outage. */
static void
end_backlog(struct handoff *h, size_t t)
{
	struct hint_queue *q = &h->queues[t];

	if (q->has_waited && q->napplied > 0)
		log_notice("target %s: %zu missed update%s delivered",
		    h->setup.conf->targets[t].name, q->napplied,
		    q->napplied == 1 ? "" : "s");
	q->has_waited = false;
	q->napplied = 0;
}

uint64_t
handoff_run(struct handoff *h, uint32_t usable, uint64_t now_us)
{
	uint64_t due_us = UINT64_MAX;
	size_t t;

	for (t = 0; h->queues != NULL && t < h->setup.conf->ntargets; t++) {
		struct hint_queue *q = &h->queues[t];

		if (!targets_contain(usable, t)) {
			q->has_waited = true;
			continue;
		}
		if (q->state == QUEUE_IDLE)
			send_batch(h, t, now_us);
		if (q->ring.len == 0)
			end_backlog(h, t);
		due_us = mono_min(due_us, report_late(h, t, now_us));
	}
	return due_us;
}
