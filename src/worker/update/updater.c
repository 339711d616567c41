/* SPDX-License-Identifier: ISC */
#include "worker/update/updater.h"

#include <assert.h>
#include <stdlib.h>

#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/dns/text.h"
#include "worker/update/name_table.h"
#include "worker/update/subrequest.h"

#define DELAY_US 100000 /* between two reads, while a pass repairs a name */
/* An update waits voluntarily only if its deadline is this far away. */
#define DELAY_RESERVE_US (3 * DELAY_US)
/* A decided update waits at least this long for its slower targets. */
#define STRAGGLER_US 250000

struct updater {
	struct updater_setup setup;
	uint64_t timeout_us; /* the longest of any target */
	uint64_t now_us;
	target_set enabled, usable;
	target_set stalled; /* no response since a request was cancelled */
	TAILQ_HEAD(, update) updates; /* oldest first */
	size_t ndecided;
	uint64_t last_round;
	struct name_table names;
	struct subrequest_pool pool;
};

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
	struct updater *updater = calloc(1, sizeof(*updater));

	if (updater == NULL)
		return NULL;
	updater->setup = *setup;
	updater->timeout_us = conf_max_timeout_us(conf);
	TAILQ_INIT(&updater->updates);
	if (!name_table_init(&updater->names, conf) ||
	    !subrequest_pool_init(&updater->pool, &updater->setup)) {
		updater_free(updater);
		return NULL;
	}
	return updater;
}

void
updater_free(struct updater *updater)
{
	if (updater == NULL)
		return;
	name_table_free(&updater->names);
	subrequest_pool_free(&updater->pool);
	free(updater);
}

/* State changes */

/* Returns the targets at which the current state has this progress. */
static target_set
targets_at(const struct update *update, enum update_progress progress)
{
	target_set targets = TARGETS_EMPTY;
	size_t t;

	TARGETS_FOREACH (t, update->req->targets) {
		if (update->targets[t].progress == progress)
			targets_add(&targets, t);
	}
	return targets;
}

/* Returns the targets that a decided update may still change. */
static target_set
unfinished_targets(const struct update *update)
{
	return targets_at(update, PROGRESS_TO_SEND) | update->writing;
}

/* Abandons an UPDATE that has not been submitted to these targets yet. */
static void
drop_unsent(struct update *update, target_set targets)
{
	const struct outcome dropped = {
	    .class = OUTCOME_FAILED, .cause = TSTAT_OVERLOADED};
	size_t t;

	TARGETS_FOREACH (t, targets) {
		if (update->targets[t].progress != PROGRESS_TO_SEND)
			continue;
		update->targets[t].progress = PROGRESS_DONE;
		fanout_store(&update->fanout, t, &dropped);
	}
}

/* Makes all earlier requests obsolete, and schedules new ones. */
static void
start_round(struct updater *updater, struct update *update, target_set targets)
{
	size_t t;

	assert(targets_contain_all(update->req->targets, targets));
	update->round = ++updater->last_round;
	TARGETS_FOREACH (t, update->req->targets)
		update->targets[t].progress = PROGRESS_IDLE;
	TARGETS_FOREACH (t, targets)
		update->targets[t].progress = PROGRESS_TO_SEND;
}

/* Enters a state, in which requests go to these targets. */
static void
set_state(struct updater *updater, struct update *update,
    enum update_state state, target_set targets)
{
	size_t t;

	assert(update->state != UPDATE_DECIDED);
	/* A write continues after the decision. */
	if (update->state != UPDATE_WRITING || state != UPDATE_DECIDED)
		start_round(updater, update, targets);
	update->state = state;
	switch (state) {
	case UPDATE_QUEUED:
		break;
	case UPDATE_COALESCED:
		update->timer_us = UINT64_MAX;
		break;
	case UPDATE_READING:
		txn_begin_read(&update->txn);
		update->were_down =
		    targets_without(update->req->targets, targets);
		update->hinted = sync_hinted(update->zone);
		update->timer_us = UINT64_MAX;
		TARGETS_FOREACH (t, targets) {
			struct update_target *target = &update->targets[t];

			target->nsubmitted = target->nresults = target->nread =
			    0;
			target->next = update->txn.names;
		}
		break;
	case UPDATE_DELAYED:
		update->timer_us = updater->now_us + DELAY_US;
		break;
	case UPDATE_WRITING:
		update->applied = TARGETS_EMPTY;
		fanout_send(&update->fanout, targets, updater->now_us);
		break;
	case UPDATE_DECIDED:
		updater->ndecided++;
		break;
	}
}

