/* SPDX-License-Identifier: ISC */
#include "update/updater.h"

#include <stdlib.h>

#include "base/mono.h"

/* Name entries besides those per update: enough for ten maximal messages. */
#define NAMES_EXTRA 49152
#define NAMES_PER_UPDATE 4
#define ATTEMPTS_MAX 3 /* guarded writes of one update */
#define DELAY_US 100000 /* between two reads, while a pass repairs a name */
/* A decided update waits at least this long for its slower targets. */
#define STRAGGLER_US 250000

/* A job at one target. */
struct subrequest {
	struct subrequest *next_free;
	struct update *update; /* may be reused before a query returns */
	uint64_t round;
	bool is_query;
	struct txn_name *name; /* whose stamp is queried; NULL: the marker */
};

/* The message of a request for a synced zone. A response replaces its query. */
struct message {
	struct request parsed;
	uint8_t buf[DNS_MSG_MAX];
};

struct updater {
	struct updater_setup setup;
	uint64_t timeout_us; /* the longest of any target */
	uint64_t now_us;
	uint32_t enabled, usable;
	uint32_t stalled; /* no response since a request was cancelled */
	TAILQ_HEAD(, update) updates; /* oldest first */
	size_t ndecided;
	uint64_t last_round;
	struct order order;
	size_t nrequests; /* per target */
	struct subrequest *requests;
	struct subrequest *free[CONF_TARGETS_MAX];

	/* Only with synced zones. Untouched pages use no memory. */
	struct message *messages; /* parallel to requests */
	struct txn_name *names; /* parallel to order.entries */
	struct stamp *stamps; /* one for each name and target */
};

size_t
updater_requests(const struct conf *conf)
{
	/* More would only wait for the target's window. */
	return conf->max_inflight_updates < 448
		   ? conf->max_inflight_updates + 64
		   : 512;
}

uint64_t
updater_limit_us(const struct conf *conf)
{
	/* One timeout in the queue, and one at the targets. */
	return 2 * conf_max_timeout_us(conf);
}

struct updater *
updater_new(const struct updater_setup *setup)
{
	const struct conf *conf = setup->conf;
	struct updater *up = calloc(1, sizeof(*up));
	size_t nnames =
	    NAMES_EXTRA + NAMES_PER_UPDATE * (size_t)conf->max_inflight_updates;
	size_t i = updater_requests(conf) * conf->ntargets;
	bool ok = true;

	if (up == NULL)
		return NULL;
	up->setup = *setup;
	up->timeout_us = conf_max_timeout_us(conf);
	TAILQ_INIT(&up->updates);
	arc4random_buf(up->order.key, sizeof(up->order.key));
	up->order.capacity = nnames;
	up->order.entries = calloc(nnames, sizeof(*up->order.entries));
	up->nrequests = updater_requests(conf);
	up->requests = calloc(i, sizeof(*up->requests));
	if (conf->sync_zones.count > 0) {
		up->messages = calloc(i, sizeof(*up->messages));
		up->names = calloc(nnames, sizeof(*up->names));
		up->stamps =
		    calloc(nnames, conf->ntargets * sizeof(*up->stamps));
		ok = up->messages != NULL && up->names != NULL &&
		     up->stamps != NULL;
	}
	if (!ok || up->order.entries == NULL || up->requests == NULL) {
		updater_free(up);
		return NULL;
	}
	while (i-- > 0) {
		up->requests[i].next_free = up->free[i / up->nrequests];
		up->free[i / up->nrequests] = &up->requests[i];
	}
	return up;
}

void
updater_free(struct updater *up)
{
	if (up == NULL)
		return;
	free(up->order.entries);
	free(up->requests);
	free(up->messages);
	free(up->names);
	free(up->stamps);
	free(up);
}

/* State changes */

/* Abandons an UPDATE that has not been submitted to these targets yet. */
static void
drop_unsent(struct update *u, uint32_t targets)
{
	const struct outcome dropped = {
	    .class = OUTCOME_FAILED, .cause = TSTAT_OVERLOADED};
	size_t t;

	TARGETS_FOREACH (t, u->unsent & targets)
		fanout_store(&u->fanout, t, &dropped);
	u->unsent &= ~targets;
}

