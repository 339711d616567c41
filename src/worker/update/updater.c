/* SPDX-License-Identifier: ISC */
#include "worker/update/updater.h"

#include <assert.h>
#include <stdlib.h>

#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/base/share.h"
#include "lib/dns/text.h"
#include "worker/update/subrequest.h"

/* Name entries besides those per update: enough for ten maximal messages. */
#define NAMES_EXTRA 49152
#define NAMES_PER_UPDATE 4
/* Jobs per target: one per update and some for reads, up to a number beyond
 * which they would only wait for the target's window. */
#define REQUESTS_EXTRA 64
#define REQUESTS_MAX 512
#define DELAY_US 100000 /* between two reads, while a pass repairs a name */
/* An update waits voluntarily only if its deadline is this far away. */
#define DELAY_RESERVE_US (3 * DELAY_US)
/* A decided update waits at least this long for its slower targets. */
#define STRAGGLER_US 250000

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
	/* Entries of "order" that are reserved, by client key and in total. */
	size_t *key_entries, entries;
	struct subrequest_pool pool;

	/* Only with synced zones. Untouched pages use no memory. */
	struct txn_name *names; /* parallel to order.entries */
	struct stamp *stamps; /* one for each name and target */
};

size_t
updater_requests(const struct conf *conf)
{
	size_t wanted = (size_t)conf->max_inflight_updates + REQUESTS_EXTRA;

	return wanted < REQUESTS_MAX ? wanted : REQUESTS_MAX;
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
	bool ok;

	if (up == NULL)
		return NULL;
	up->setup = *setup;
	up->timeout_us = conf_max_timeout_us(conf);
	TAILQ_INIT(&up->updates);
	arc4random_buf(up->order.key, sizeof(up->order.key));
	up->order.capacity = nnames;
	up->key_entries = calloc(conf->nclients, sizeof(*up->key_entries));
	up->order.entries = calloc(nnames, sizeof(*up->order.entries));
	ok =
	    subrequest_pool_init(&up->pool, &up->setup, updater_requests(conf));
	if (conf->sync_zones.count > 0) {
		up->names = calloc(nnames, sizeof(*up->names));
		up->stamps =
		    calloc(nnames, conf->ntargets * sizeof(*up->stamps));
		ok = ok && up->names != NULL && up->stamps != NULL;
	}
	if (!ok || up->order.entries == NULL || up->key_entries == NULL) {
		updater_free(up);
		return NULL;
	}
	return up;
}

void
updater_free(struct updater *up)
{
	if (up == NULL)
		return;
	free(up->order.entries);
	free(up->key_entries);
	subrequest_pool_free(&up->pool);
	free(up->names);
	free(up->stamps);
	free(up);
}

/* State changes */

/* Returns the targets at which the current state has this progress. */
static uint32_t
targets_at(const struct update *u, enum update_progress progress)
{
	uint32_t targets = 0;
	size_t t;

	TARGETS_FOREACH (t, u->req->targets) {
		if (u->targets[t].progress == progress)
			targets |= target_bit(t);
	}
	return targets;
}

/* Returns the targets that a decided update may still change. */
static uint32_t
unfinished_targets(const struct update *u)
{
	return targets_at(u, PROGRESS_TO_SEND) | u->writing;
}

/* Abandons an UPDATE that has not been submitted to these targets yet. */
static void
drop_unsent(struct update *u, uint32_t targets)
{
	const struct outcome dropped = {
	    .class = OUTCOME_FAILED, .cause = TSTAT_OVERLOADED};
	size_t t;

	TARGETS_FOREACH (t, targets) {
		if (u->targets[t].progress != PROGRESS_TO_SEND)
			continue;
		u->targets[t].progress = PROGRESS_DONE;
		fanout_store(&u->fanout, t, &dropped);
	}
}

/* Makes all earlier requests obsolete, and schedules new ones. */
static void
start_round(struct updater *up, struct update *u, uint32_t targets)
{
	size_t t;

	assert((targets & ~u->req->targets) == 0);
	u->round = ++up->last_round;
	TARGETS_FOREACH (t, u->req->targets)
		u->targets[t].progress = PROGRESS_IDLE;
	TARGETS_FOREACH (t, targets)
		u->targets[t].progress = PROGRESS_TO_SEND;
}