/* Returns the targets that have applied the last write of a decided update in a
 * synced zone. A read that followed it has replaced its guards. */
static target_set
targets_written(const struct update *update)
{
	return update->is_written ? update->applied : 0;
}

/* Returns the targets that are to get a hint when the update is released. */
static target_set
targets_to_hint(const struct update *update)
{
	target_set rejected =
	    fanout_in_class(&update->fanout, OUTCOME_PREREQUISITE) |
	    fanout_in_class(&update->fanout, OUTCOME_REFUSED);

	if (targets_is_empty(targets_written(update)))
		return TARGETS_EMPTY;
	return update->req->targets & ~update->applied & ~rejected;
}

/* Reports a synced zone's other targets that may differ because of the
 * update. */
static void
report_missed(const struct update *update)
{
	target_set missed = fanout_in_class(&update->fanout, OUTCOME_FAILED);

	if (update->zone == NULL)
		return;
	if (!targets_is_empty(update->applied) ||
	    fanout_is_divergent(&update->fanout))
		missed = update->req->targets;
	missed &= ~update->applied & ~targets_to_hint(update);
	sync_missed(
	    update->zone, targets_without(missed, unfinished_targets(update)));
}

static void
decide(struct updater *updater, struct update *update, enum rcode rcode)
{
	update->is_written =
	    update->zone != NULL && update->state == UPDATE_WRITING;
	set_state(updater, update, UPDATE_DECIDED, 0);
	update->rcode = route_client_rcode(update->fanout.kind, rcode);
	update->is_silent =
	    rcode == RCODE_SERVFAIL && update->fanout.is_failure_silent;
	report_missed(update);
	if (update->zone != NULL && rcode == RCODE_NOERROR &&
	    !update->is_coalesced && update->applied != update->req->targets)
		stamp_cache_store(
		    updater->setup.stamp_cache, &update->txn, mono_us());
	if (update->retry != NULL) {
		assert(update->retry->state == UPDATE_COALESCED);
		update->retry->original_rcode = rcode;
		update->retry->timer_us = 0;
	}
	updater->setup.respond(updater->setup.arg, update);
}

static void
reject(struct updater *updater, struct update *update, enum counter cause,
    enum rcode rcode)
{
	update->cause = cause;
	decide(updater, update, rcode);
}

void
updater_abort(struct updater *updater)
{
	struct update *update;

	TAILQ_FOREACH (update, &updater->updates, link) {
		if (update->state != UPDATE_DECIDED)
			reject(updater, update, STAT_EXPIRED, RCODE_SERVFAIL);
	}
}

/* Queueing */

/* Lets an update be forwarded, unless it has an error already. */
static void
reserve(struct updater *updater, struct update *update, enum counter error)
{
	enum counter cause = updater->setup.reserve(updater->setup.arg, update);

	if (cause == STAT_NO_CAUSE)
		cause = error;
	if (cause == STAT_AUDIT_TOO_LARGE)
		reject(updater, update, cause, RCODE_REFUSED);
	else if (cause != STAT_NO_CAUSE)
		reject(updater, update, cause, RCODE_SERVFAIL);
}

/* Gives a retry the result of its original. If that has failed, the retry
 * proceeds as if it had arrived now. */
static void
end_coalescing(struct updater *updater, struct update *update)
{
	if (update->original_rcode != RCODE_SERVFAIL) {
		update->is_coalesced = true;
		decide(updater, update, update->original_rcode);
		return;
	}
	update->fanout.deadline_us = mono_min(update->limit_us,
	    updater->now_us +
		updater->setup.conf->client_deadline_ms * UINT64_C(1000));
	set_state(updater, update, UPDATE_QUEUED, 0);
	reserve(updater, update, STAT_NO_CAUSE);
}