/* Enters a state, in which requests go to these targets. */
static void
set_state(struct updater *up, struct update *u, enum update_state state,
    uint32_t targets)
{
	size_t t;

	/* A write continues after the decision. Other requests are obsolete. */
	if (u->state != UPDATE_WRITING || state != UPDATE_DECIDED) {
		u->round = ++up->last_round;
		u->unsent = targets;
	}
	u->state = state;
	switch (state) {
	case UPDATE_QUEUED:
		break;
	case UPDATE_READING:
		u->reading = targets;
		u->read = u->txn.failed = u->txn.unparsed = 0;
		u->timer_us = UINT64_MAX;
		TARGETS_FOREACH (t, targets) {
			u->targets[t].next = NULL;
			u->targets[t].nawaited = u->nnames + 1;
		}
		break;
	case UPDATE_DELAYED:
		u->timer_us = up->now_us + DELAY_US;
		break;
	case UPDATE_CHECKING:
	case UPDATE_WRITING:
		u->txn.changed = u->applied = 0;
		fanout_send(&u->fanout, targets, up->now_us);
		break;
	case UPDATE_DECIDED:
		up->ndecided++;
		break;
	}
}

/* Reports a synced zone's targets that may differ because of the update. */
static void
report_missed(const struct update *u)
{
	uint32_t missed = fanout_in_class(&u->fanout, OUTCOME_FAILED);

	if (u->zone == NULL)
		return;
	if (u->applied != 0 || fanout_is_divergent(&u->fanout))
		missed = u->req->targets;
	sync_missed(u->zone, missed & ~(u->applied | u->unsent | u->busy));
}

static void
decide(struct updater *up, struct update *u, enum rcode rcode)
{
	set_state(up, u, UPDATE_DECIDED, 0);
	u->rcode = route_client_rcode(u->fanout.kind, rcode);
	u->is_silent = rcode == RCODE_SERVFAIL && u->fanout.is_failure_silent;
	report_missed(u);
	if (u->zone != NULL && rcode == RCODE_NOERROR &&
	    u->applied != u->req->targets)
		sync_remember(u->zone, &u->txn);
	up->setup.respond(up->setup.arg, u);
}

static void
reject(
    struct updater *up, struct update *u, enum counter cause, enum rcode rcode)
{
	u->cause = cause;
	decide(up, u, rcode);
}

void
updater_abort(struct updater *up)
{
	struct update *u;

	TAILQ_FOREACH (u, &up->updates, link) {
		if (u->state != UPDATE_DECIDED)
			reject(up, u, STAT_EXPIRED, RCODE_SERVFAIL);
	}
}

/* Queueing */

/* Joins the queue of each name. Returns STAT_ACCEPTED or the error. */
static enum counter
add_names(struct updater *up, struct update *u)
{
	const struct msg *msg = &u->req->msg;
	struct rr rr;
	struct rd r;

	rd_init(&r, u->req->data, msg->additional_start);
	r.pos = msg->prereq_start;
	while (!rd_at_end(&r)) {
		enum msg_section section =
		    r.pos < msg->update_start ? MSG_PREREQ : MSG_UPDATE;
		const struct order_entry *head = u->names, *e;
		size_t i;

		rr_read(&r, &rr);
		e = order_join(&up->order, u, &rr.owner, &u->names);
		if (e == NULL)
			return STAT_INFLIGHT_LIMIT;
		if (u->zone == NULL)
			continue;
		i = (size_t)(e - up->order.entries);
		if (u->names != head) {
			u->nnames++;
			if (!txn_add_name(&u->txn, &up->names[i], &rr.owner,
				&up->stamps[i * up->setup.conf->ntargets]))
				return STAT_CRYPTO_ERROR;
		}
		txn_add_record(&u->txn, &up->names[i], section, &rr);
	}
	return STAT_ACCEPTED;
}