/* Enters a state, in which requests go to these targets. */
static void
set_state(struct updater *up, struct update *u, enum update_state state,
    uint32_t targets)
{
	size_t t;

	assert(u->state != UPDATE_DECIDED);
	/* A write continues after the decision. */
	if (u->state != UPDATE_WRITING || state != UPDATE_DECIDED)
		start_round(up, u, targets);
	u->state = state;
	switch (state) {
	case UPDATE_QUEUED:
		break;
	case UPDATE_READING:
		txn_begin_read(&u->txn);
		u->hinted = sync_hinted(u->zone);
		u->timer_us = UINT64_MAX;
		TARGETS_FOREACH (t, targets) {
			struct update_target *ut = &u->targets[t];

			ut->nsubmitted = ut->nresults = ut->nread = 0;
			ut->next = u->txn.names;
		}
		break;
	case UPDATE_DELAYED:
		u->timer_us = up->now_us + DELAY_US;
		break;
	case UPDATE_WRITING:
		u->applied = 0;
		fanout_send(&u->fanout, targets, up->now_us);
		break;
	case UPDATE_DECIDED:
		up->ndecided++;
		break;
	}
}

/* Returns the targets that have applied the last write of a decided update in a
 * synced zone. A read that followed it has replaced its guards. */
static uint32_t
targets_written(const struct update *u)
{
	return u->is_written ? u->applied : 0;
}

/* Returns the targets that are to get a hint when the update is released. */
static uint32_t
targets_to_hint(const struct update *u)
{
	uint32_t rejected = fanout_in_class(&u->fanout, OUTCOME_PREREQUISITE) |
			    fanout_in_class(&u->fanout, OUTCOME_REFUSED);

	if (targets_written(u) == 0)
		return 0;
	return u->req->targets & ~u->applied & ~rejected;
}

/* Reports a synced zone's other targets that may differ because of the update.
 */
static void
report_missed(const struct update *u)
{
	uint32_t missed = fanout_in_class(&u->fanout, OUTCOME_FAILED);

	if (u->zone == NULL)
		return;
	if (u->applied != 0 || fanout_is_divergent(&u->fanout))
		missed = u->req->targets;
	missed &= ~u->applied & ~targets_to_hint(u);
	sync_missed(u->zone, missed & ~unfinished_targets(u));
}

static void
decide(struct updater *up, struct update *u, enum rcode rcode)
{
	u->is_written = u->zone != NULL && u->state == UPDATE_WRITING;
	set_state(up, u, UPDATE_DECIDED, 0);
	u->rcode = route_client_rcode(u->fanout.kind, rcode);
	u->is_silent = rcode == RCODE_SERVFAIL && u->fanout.is_failure_silent;
	report_missed(u);
	if (u->zone != NULL && rcode == RCODE_NOERROR &&
	    u->applied != u->req->targets)
		stamp_cache_store(up->setup.stamp_cache, &u->txn, mono_us());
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

/* If there are several keys, reserves an entry of the table of names for each
 * record. Returns false if the key's share is used up. */
static bool
reserve_entries(struct updater *up, struct update *u)
{
	size_t wanted = update_count_records(&u->req->msg);

	if (up->setup.conf->nclients == 1)
		return true;
	if (!share_allows(up->key_entries[u->key], wanted,
		up->order.capacity - up->entries))
		return false;
	u->nentries = wanted;
	up->key_entries[u->key] += wanted;
	up->entries += wanted;
	return true;
}

/* Joins the queue of each name. Returns STAT_ACCEPTED or the error. */
static enum counter
add_names(struct updater *up, struct update *u)
{
	const struct msg *msg = &u->req->msg;
	struct rr rr;
	struct rd r;

	if (!reserve_entries(up, u))
		return STAT_INFLIGHT_LIMIT;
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
		if (u->names != head &&
		    !txn_add_name(&u->txn, &up->names[i], &rr.owner,
			&up->stamps[i * up->setup.conf->ntargets]))
			return STAT_CRYPTO_ERROR;
		txn_add_record(&u->txn, &up->names[i], section, &rr);
	}
	return STAT_ACCEPTED;
}

/* Marks the previous update of a name if u repeats it. */
static void
note_repetition(const struct update *u)
{
	const struct order_entry *previous =
	    u->names != NULL ? order_previous(u->names) : NULL;

	if (previous != NULL &&
	    request_is_repetition(u->req, previous->update->req))
		previous->update->is_repeated = true;
}