void
updater_submit(struct updater *updater, struct update *update,
    const struct request *req, const struct addr *from, uint64_t deadline_us,
    void *arg)
{
	struct update *original = NULL;
	enum counter error;

	*update = (struct update){.req = req,
	    .from = from,
	    .arg = arg,
	    .limit_us = deadline_us + updater_limit_us(updater->setup.conf),
	    .key = (size_t)(req->client - updater->setup.conf->clients),
	    .zone = sync_find(updater->setup.sync, &req->msg.zone),
	    .txn.req = req};
	fanout_init(&update->fanout, updater->setup.conf, req, deadline_us);
	TAILQ_INSERT_TAIL(&updater->updates, update, link);
	error = name_table_add(&updater->names, update);
	if (error == STAT_NO_CAUSE)
		original = name_table_find_original(update);
	if (original == NULL) {
		reserve(updater, update, error);
		return;
	}
	assert(original->retry == NULL);
	original->retry = update;
	update->ntimeouts = original->ntimeouts + 1;
	set_state(updater, update, UPDATE_COALESCED, 0);
}

/* Returns whether all earlier updates of the same names are decided. If so,
 * *blocked has the targets that have not finished one of them yet. */
static bool
is_first(const struct update *update, target_set *blocked)
{
	const struct order_entry *name, *entry;

	*blocked = 0;
	for (name = update->names; name != NULL; name = name->next) {
		for (entry = order_previous(name); entry != NULL;
		     entry = order_previous(entry)) {
			if (entry->update->state != UPDATE_DECIDED)
				return false;
			*blocked |= unfinished_targets(entry->update);
		}
	}
	return true;
}

/* Returns until when an update may wait to be forwarded. After its deadline a
 * UDP client retransmits or gives up; a TCP client waits. */
static uint64_t
queue_limit_us(const struct updater *updater, const struct update *update)
{
	if (update->req->is_tcp)
		return update->fanout.deadline_us + updater->timeout_us;
	return update->fanout.deadline_us;
}

static void
start_attempt(struct updater *updater, struct update *update)
{
	target_set targets = update->req->targets & updater->usable;
	target_set enabled = update->req->targets & updater->enabled;

	fanout_require(&update->fanout, enabled);
	if (route_can_confirm(
		updater->setup.conf, update->req->client, enabled, targets))
		set_state(updater, update,
		    update->zone != NULL ? UPDATE_READING : UPDATE_WRITING,
		    targets);
	else if (!targets_is_empty(targets) &&
		 update->fanout.strategy == CONFIRM_ALL)
		reject(updater, update, STAT_TARGET_DOWN, RCODE_SERVFAIL);
	else
		reject(updater, update, STAT_TOO_FEW_TARGETS, RCODE_SERVFAIL);
}

/* Requests and results */

/* Submits what each target can accept without reordering a name's updates. */
static void
submit_requests(struct updater *updater, struct update *update)
{
	target_set ready = targets_at(update, PROGRESS_TO_SEND), blocked;
	size_t t;

	if (targets_is_empty(ready) || !is_first(update, &blocked))
		return;
	if (update->state != UPDATE_READING)
		drop_unsent(update, targets_without(ready, updater->usable));
	blocked |= update->writing;
	TARGETS_FOREACH (t, ready & updater->usable & ~blocked) {
		while (update->targets[t].progress == PROGRESS_TO_SEND &&
		       subrequest_is_available(&updater->pool, update, t)) {
			if (update->state == UPDATE_READING)
				subrequest_submit_read(
				    &updater->pool, update, t, updater->now_us);
			else
				subrequest_submit_write(
				    &updater->pool, update, t, updater->now_us);
		}
	}
}

static void
handle_write_result(const struct subrequest *subrequest, size_t t,
    const struct outcome *outcome)
{
	struct update *update = subrequest->update;

	assert(targets_contain(update->writing, t));
	targets_remove(&update->writing, t);
	if (subrequest->round != update->round) {
		/* An abandoned attempt may have been applied after all. */
		sync_missed(update->zone, targets_only(t));
		return;
	}
	update->targets[t].progress = PROGRESS_DONE;
	fanout_store(&update->fanout, t, outcome);
	if (outcome->class == OUTCOME_APPLIED &&
	    update->req->msg.counts[MSG_UPDATE] > 0)
		targets_add(&update->applied, t);
	if (update->state == UPDATE_DECIDED)
		report_missed(update);
}