void
updater_submit(struct updater *up, struct update *u, const struct request *req,
    uint64_t deadline_us, void *arg)
{
	*u = (struct update){.req = req,
	    .arg = arg,
	    .zone = sync_find(up->setup.sync, &req->msg.zone),
	    .txn.req = req};
	fanout_init(&u->fanout, up->setup.conf, req, deadline_us);
	TAILQ_INSERT_TAIL(&up->updates, u, link);
	u->cause = add_names(up, u);
	if (u->cause != STAT_ACCEPTED)
		decide(up, u, RCODE_SERVFAIL);
}

/* Returns whether all earlier updates of u's names are decided. If so, *blocked
 * has the targets that have not finished one of them yet. */
static bool
is_first(const struct update *u, uint32_t *blocked)
{
	const struct order_entry *name, *e;

	*blocked = 0;
	for (name = u->names; name != NULL; name = name->next) {
		for (e = order_previous(name); e != NULL;
		     e = order_previous(e)) {
			if (e->update->state != UPDATE_DECIDED)
				return false;
			*blocked |= e->update->unsent | e->update->busy;
		}
	}
	return true;
}

/* Returns until when an update may wait to be forwarded. After its deadline a
 * UDP client retransmits or gives up; a TCP client waits. */
static uint64_t
queue_limit_us(const struct updater *up, const struct update *u)
{
	return u->fanout.deadline_us + (u->req->is_tcp ? up->timeout_us : 0);
}

static void
start_attempt(struct updater *up, struct update *u)
{
	uint32_t targets = u->req->targets & up->usable;

	fanout_require(&u->fanout, u->req->targets & up->enabled);
	if (targets_count(targets) >= u->fanout.required)
		set_state(up, u,
		    u->zone != NULL ? UPDATE_READING : UPDATE_WRITING, targets);
	else if (targets != 0 && u->fanout.strategy == CONFIRM_ALL)
		reject(up, u, STAT_TARGET_DOWN, RCODE_SERVFAIL);
	else
		reject(up, u, STAT_TOO_FEW_TARGETS, RCODE_SERVFAIL);
}

/* Requests and results */

/* Submits the update's next request to a target that has a free one. */
static void
submit_request(struct updater *up, struct update *u, size_t t)
{
	static const struct outcome too_large = {.class = OUTCOME_REFUSED,
	    .rcode = RCODE_REFUSED,
	    .cause = TSTAT_TOO_LARGE};
	struct subrequest *r = up->free[t];
	size_t i = (size_t)(r - up->requests);
	struct message *m = u->zone != NULL ? &up->messages[i] : NULL;
	struct target_job job = {.req = m != NULL ? &m->parsed : u->req,
	    .job_id = up->setup.first_job_id + (uint32_t)(i % up->nrequests),
	    .start_us = up->now_us};

	r->update = u;
	r->round = u->round;
	r->is_query = m != NULL && u->state == UPDATE_READING;
	r->name = r->is_query ? u->targets[t].next : NULL;
	/* The marker first: once it exists, no wildcard answers for a stamp. */
	u->targets[t].next = r->name != NULL ? r->name->next : u->txn.names;
	if (!r->is_query || u->targets[t].next == NULL)
		u->unsent &= ~target_bit(t);

	if (r->is_query) {
		txn_build_query(&u->txn, r->name, m->buf, &m->parsed);
		job.response = m->buf;
	} else if (m == NULL ||
		   txn_build_update(&u->txn, t, u->state == UPDATE_CHECKING,
		       m->buf, &m->parsed)) {
		u->busy |= target_bit(t);
		u->targets[t].request = job.job_id;
	} else {
		u->cause = STAT_SYNC_TOO_LARGE;
		fanout_store(&u->fanout, t, &too_large);
		return;
	}
	up->free[t] = r->next_free;
	target_submit(up->setup.targets[t], &job);
}