void
updater_submit(struct updater *up, struct update *u, const struct request *req,
    uint64_t deadline_us, void *arg)
{
	*u = (struct update){.req = req,
	    .arg = arg,
	    .key = (size_t)(req->client - up->setup.conf->clients),
	    .zone = sync_find(up->setup.sync, &req->msg.zone),
	    .txn.req = req};
	fanout_init(&u->fanout, up->setup.conf, req, deadline_us);
	TAILQ_INSERT_TAIL(&up->updates, u, link);
	u->cause = up->setup.admit(up->setup.arg, u);
	if (u->cause == STAT_ACCEPTED)
		u->cause = add_names(up, u);
	note_repetition(u);
	if (u->cause == STAT_AUDIT_TOO_LARGE)
		decide(up, u, RCODE_REFUSED);
	else if (u->cause != STAT_ACCEPTED)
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
			*blocked |= unfinished_targets(e->update);
		}
	}
	return true;
}

/* Returns until when an update may wait to be forwarded. After its deadline a
 * UDP client retransmits or gives up; a TCP client waits. */
static uint64_t
queue_limit_us(const struct updater *up, const struct update *u)
{
	if (u->req->is_tcp)
		return u->fanout.deadline_us + up->timeout_us;
	return u->fanout.deadline_us;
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

/* Submits what each target can accept without reordering a name's updates. */
static void
submit_requests(struct updater *up, struct update *u)
{
	uint32_t ready = targets_at(u, PROGRESS_TO_SEND), blocked;
	size_t t;

	if (ready == 0 || !is_first(u, &blocked))
		return;
	if (u->state != UPDATE_READING)
		drop_unsent(u, ready & ~up->usable);
	blocked |= u->writing;
	TARGETS_FOREACH (t, ready & up->usable & ~blocked) {
		while (u->targets[t].progress == PROGRESS_TO_SEND &&
		       subrequest_is_available(&up->pool, u, t)) {
			if (u->state == UPDATE_READING)
				subrequest_submit_read(
				    &up->pool, u, t, up->now_us);
			else
				subrequest_submit_write(
				    &up->pool, u, t, up->now_us);
		}
	}
}

static void
handle_write_result(
    const struct subrequest *r, size_t t, const struct outcome *outcome)
{
	struct update *u = r->update;

	assert(targets_contain(u->writing, t));
	u->writing &= ~target_bit(t);
	if (r->round != u->round) {
		/* An abandoned attempt may have been applied after all. */
		sync_missed(u->zone, target_bit(t));
		return;
	}
	u->targets[t].progress = PROGRESS_DONE;
	fanout_store(&u->fanout, t, outcome);
	if (outcome->class == OUTCOME_APPLIED &&
	    u->req->msg.counts[MSG_UPDATE] > 0)
		u->applied |= target_bit(t);
	if (u->state == UPDATE_DECIDED)
		report_missed(u);
}

void
updater_result(
    struct updater *up, size_t target, const struct target_result *result)
{
	const struct subrequest *r =
	    subrequest_release(&up->pool, target, result->job_id);

	if (result->received.kind != FORWARD_NO_RESPONSE)
		up->stalled &= ~target_bit(target);
	if (r->kind == SUBREQUEST_WRITE)
		handle_write_result(r, target, &result->outcome);
	else
		subrequest_store_read(&up->pool, r, target, result);
}

/* Synced zones */

static void
log_step(const struct update *u, struct txn_step step)
{
	const struct request *req = u->req;
	char text[NAME_TEXT_MAX];
	struct name first;

	if (update_first_name(req->data, req->len, &req->msg, &first))
		log_debug(
		    "update of %.400s: %s (current targets %#x, holders %#x)",
		    name_text(&first, text), txn_action_text(step.action),
		    u->txn.writable, u->txn.holders);
}

/* Carries out a decision of sync/rules/txn.h. */
static void
take_step(struct updater *up, struct update *u, struct txn_step step)
{
	if (log_is_enabled(LEVEL_DEBUG))
		log_step(u, step);
	switch (step.action) {
	case TXN_READ:
		start_attempt(up, u);
		break;
	case TXN_WAIT:
		set_state(up, u, UPDATE_DELAYED, 0);
		break;
	case TXN_WRITE:
		if (txn_choose_version(&u->txn, wall_ms(), arc4random()))
			set_state(up, u, UPDATE_WRITING, step.targets);
		else
			reject(up, u, STAT_SYNC_TYPE_LIMIT, RCODE_REFUSED);
		break;
	case TXN_CONFIRMED:
		decide(up, u, RCODE_NOERROR);
		break;
	case TXN_REJECTED:
		decide(up, u,
		    aggregate_rcode(
			KIND_OTHER, u->fanout.outcomes, step.targets));
		break;
	case TXN_CONFLICT:
		reject(up, u, STAT_SYNC_CONFLICT, RCODE_REFUSED);
		break;
	case TXN_AGGREGATE:
		decide(up, u, fanout_rcode(&u->fanout));
		break;
	case TXN_STALE:
		reject(up, u, STAT_SYNC_STALE, RCODE_SERVFAIL);
		break;
	case TXN_CONTENDED:
		reject(up, u, STAT_SYNC_CONTENTION, RCODE_SERVFAIL);
		break;
	}
}

/* Returns the targets that have responded to all queries of the read. A slow
 * dry run does not hide a target's versions. */
static uint32_t
targets_read(const struct update *u)
{
	uint32_t read = 0;
	size_t t;

	TARGETS_FOREACH (t, u->req->targets) {
		if (u->targets[t].progress != PROGRESS_IDLE &&
		    u->targets[t].nread == txn_count_queries(&u->txn))
			read |= target_bit(t);
	}
	return read;
}

/* Makes the holders' dry runs the results of the update. */
static void
adopt_dry_runs(const struct updater *up, struct update *u)
{
	size_t t;

	fanout_send(&u->fanout, u->txn.holders, up->now_us);
	TARGETS_FOREACH (t, u->txn.holders)
		fanout_store(&u->fanout, t, &u->txn.dry_runs[t]);
}

static void
end_read(struct updater *up, struct update *u)
{
	struct marker known = sync_known_marker(u->zone);
	uint32_t read = targets_read(u), hinted;
	struct txn_view view = {.required = u->fanout.required};
	struct txn *x = &u->txn;
	struct txn_step step;

	txn_find_holders(x, read, u->req->targets & up->enabled, &known);
	/* A hint that fails, or is late, reports the target. */
	hinted = u->hinted | sync_hinted(u->zone);
	sync_missed(u->zone, (read | x->failed) & ~x->holders & ~hinted);
	u->applied |= x->applied;
	view.behind = sync_behind(u->zone);
	view.may_wait = u->fanout.strategy == CONFIRM_AVAILABLE &&
			up->now_us + DELAY_RESERVE_US < u->fanout.deadline_us;
	view.is_stale =
	    x->missing != 0 && stamp_cache_has_newer(up->setup.stamp_cache, x,
				   sync_converged_us(u->zone));
	step = txn_after_read(x, &view);
	x->suspects = step.action == TXN_READ ? step.targets : 0;
	if (step.action == TXN_REJECTED || step.action == TXN_CONFLICT ||
	    step.action == TXN_AGGREGATE)
		adopt_dry_runs(up, u);
	take_step(up, u, step);
}

static void
end_write(struct updater *up, struct update *u)
{
	struct txn_results results = {.outcomes = u->fanout.outcomes,
	    .sent = u->fanout.sent,
	    .applied = u->applied};

	take_step(up, u, txn_after_write(&results, u->fanout.required));
}

/* The state machine */

/* Returns whether enough targets that take updates have been read. */
static bool
has_read_enough(const struct updater *up, const struct update *u)
{
	uint32_t read = targets_at(u, PROGRESS_DONE) & ~u->txn.failed;
	struct marker known = sync_known_marker(u->zone);
	struct copies copies = marker_classify(
	    u->txn.markers, read, u->req->targets & up->enabled, &known);

	return targets_count(copies.writable) >= u->fanout.required;
}

/* Returns when a read ends. Starts its timer once enough targets are read, and
 * the slower ones can be repaired from those. */
static uint64_t
read_due_us(const struct updater *up, struct update *u)
{
	/* Slower targets get half of client_deadline_ms. */
	uint64_t grace_us = up->setup.conf->client_deadline_ms * UINT64_C(500);
	uint32_t pending =
	    targets_at(u, PROGRESS_TO_SEND) | targets_at(u, PROGRESS_SENT);

	if ((pending & up->usable & ~u->txn.failed) == 0)
		return 0;
	if (u->timer_us == UINT64_MAX && has_read_enough(up, u))
		u->timer_us = up->now_us + grace_us;
	/* After a write, slower targets get no time beyond the deadline. */
	if (u->timer_us != UINT64_MAX && u->txn.attempts > 0)
		return mono_min(u->timer_us, u->fanout.deadline_us);
	return u->timer_us;
}

/* Returns when the current state ends, unless a result arrives earlier. */
static uint64_t
state_due_us(const struct updater *up, struct update *u)
{
	uint32_t blocked;

	switch (u->state) {
	case UPDATE_QUEUED:
		return is_first(u, &blocked) ? 0 : queue_limit_us(up, u);
	case UPDATE_READING:
		return read_due_us(up, u);
	case UPDATE_DELAYED:
		return mono_min(u->timer_us, queue_limit_us(up, u));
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

	drop_unsent(u, u->req->targets);
	up->stalled |= u->writing;
	if (u->is_cancelled)
		return;
	u->is_cancelled = true;
	TARGETS_FOREACH (t, u->writing)
		target_cancel(up->setup.targets[t], u->targets[t].write_job_id);
}

/* Returns whether a decided update has waited long enough for its slower
 * targets, or waits only for those that have stalled. */
static bool
may_cancel(const struct updater *up, const struct update *u)
{
	return up->now_us >= u->fanout.sent_us + STRAGGLER_US ||
	       (unfinished_targets(u) & ~up->stalled) == 0;
}

/* Returns whether a decided update is finished. Hints keep the order of a
 * name's updates, so one that leaves a hint also waits for the earlier ones. */
static bool
is_finished(const struct update *u)
{
	const struct order_entry *name;

	if (unfinished_targets(u) != 0)
		return false;
	if (targets_to_hint(u) == 0)
		return true;
	for (name = u->names; name != NULL; name = name->next) {
		if (order_previous(name) != NULL)
			return false;
	}
	return true;
}

static void
hand_off(struct updater *up, struct update *u)
{
	uint32_t written = targets_written(u), dropped;

	if (targets_to_hint(u) == 0)
		return;
	dropped = handoff_add(up->setup.handoff, u->zone, targets_to_hint(u),
	    &u->txn, targets_next(written, 0), u->fanout.sent_us);
	sync_missed(u->zone, dropped);
	u->is_hint_dropped = dropped != 0;
}

/* Returns a decided update, which no target uses any more, to its owner. */
static void
release(struct updater *up, struct update *u)
{
	report_missed(u);
	hand_off(up, u);
	order_leave(&up->order, u->names);
	up->key_entries[u->key] -= u->nentries;
	up->entries -= u->nentries;
	TAILQ_REMOVE(&up->updates, u, link);
	assert(up->ndecided > 0);
	up->ndecided--;
	if (u->zone != NULL && u->applied != 0)
		sync_applied(u->zone, u->applied);
	up->setup.release(up->setup.arg, u);
}

/* Returns how many decided updates may wait for slow targets: half of the slots
 * that one key can use. */
static size_t
count_decided_max(const struct conf *conf)
{
	size_t slots = conf->max_inflight_updates;

	if (conf->nclients > 1)
		slots /= 2;
	return slots / 2;
}

uint64_t
updater_run(
    struct updater *up, uint32_t enabled, uint32_t usable, uint64_t now_us)
{
	size_t max_decided = count_decided_max(up->setup.conf);
	size_t ndecided = up->ndecided;
	uint64_t due_us = UINT64_MAX;
	struct update *u, *next;

	up->enabled = enabled;
	up->usable = usable;
	up->now_us = now_us;
	for (u = TAILQ_FIRST(&up->updates); u != NULL; u = next) {
		next = TAILQ_NEXT(u, link);
		if (u->state == UPDATE_DECIDED && ndecided > max_decided) {
			ndecided--;
			if (may_cancel(up, u))
				cancel(up, u);
		}
		due_us = mono_min(due_us, advance(up, u));
		if (u->state == UPDATE_DECIDED && is_finished(u))
			release(up, u);
	}
	return due_us;
}