void
updater_result(
    struct updater *updater, size_t target, const struct target_result *result)
{
	const struct subrequest *subrequest =
	    subrequest_release(&updater->pool, target, result->job_id);

	if (result->received.kind != FORWARD_NO_RESPONSE)
		targets_remove(&updater->stalled, target);
	if (subrequest->kind == SUBREQUEST_WRITE)
		handle_write_result(subrequest, target, &result->outcome);
	else
		subrequest_store_read(
		    &updater->pool, subrequest, target, result);
}

/* Synced zones */

static void
log_step(const struct update *update, struct txn_step step)
{
	const struct request *req = update->req;
	char text[NAME_TEXT_MAX];
	struct name first;

	if (update_first_name(req->data, req->len, &req->msg, &first))
		log_debug(
		    "update of %.400s: %s (current targets %#x, holders %#x)",
		    name_text(&first, text), txn_action_text(step.action),
		    update->txn.writable, update->txn.holders);
}

/* Carries out a decision of sync/rules/txn.h. */
static void
take_step(struct updater *updater, struct update *update, struct txn_step step)
{
	if (log_is_enabled(LEVEL_DEBUG))
		log_step(update, step);
	switch (step.action) {
	case TXN_READ:
		start_attempt(updater, update);
		break;
	case TXN_WAIT:
		set_state(updater, update, UPDATE_DELAYED, 0);
		break;
	case TXN_WRITE:
		if (txn_choose_version(&update->txn, wall_ms(), arc4random()))
			set_state(
			    updater, update, UPDATE_WRITING, step.recipients);
		else
			reject(updater, update, STAT_SYNC_TYPE_LIMIT,
			    RCODE_REFUSED);
		break;
	case TXN_CONFIRMED:
		decide(updater, update, RCODE_NOERROR);
		break;
	case TXN_REJECTED:
		decide(updater, update,
		    aggregate_rcode(
			KIND_OTHER, update->fanout.outcomes, step.rejecting));
		break;
	case TXN_CONFLICT:
		reject(updater, update, STAT_SYNC_CONFLICT, RCODE_REFUSED);
		break;
	case TXN_AGGREGATE:
		decide(updater, update, fanout_rcode(&update->fanout));
		break;
	case TXN_STALE:
		reject(updater, update, STAT_SYNC_STALE, RCODE_SERVFAIL);
		break;
	case TXN_CONTENDED:
		reject(updater, update, STAT_SYNC_CONTENTION, RCODE_SERVFAIL);
		break;
	}
}

/* Returns the targets that have responded to all queries of the read. A slow
 * dry run does not hide a target's versions. */
static target_set
targets_read(const struct update *update)
{
	target_set read = TARGETS_EMPTY;
	size_t t;

	TARGETS_FOREACH (t, update->req->targets) {
		if (update->targets[t].progress != PROGRESS_IDLE &&
		    update->targets[t].nread == txn_count_queries(&update->txn))
			targets_add(&read, t);
	}
	return read;
}

/* Makes the holders' dry runs the results of the update. */
static void
adopt_dry_runs(const struct updater *updater, struct update *update)
{
	size_t t;

	fanout_send(&update->fanout, update->txn.holders, updater->now_us);
	TARGETS_FOREACH (t, update->txn.holders)
		fanout_store(&update->fanout, t, &update->txn.dry_runs[t]);
}

static void
end_read(struct updater *updater, struct update *update)
{
	struct marker known = sync_known_marker(update->zone);
	target_set read = targets_read(update), hinted;
	struct txn_view view = {.required = update->fanout.required};
	struct txn *txn = &update->txn;
	struct txn_step step;

	txn_find_holders(
	    txn, read, update->req->targets & updater->enabled, &known);
	/* A hint that fails, or is late, reports the target. */
	hinted = update->hinted | sync_hinted(update->zone);
	sync_missed(
	    update->zone, (read | txn->failed) & ~txn->holders & ~hinted);
	update->applied |= txn->applied;
	view.behind = sync_behind(update->zone);
	view.may_wait =
	    update->fanout.strategy == CONFIRM_AVAILABLE &&
	    updater->now_us + DELAY_RESERVE_US < update->fanout.deadline_us;
	view.is_stale = !targets_is_empty(txn->missing) &&
			stamp_cache_has_newer(updater->setup.stamp_cache, txn,
			    sync_converged_us(update->zone));
	step = txn_after_read(txn, &view);
	txn->suspects = step.suspects;
	if (step.action == TXN_REJECTED || step.action == TXN_CONFLICT ||
	    step.action == TXN_AGGREGATE)
		adopt_dry_runs(updater, update);
	take_step(updater, update, step);
}