/* Submits what each target can accept without reordering a name's updates. */
static void
submit_requests(struct updater *up, struct update *u)
{
	uint32_t blocked;
	size_t t;

	if (u->unsent == 0 || !is_first(u, &blocked))
		return;
	if (u->state != UPDATE_READING)
		drop_unsent(u, ~up->usable);
	TARGETS_FOREACH (t, u->unsent & up->usable & ~blocked & ~u->busy) {
		while (targets_contain(u->unsent, t) && up->free[t] != NULL)
			submit_request(up, u, t);
	}
}

void
updater_result(
    struct updater *up, size_t target, const struct target_result *result)
{
	size_t i =
	    target * up->nrequests + result->job_id - up->setup.first_job_id;
	struct subrequest *r = &up->requests[i];
	struct update *u = r->update;

	r->next_free = up->free[target];
	up->free[target] = r;
	if (result->received.kind != FORWARD_NO_RESPONSE)
		up->stalled &= ~target_bit(target);
	if (r->is_query) {
		if (r->round != u->round)
			return;
		txn_store_response(&u->txn, r->name, target,
		    up->messages[i].buf, result->response_len, wall_ms());
		if (--u->targets[target].nawaited == 0)
			u->read |= target_bit(target);
		return;
	}
	u->busy &= ~target_bit(target);
	if (r->round != u->round) {
		/* An abandoned attempt may have been applied after all. */
		sync_missed(u->zone, target_bit(target));
		return;
	}
	fanout_store(&u->fanout, target, &result->outcome);
	if (result->outcome.class == OUTCOME_APPLIED &&
	    u->state != UPDATE_CHECKING && u->req->msg.counts[MSG_UPDATE] > 0)
		u->applied |= target_bit(target);
	if (u->state == UPDATE_DECIDED)
		report_missed(u);
}

/* Synced zones */

static bool
is_enough(const struct update *u, uint32_t targets)
{
	return targets_count(targets) >= u->fanout.required;
}

/* Returns the targets whose RCODE may come from a guard. */
static uint32_t
guard_failures(const struct fanout *f)
{
	uint32_t targets = 0;
	size_t t;

	TARGETS_FOREACH (t, f->sent) {
		if (metadata_is_guard_rcode(f->outcomes[t].rcode))
			targets |= target_bit(t);
	}
	return targets;
}

/* Returns the RCODE of the client's own prerequisite if that is why the last
 * attempt failed, which is so if a holder's guards still hold; else NOERROR. */
static enum rcode
failed_prerequisite(const struct update *u)
{
	const struct txn *x = &u->txn;
	uint32_t targets =
	    guard_failures(&u->fanout) & x->holders & ~x->changed;
	size_t t;

	TARGETS_FOREACH (t, u->applied == 0 ? targets : 0) {
		unsigned rcode = u->fanout.outcomes[t].rcode;

		if ((x->prereq_rcodes >> rcode & 1) != 0)
			return (enum rcode)rcode;
	}
	return RCODE_NOERROR;
}

/*
 * Returns whether to try the prerequisites first, because the holders may
 * differ in a way that no pass has seen: by a direct edit, or by a deletion
 * that one of them has ignored (PowerDNS 4 on LMDB). An update that only one
 * holder accepts would later overwrite what made the others reject it.
 */
static bool
needs_dry_run(const struct update *u)
{
	const uint16_t *counts = u->req->msg.counts;
	const struct txn *x = &u->txn;

	return counts[MSG_PREREQ] > 0 && counts[MSG_UPDATE] > 0 &&
	       targets_count(x->holders) > 1 &&
	       (!sync_is_verified(u->zone, x->holders) ||
		   txn_requires_deleted_name(x));
}

/* Sends the update, or its dry run, to the holders. */
static void
start_write(struct updater *up, struct update *u)
{
	struct txn *x = &u->txn;

	if (u->attempts++ == ATTEMPTS_MAX)
		reject(up, u, STAT_SYNC_CONTENTION, RCODE_SERVFAIL);
	else if (!txn_choose_version(x, wall_ms(), arc4random()))
		reject(up, u, STAT_SYNC_TYPE_LIMIT, RCODE_REFUSED);
	else if (needs_dry_run(u))
		set_state(up, u, UPDATE_CHECKING, x->holders);
	else
		set_state(up, u, UPDATE_WRITING, x->holders);
}