static void
end_write(struct updater *updater, struct update *update)
{
	struct txn_results results = {.outcomes = update->fanout.outcomes,
	    .sent = update->fanout.sent,
	    .applied = update->applied};

	take_step(updater, update,
	    txn_after_write(&results, update->fanout.required));
}

/* The state machine */

/* Returns whether enough targets that take updates have been read. One must
 * have the last write, if any has, or it could be repeated on old records. */
static bool
has_read_enough(const struct updater *updater, const struct update *update)
{
	target_set read = targets_without(
	    targets_at(update, PROGRESS_DONE), update->txn.failed);
	struct marker known = sync_known_marker(update->zone);
	struct copies copies = marker_classify(update->txn.markers, read,
	    update->req->targets & updater->enabled, &known);

	if (!targets_is_empty(update->applied) &&
	    !targets_overlap(read, update->applied))
		return false;
	return targets_count(copies.writable) >= update->fanout.required;
}

/* Returns when a read ends. Starts its timer once enough targets are read, and
 * the slower ones can be repaired from those. */
static uint64_t
read_due_us(const struct updater *updater, struct update *update)
{
	/* Slower targets get half of client_deadline_ms. */
	uint64_t grace_us =
	    updater->setup.conf->client_deadline_ms * UINT64_C(500);
	target_set pending = targets_at(update, PROGRESS_TO_SEND) |
			     targets_at(update, PROGRESS_SENT);

	if ((pending & updater->usable & ~update->txn.failed) == 0)
		return 0;
	if (update->timer_us == UINT64_MAX && has_read_enough(updater, update))
		update->timer_us = updater->now_us + grace_us;
	/* After a write, slower targets get no time beyond the deadline, unless
	 * they have rejected it: those probably have a higher version. */
	if (update->timer_us != UINT64_MAX && update->txn.attempts > 0 &&
	    (pending &
		fanout_in_class(&update->fanout, OUTCOME_PREREQUISITE)) == 0)
		return mono_min(update->timer_us, update->fanout.deadline_us);
	return update->timer_us;
}

/* Returns whether a read has too few responses, and a target that was down
 * during the read has returned. */
static bool
should_restart_read(const struct updater *updater, const struct update *update)
{
	return update->state == UPDATE_READING &&
	       targets_overlap(update->were_down, updater->usable) &&
	       !has_read_enough(updater, update);
}

/* Returns when the current state ends, unless a result arrives earlier. */
static uint64_t
state_due_us(const struct updater *updater, struct update *update)
{
	target_set blocked;

	switch (update->state) {
	case UPDATE_QUEUED:
		return is_first(update, &blocked)
			   ? 0
			   : queue_limit_us(updater, update);
	case UPDATE_COALESCED:
		return update->timer_us;
	case UPDATE_READING:
		return read_due_us(updater, update);
	case UPDATE_DELAYED:
		return mono_min(
		    update->timer_us, queue_limit_us(updater, update));
	case UPDATE_WRITING:
		return fanout_due_us(&update->fanout);
	case UPDATE_DECIDED:
		break;
	}
	return UINT64_MAX;
}

static void
end_state(struct updater *updater, struct update *update)
{
	switch (update->state) {
	case UPDATE_QUEUED:
	case UPDATE_DELAYED:
		if (updater->now_us < queue_limit_us(updater, update))
			start_attempt(updater, update);
		else if (update->state == UPDATE_QUEUED)
			reject(updater, update, STAT_EXPIRED, RCODE_SERVFAIL);
		else
			reject(
			    updater, update, STAT_SYNC_STALE, RCODE_SERVFAIL);
		break;
	case UPDATE_COALESCED:
		end_coalescing(updater, update);
		break;
	case UPDATE_READING:
		end_read(updater, update);
		break;
	case UPDATE_WRITING:
		if (update->zone != NULL)
			end_write(updater, update);
		else
			decide(updater, update, fanout_rcode(&update->fanout));
		break;
	case UPDATE_DECIDED:
		break;
	}
}