/*
 * Returns whether "available" should wait for a target that is unexpectedly
 * behind. Another mux's update may be in flight to it, and if it were left out,
 * no guard there would stop that mux's next update from superseding this one.
 */
static bool
may_catch_up(const struct updater *up, const struct update *u)
{
	return u->fanout.strategy == CONFIRM_AVAILABLE &&
	       up->now_us + 3 * DELAY_US < u->fanout.deadline_us &&
	       !sync_is_behind(u->zone, u->txn.valid & ~u->txn.holders);
}

/*
 * Returns whether to send a deletion although there are too few holders. A
 * target that refuses a record stays behind until that record is deleted. The
 * client is confirmed only after a pass has repaired enough targets.
 */
static bool
may_unblock(const struct update *u)
{
	const struct txn *x = &u->txn;

	return u->attempts == 0 && x->holders != 0 &&
	       u->req->forms.prereqs == 0 &&
	       (u->req->forms.updates & UPDATE_ADD) == 0 &&
	       sync_is_behind(u->zone, x->valid & ~x->holders);
}

static void
end_read(struct updater *up, struct update *u)
{
	struct marker known = sync_known_marker(u->zone);
	struct txn *x = &u->txn;
	enum rcode rcode;

	txn_find_holders(x, u->read, &known);
	sync_missed(u->zone, (u->read | x->failed) & ~x->holders);
	u->applied |= x->applied;
	if (is_enough(u, x->applied))
		decide(up, u, RCODE_NOERROR);
	else if ((rcode = failed_prerequisite(u)) != RCODE_NOERROR)
		decide(up, u, rcode);
	else if (u->applied == 0 && sync_touches_conflict(u->zone, x))
		reject(up, u, STAT_SYNC_CONFLICT, RCODE_REFUSED);
	else if (!is_enough(u, x->valid) || sync_is_stale(u->zone, x))
		reject(up, u, STAT_SYNC_STALE, RCODE_SERVFAIL);
	else if (is_enough(u, x->holders) ? !may_catch_up(up, u)
					  : may_unblock(u))
		start_write(up, u);
	else
		set_state(up, u, UPDATE_DELAYED, 0);
}

static void
end_write(struct updater *up, struct update *u)
{
	const struct fanout *f = &u->fanout;
	uint32_t accepted = fanout_in_class(f, OUTCOME_APPLIED);
	uint32_t rejected = fanout_in_class(f, OUTCOME_PREREQUISITE);

	/* Values are compared last (RFC 2136 3.2.5), so the client's
	 * prerequisite can hide a guard that another mux's write has broken. */
	if (guard_failures(f) != 0 || !is_enough(u, f->sent) ||
	    (rejected != 0 && u->applied != 0))
		start_attempt(up, u);
	else if (is_enough(u, u->applied))
		decide(up, u, RCODE_NOERROR);
	else if (rejected != 0)
		decide(
		    up, u, aggregate_rcode(KIND_OTHER, f->outcomes, rejected));
	else if (u->state == UPDATE_CHECKING && is_enough(u, accepted))
		set_state(up, u, UPDATE_WRITING, accepted);
	else
		decide(up, u, fanout_rcode(f));
}

/* The state machine */