/* Advances an update as far as possible. Returns when to call it again. */
static uint64_t
advance(struct updater *updater, struct update *update)
{
	uint64_t due_us;

	if (should_restart_read(updater, update))
		start_attempt(updater, update);
	update->were_down |=
	    targets_without(update->req->targets, updater->usable);
	for (;;) {
		submit_requests(updater, update);
		if (update->state == UPDATE_DECIDED)
			return UINT64_MAX;
		due_us = state_due_us(updater, update);
		if (due_us <= updater->now_us)
			end_state(updater, update);
		else if (update->state == UPDATE_COALESCED)
			return UINT64_MAX; /* its original has a limit */
		else if (update->limit_us <= updater->now_us)
			reject(updater, update, STAT_EXPIRED, RCODE_SERVFAIL);
		else
			return mono_min(due_us, update->limit_us);
	}
}

/* Stops waiting for the slower targets of a decided update. */
static void
cancel(struct updater *updater, struct update *update)
{
	size_t t;

	drop_unsent(update, update->req->targets);
	updater->stalled |= update->writing;
	if (update->is_cancelled)
		return;
	update->is_cancelled = true;
	TARGETS_FOREACH (t, update->writing)
		target_cancel(
		    updater->setup.targets[t], update->targets[t].write_job_id);
}

/* Returns whether a decided update has waited long enough for its slower
 * targets, or waits only for those that have stalled. */
static bool
may_cancel(const struct updater *updater, const struct update *update)
{
	return updater->now_us >= update->fanout.sent_us + STRAGGLER_US ||
	       targets_contain_all(
		   updater->stalled, unfinished_targets(update));
}

/* Returns whether a decided update is finished. Hints keep the order of a
 * name's updates, so one that leaves a hint also waits for the earlier ones. */
static bool
is_finished(const struct update *update)
{
	const struct order_entry *name;

	if (!targets_is_empty(unfinished_targets(update)))
		return false;
	if (targets_is_empty(targets_to_hint(update)))
		return true;
	for (name = update->names; name != NULL; name = name->next) {
		if (order_previous(name) != NULL)
			return false;
	}
	return true;
}

static void
hand_off(struct updater *updater, struct update *update)
{
	target_set written = targets_written(update), dropped;

	if (targets_is_empty(targets_to_hint(update)))
		return;
	dropped = handoff_add(updater->setup.handoff, update->zone,
	    targets_to_hint(update), &update->txn, targets_first(written),
	    update->fanout.sent_us);
	sync_missed(update->zone, dropped);
	update->is_hint_dropped = !targets_is_empty(dropped);
}

/* Returns a decided update, which no target uses any more, to its owner. */
static void
release(struct updater *updater, struct update *update)
{
	report_missed(update);
	hand_off(updater, update);
	name_table_remove(&updater->names, update);
	TAILQ_REMOVE(&updater->updates, update, link);
	assert(updater->ndecided > 0);
	updater->ndecided--;
	if (update->zone != NULL && update->applied != 0)
		sync_applied(update->zone, update->applied);
	updater->setup.release(updater->setup.arg, update);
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
updater_run(struct updater *updater, target_set enabled, target_set usable,
    uint64_t now_us)
{
	size_t max_decided = count_decided_max(updater->setup.conf);
	size_t ndecided = updater->ndecided;
	uint64_t due_us = UINT64_MAX;
	struct update *update, *next;

	updater->enabled = enabled;
	updater->usable = usable;
	updater->now_us = now_us;
	for (update = TAILQ_FIRST(&updater->updates); update != NULL;
	     update = next) {
		next = TAILQ_NEXT(update, link);
		if (update->state == UPDATE_DECIDED && ndecided > max_decided) {
			ndecided--;
			if (may_cancel(updater, update))
				cancel(updater, update);
		}
		due_us = mono_min(due_us, advance(updater, update));
		if (update->state == UPDATE_DECIDED && is_finished(update))
			release(updater, update);
	}
	return due_us;
}