/* Returns when the current state ends, unless a result arrives earlier. */
static uint64_t
state_due_us(const struct updater *up, struct update *u)
{
	uint64_t wait_us = up->setup.conf->client_deadline_ms * UINT64_C(500);
	uint64_t due_us;
	uint32_t blocked;

	switch (u->state) {
	case UPDATE_QUEUED:
		return is_first(u, &blocked) ? 0 : queue_limit_us(up, u);
	case UPDATE_READING:
		if ((u->reading & up->usable & ~u->read & ~u->txn.failed) == 0)
			return 0;
		/* Slower targets get half of client_deadline_ms. */
		if (is_enough(u, u->read & ~u->txn.failed))
			u->timer_us =
			    mono_min(u->timer_us, up->now_us + wait_us);
		/* After a write, they get no time beyond the deadline. */
		if (u->timer_us != UINT64_MAX && u->attempts > 0)
			return mono_min(u->timer_us, u->fanout.deadline_us);
		return u->timer_us;
	case UPDATE_DELAYED:
		return mono_min(u->timer_us, queue_limit_us(up, u));
	case UPDATE_CHECKING:
		due_us = fanout_due_us(&u->fanout);
		return u->fanout.awaited == 0 || due_us == UINT64_MAX
			   ? due_us
			   : u->fanout.sent_us + wait_us;
	case UPDATE_WRITING:
		return fanout_due_us(&u->fanout);
	case UPDATE_DECIDED:
		break;
	}
	return UINT64_MAX;
}

static void
end_state(struct updater *up, struct update *u)
{
	switch (u->state) {
	case UPDATE_QUEUED:
	case UPDATE_DELAYED:
		if (up->now_us < queue_limit_us(up, u))
			start_attempt(up, u);
		else if (u->state == UPDATE_QUEUED)
			reject(up, u, STAT_EXPIRED, RCODE_SERVFAIL);
		else
			reject(up, u, STAT_SYNC_STALE, RCODE_SERVFAIL);
		break;
	case UPDATE_READING:
		end_read(up, u);
		break;
	case UPDATE_CHECKING:
	case UPDATE_WRITING:
		if (u->zone != NULL)
			end_write(up, u);
		else
			decide(up, u, fanout_rcode(&u->fanout));
		break;
	case UPDATE_DECIDED:
		break;
	}
}

/* Advances an update as far as possible. Returns when to call it again. */
static uint64_t
advance(struct updater *up, struct update *u)
{
	uint64_t limit_us = u->fanout.deadline_us + 2 * up->timeout_us, due_us;

	for (;;) {
		submit_requests(up, u);
		if (u->state == UPDATE_DECIDED)
			return UINT64_MAX;
		due_us = state_due_us(up, u);
		if (due_us <= up->now_us)
			end_state(up, u);
		else if (limit_us <= up->now_us)
			reject(up, u, STAT_EXPIRED, RCODE_SERVFAIL);
		else
			return mono_min(due_us, limit_us);
	}
}

/* Stops waiting for the slower targets of a decided update. */
static void
cancel(struct updater *up, struct update *u)
{
	size_t t;

	drop_unsent(u, u->unsent);
	TARGETS_FOREACH (t, u->is_cancelled ? 0 : u->busy)
		target_cancel(up->setup.targets[t], u->targets[t].request);
	u->is_cancelled = true;
	up->stalled |= u->busy;
}

uint64_t
updater_run(
    struct updater *up, uint32_t enabled, uint32_t usable, uint64_t now_us)
{
	size_t ndecided = up->ndecided;
	uint64_t due_us = UINT64_MAX;
	struct update *u, *next;

	up->enabled = enabled;
	up->usable = usable;
	up->now_us = now_us;
	for (u = TAILQ_FIRST(&up->updates); u != NULL; u = next) {
		next = TAILQ_NEXT(u, link);
		/* A slow target must not occupy more than half of the slots. */
		if (u->state == UPDATE_DECIDED &&
		    ndecided-- > up->setup.conf->max_inflight_updates / 2 &&
		    (now_us >= u->fanout.sent_us + STRAGGLER_US ||
			((u->unsent | u->busy) & ~up->stalled) == 0))
			cancel(up, u);
		due_us = mono_min(due_us, advance(up, u));
		if (u->state != UPDATE_DECIDED || (u->unsent | u->busy) != 0)
			continue;
		report_missed(u);
		order_leave(&up->order, u->names);
		TAILQ_REMOVE(&up->updates, u, link);
		up->ndecided--;
		if (u->zone != NULL && u->applied != 0)
			sync_count_missed(u->zone, ~u->applied);
		up->setup.release(up->setup.arg, u);
	}
	return due_us;
}
