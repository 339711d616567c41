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
#define LAG_US 1000000 /* for a target to serve a write that it has applied */
#define RECENT_WRITES 1021 /* a prime, since versions are even */

/* The updates in flight of one worker. */
struct updater {
	struct updater_setup setup;
	uint64_t timeout_us; /* the longest of any target */
	uint64_t now_us;
	target_set enabled, usable; /* enabled contains usable */
	target_set stalled; /* no response since a request was cancelled */
	TAILQ_HEAD(, update) updates; /* oldest first */
	size_t ndecided;
	uint64_t last_round;
	struct name_table names;
	struct subrequest_pool pool;
	/* A hash table, by version. A collision can cost a pass. */
	struct recent_write {
		uint64_t version, at_us;
		target_set applied;
	} recent[RECENT_WRITES];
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

/* Returns the targets at which an update's state has this progress. */
static target_set
find_at(const struct update *update, enum update_progress progress)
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
find_unfinished(const struct update *update)
{
	return find_at(update, PROGRESS_TO_SEND) | update->writing;
}

/* Targets that miss an update */

/* Returns the targets whose guards can serve for a hint: they have applied the
 * write during which the update was decided. */
static target_set
find_written(const struct update *update)
{
	/*
	 * A applies the write, B rejects it, and the next read confirms it.
	 * That read has replaced the stamps of the guards with the new ones, so
	 * a hint for C could only fail. C is left to a pass at once.
	 * Test: test_write_that_a_read_confirms_leaves_no_hint.
	 */
	return update->is_written ? update->applied : TARGETS_EMPTY;
}

/* Returns the targets that are to get a hint when the update is released. */
static target_set
find_to_hint(const struct update *update)
{
	target_set rejected =
	    fanout_in_class(&update->fanout, OUTCOME_PREREQUISITE) |
	    fanout_in_class(&update->fanout, OUTCOME_REFUSED);

	if (targets_is_empty(find_written(update)))
		return TARGETS_EMPTY;
	/*
	 * B has refused the write, or its guards have failed. The same message
	 * would fail again, and would only delay the pass that B needs.
	 * Test: test_results_that_need_a_pass, "refused by one".
	 */
	return targets_without(
	    update->req->targets, update->applied | rejected);
}

/* Requests a pass for the targets of a synced zone that may differ because of
 * the update, and that get no hint. */
static void
report_misses(const struct update *update)
{
	target_set differing, settled;

	if (update->zone == NULL)
		return;
	/*
	 * Even if no target is known to have the write, the copies may differ.
	 * One that has timed out may have applied it. And different RCODEs for
	 * one request reveal an edit, or a target that refuses updates. Without
	 * a pass, all would still be shown as in sync.
	 * Test: test_results_that_need_a_pass.
	 */
	if (!targets_is_empty(update->applied) ||
	    fanout_is_divergent(&update->fanout))
		differing = update->req->targets;
	else
		differing = fanout_in_class(&update->fanout, OUTCOME_FAILED);
	/*
	 * A slow target is still writing, or will get a hint. If that counted
	 * as a miss, each update would cause two transfers of the zone.
	 * Test: test_write_continues_after_the_response.
	 */
	settled =
	    update->applied | find_to_hint(update) | find_unfinished(update);
	sync_missed(update->zone, targets_without(differing, settled));
}

/* Notes which targets have applied an update. For a moment, a read that lacks
 * it there is no miss. */
static void
note_write(struct updater *updater, const struct update *update)
{
	uint64_t version = update->txn.version;

	if (version != VERSION_NONE)
		updater->recent[version % RECENT_WRITES] =
		    (struct recent_write){
			version, updater->now_us, update->applied};
}

/* Returns the targets that have just applied a version that a read has found.
 * With inline signing, BIND serves an update a moment after its response. */
static target_set
find_lagging(const struct updater *updater, const struct txn *txn)
{
	target_set lagging = TARGETS_EMPTY;
	const struct txn_name *name;

	for (name = txn->names; name != NULL; name = name->next) {
		uint64_t version = version_newest(&name->stamp);
		const struct recent_write *write =
		    &updater->recent[version % RECENT_WRITES];

		if (write->version == version &&
		    updater->now_us < write->at_us + LAG_US)
			lagging |= write->applied;
	}
	return lagging & txn->writable;
}

/* Requests a pass for the targets that a read has not found to be holders. */
static void
report_read_misses(
    const struct updater *updater, const struct update *update, target_set read)
{
	target_set responded = read | update->txn.failed;
	/*
	 * B lacks the name's previous update, but has a hint for it, or had one
	 * when the read began. A pass for that would cost a distant target two
	 * transfers per lease. A hint that fails, or is late, requests its own.
	 * Test: test_target_with_a_hint_needs_no_pass.
	 */
	target_set hinted = update->hinted | sync_hinted(update->zone);
	target_set lagging = find_lagging(updater, &update->txn);

	sync_missed(update->zone,
	    targets_without(responded, update->txn.holders | hinted | lagging));
}

/* Remembers the versions of an acknowledged update that some target lacks; see
 * txn_view.is_stale. */
static void
remember_versions(struct updater *updater, const struct update *update)
{
	/*
	 * Only A applies an update, and its coalesced retry has read nothing.
	 * The retry's empty stamps would replace those of the original. If A
	 * then failed, B would give the name to a second client.
	 * Test: test_version_is_remembered_after_a_retry.
	 */
	if (update->zone == NULL || update->is_coalesced)
		return;
	/* An update that all targets have would only evict a useful entry. */
	if (update->applied != update->req->targets)
		stamp_cache_store(
		    updater->setup.stamp_cache, &update->txn, mono_us());
}

/* Compares a finished read with the remembered versions, and sets
 * view->is_stale and view->may_lag. */
static void
recall_versions(const struct updater *updater, const struct update *update,
    struct txn_view *view)
{
	struct stamp_cache *cache = updater->setup.stamp_cache;
	uint64_t recent_us =
	    updater->now_us - mono_min(updater->now_us, LAG_US);
	/*
	 * Count hints too. Suppose that only A has an update, and does not
	 * serve it yet. B would give the name to a second client.
	 * Test: test_lagging_holder_does_not_hide_a_hinted_version.
	 */
	target_set suppliers =
	    update->txn.missing | (update->hinted & updater->enabled);

	/* Ignore a version that nothing can supply, as after a restore. */
	view->is_stale = !targets_is_empty(suppliers) &&
			 stamp_cache_has_newer(cache, &update->txn,
			     sync_converged_us(update->zone));
	view->may_lag = view->is_stale &&
			stamp_cache_has_newer(cache, &update->txn, recent_us);
}

/* Returns whether a decided update can be released: all its targets have
 * finished, and any hint would be in the order of its names. */
static bool
is_settled(const struct update *update)
{
	const struct order_entry *name;

	if (!targets_is_empty(find_unfinished(update)))
		return false;
	if (targets_is_empty(find_to_hint(update)))
		return true;
	/*
	 * An earlier update of the name still waits for B, and will leave its
	 * hint later. If ours came first, its guards would fail, because they
	 * require the earlier version.
	 * Test: test_hints_keep_the_order_of_a_name.
	 */
	for (name = update->names; name != NULL; name = name->next) {
		if (order_previous(name) != NULL)
			return false;
	}
	return true;
}

/*
 * Queues a hint for each target that has missed the write (doc/design/SYNC.md
 * 2, rule 4). If one does not fit, requests a pass, and sets
 * update->is_hint_dropped.
 */
static void
hand_off(struct updater *updater, struct update *update)
{
	target_set written = find_written(update), dropped;

	if (targets_is_empty(find_to_hint(update)))
		return;
	dropped = handoff_add(updater->setup.handoff, update->zone,
	    find_to_hint(update), &update->txn, targets_first(written),
	    update->fanout.sent_us);
	sync_missed(update->zone, dropped);
	update->is_hint_dropped = !targets_is_empty(dropped);
}

/* State changes */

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
	/*
	 * A confirms the update while B has not applied it, or not even got it
	 * yet. That write continues after the decision. Otherwise B would miss
	 * each update for which it is not the fastest target.
	 * Test: test_write_continues_after_the_response.
	 */
	if (update->state != UPDATE_WRITING || state != UPDATE_DECIDED)
		start_round(updater, update, targets);
	update->state = state;
	switch (state) {
	case UPDATE_QUEUED:
	case UPDATE_COALESCED:
		break;
	case UPDATE_READING:
		txn_begin_read(&update->txn);
		update->were_down =
		    targets_without(update->req->targets, targets);
		update->hinted = sync_hinted(update->zone);
		update->slow = TARGETS_EMPTY;
		update->has_grace = false;
		TARGETS_FOREACH (t, targets) {
			struct update_target *target = &update->targets[t];

			target->nsubmitted = 0;
			target->nresults = 0;
			target->nread = 0;
			target->next = update->txn.names;
		}
		break;
	case UPDATE_DELAYED:
		update->delay_end_us = updater->now_us + DELAY_US;
		break;
	case UPDATE_WRITING:
		/*
		 * A has applied our first attempt, which another mux has
		 * superseded. That must not confirm the second attempt.
		 * Test: test_superseded_write_confirms_nothing.
		 */
		update->applied = TARGETS_EMPTY;
		fanout_send(&update->fanout, targets, updater->now_us);
		break;
	case UPDATE_DECIDED:
		updater->ndecided++;
		break;
	}
}

static void
decide(struct updater *updater, struct update *update, enum rcode rcode)
{
	update->is_written =
	    update->zone != NULL && update->state == UPDATE_WRITING;
	set_state(updater, update, UPDATE_DECIDED, TARGETS_EMPTY);
	update->rcode = route_client_rcode(update->fanout.kind, rcode);
	update->is_silent =
	    rcode == RCODE_SERVFAIL && update->fanout.is_failure_silent;
	report_misses(update);
	/*
	 * A write that all targets have refused exists nowhere. If its version
	 * were remembered, updates of the name would fail while any target is
	 * down.
	 * Test: test_refused_version_is_not_remembered.
	 */
	if (rcode == RCODE_NOERROR)
		remember_versions(updater, update);
	if (update->retry != NULL) {
		assert(update->retry->state == UPDATE_COALESCED);
		update->retry->original_rcode = rcode;
		update->retry->has_original_rcode = true;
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
updater_limit_deadlines(struct updater *updater, uint64_t deadline_us)
{
	struct update *update;

	TAILQ_FOREACH (update, &updater->updates, link)
		update->fanout.deadline_us =
		    mono_min(update->fanout.deadline_us, deadline_us);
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

/* Calls setup.reserve, and rejects the update if that fails, or if error is a
 * cause. Even then the update has to be counted and audited. */
static void
reserve(struct updater *updater, struct update *update, enum counter error)
{
	enum counter cause = updater->setup.reserve(updater->setup.arg, update);

	if (cause == STAT_NO_CAUSE)
		cause = error;
	/*
	 * The audit lines of this update can never fit into the log. After
	 * SERVFAIL, the client would retry in vain.
	 * Test: test_update_whose_lines_can_never_fit_is_refused.
	 */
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
	/*
	 * A target has lost the original, which ends with SERVFAIL. The client
	 * has retried for just that case, so the retry must get its own
	 * attempt. Any other RCODE is final, and a second attempt could even
	 * turn NOERROR into YXDOMAIN, because the original has created the
	 * name.
	 * Test: test_retry_of_a_failed_update_is_forwarded_after_its_deadline.
	 */
	if (update->original_rcode != RCODE_SERVFAIL) {
		update->is_coalesced = true;
		decide(updater, update, update->original_rcode);
		return;
	}
	/*
	 * A target has lost the original, which fails only after a timeout. The
	 * retry's own deadline has passed by then, and it would expire unsent.
	 * Test: test_retry_of_a_failed_update_is_forwarded_after_its_deadline.
	 */
	update->fanout.deadline_us = mono_min(update->limit_us,
	    updater->now_us +
		updater->setup.conf->client_deadline_ms * UINT64_C(1000));
	set_state(updater, update, UPDATE_QUEUED, TARGETS_EMPTY);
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
	/*
	 * If the table of names was full, the update is in only some of its
	 * queues, and an update of the other names in between would go
	 * unnoticed.
	 */
	if (error == STAT_NO_CAUSE)
		original = name_table_find_original(update);
	if (original == NULL) {
		reserve(updater, update, error);
		return;
	}
	/*
	 * On slow storage, an update takes longer than Kea's timeout. Kea
	 * closes its socket, and sends the update again. Queued behind the
	 * original, each retry would expire, and Kea would never see a result.
	 * Test: test_retries_cause_one_write.
	 */
	assert(original->retry == NULL);
	original->retry = update;
	update->ntimeouts = original->ntimeouts + 1;
	set_state(updater, update, UPDATE_COALESCED, TARGETS_EMPTY);
}

/* Returns whether all earlier updates of the same names are decided. If so,
 * *blocked has the targets that have not finished one of them yet. */
static bool
is_first(const struct update *update, target_set *blocked)
{
	const struct order_entry *name, *entry;

	*blocked = TARGETS_EMPTY;
	for (name = update->names; name != NULL; name = name->next) {
		for (entry = order_previous(name); entry != NULL;
		     entry = order_previous(entry)) {
			if (entry->update->state != UPDATE_DECIDED)
				return false;
			/*
			 * A has confirmed an addition that is still on its way
			 * to B. If the deletion that follows overtook it there,
			 * B would keep the record.
			 * Test: test_slow_target_gets_a_name_in_order.
			 */
			*blocked |= find_unfinished(entry->update);
		}
	}
	return true;
}

/* Returns until when an update may wait to be forwarded. */
static uint64_t
queue_limit_us(const struct updater *updater, const struct update *update)
{
	/*
	 * After its deadline, a UDP client retries or gives up, and the update
	 * would only lengthen the queue. A TCP client still waits, and would
	 * get an error merely because an earlier update of the name was slow.
	 * Test: test_deadline_limits_queueing_only_over_udp.
	 */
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
	/*
	 * With "all", B is known to be down. The update must fail, and there is
	 * no rollback, so sending it to A would only make the copies differ.
	 * Test: test_forwarded_only_if_enough_targets_are_up.
	 */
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
	target_set ready = find_at(update, PROGRESS_TO_SEND), blocked;
	size_t t;

	if (targets_is_empty(ready) || !is_first(update, &blocked))
		return;
	/*
	 * B goes down while the write waits for its turn there. The update
	 * would keep its slot, and block its names, until B returns.
	 * Test: test_unsent_write_is_dropped_if_its_target_goes_down.
	 */
	if (update->state != UPDATE_READING)
		drop_unsent(update, targets_without(ready, updater->usable));
	/*
	 * A has rejected our write, which is still in flight to B. A read that
	 * overtook it would return stamps that are about to change.
	 * Test: test_read_waits_for_the_write_in_flight.
	 */
	blocked |= update->writing;
	TARGETS_FOREACH (t, targets_without(ready & updater->usable, blocked)) {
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
		/*
		 * A rejected this attempt, and we went on without B, which may
		 * have applied it since. No hint covers that difference.
		 * Test: test_result_of_an_abandoned_attempt_is_a_miss.
		 */
		sync_missed(update->zone, targets_only(t));
		return;
	}
	update->targets[t].progress = PROGRESS_DONE;
	fanout_store(&update->fanout, t, outcome);
	/*
	 * A message with only prerequisites changes nothing. A target that is
	 * down must not count as one update behind because of it.
	 * Test: test_prerequisites_alone_are_not_missed.
	 */
	if (outcome->class == OUTCOME_APPLIED &&
	    update->req->msg.counts[MSG_UPDATE] > 0)
		targets_add(&update->applied, t);
	/*
	 * B refuses the write after the client has its response. If the report
	 * waited for the release, which a silent C delays by a timeout, B would
	 * be "in sync" meanwhile, and serve queries.
	 * Test: test_late_refusal_is_reported_at_once.
	 */
	if (update->state == UPDATE_DECIDED)
		report_misses(update);
}

void
updater_result(
    struct updater *updater, size_t target, const struct target_result *result)
{
	const struct subrequest *subrequest =
	    subrequest_release(&updater->pool, target, result->job_id);

	/*
	 * B has stalled once, and now responds again. If it stayed in the set,
	 * its writes would be cancelled at once in every later burst.
	 * Test: test_silent_target_does_not_fill_the_slots.
	 */
	if (result->received.kind != FORWARD_NO_RESPONSE)
		targets_remove(&updater->stalled, target);
	if (subrequest->kind == SUBREQUEST_WRITE)
		handle_write_result(subrequest, target, &result->outcome);
	else
		subrequest_store_read(
		    &updater->pool, subrequest, target, result);
}

/* Synced zones */

/*
 * Returns the targets that have responded to all queries of an update's read,
 * with or without its dry run.
 *
 * B has the newest version of a name, but its zone is frozen, so its dry run
 * hangs. If B counted as unread, the update would be applied to A's outdated
 * records.
 * Test: test_slow_dry_run_does_not_hide_a_version.
 */
static target_set
find_read(const struct update *update)
{
	target_set read = TARGETS_EMPTY;
	size_t t;

	TARGETS_FOREACH (t, update->req->targets) {
		if (update->targets[t].progress == PROGRESS_IDLE)
			continue; /* its nread is left from an earlier read */
		if (update->targets[t].nread == txn_count_queries(&update->txn))
			targets_add(&read, t);
	}
	return read;
}

/* Returns whether a read could end without the targets that are slower. */
static bool
has_read_enough(const struct updater *updater, const struct update *update)
{
	target_set read =
	    targets_without(find_at(update, PROGRESS_DONE), update->txn.failed);
	struct marker known = sync_known_marker(update->zone);
	struct copies copies = marker_classify(update->txn.markers, read,
	    update->req->targets & updater->enabled, &known);

	/*
	 * A applied our write, and B rejected it because another mux wrote
	 * there first. If only B has been read, we would write again with a
	 * higher version, and erase the other mux's record. So wait for A.
	 * Test: test_applied_write_is_not_repeated_on_a_faster_target.
	 */
	if (!targets_is_empty(update->applied) &&
	    !targets_overlap(read, update->applied))
		return false;
	/*
	 * A is slow, and B responds quickly, but is being filled. If B counted,
	 * the read would end without any target that can take the update.
	 * Test: test_update_waits_for_a_slow_target_during_a_refill.
	 */
	return targets_count(targets_without(copies.writable,
		   update->txn.pinned)) >= update->fanout.required;
}

/* Returns when a read ends. Once enough targets have been read, the slower ones
 * get a grace period, and are then left to a hint or a pass. */
static uint64_t
read_due_us(const struct updater *updater, struct update *update)
{
	uint64_t deadline_us =
	    updater->setup.conf->client_deadline_ms * UINT64_C(1000);
	target_set pending =
	    find_at(update, PROGRESS_TO_SEND) | find_at(update, PROGRESS_SENT);
	target_set awaited =
	    targets_without(pending & updater->usable, update->txn.failed);
	target_set rejecting =
	    fanout_in_class(&update->fanout, OUTCOME_PREREQUISITE);

	/*
	 * A target that has gone down, or has failed one query, cannot become a
	 * holder. Waiting for its other responses would only delay the client.
	 * Test: test_read_does_not_wait_for_a_target_that_is_down.
	 */
	if (targets_is_empty(awaited))
		return MONO_AT_ONCE;
	/*
	 * B drops packets, and is not known to be down yet. If each read waited
	 * for its timeout, Kea would give up. Half of the client's time is left
	 * for the write.
	 * Test: test_late_response_to_a_read_is_ignored.
	 */
	if (!update->has_grace && has_read_enough(updater, update)) {
		update->has_grace = true;
		update->grace_end_us = updater->now_us + deadline_us / 2;
	}
	if (!update->has_grace)
		return MONO_NEVER;
	/*
	 * The update has been queued until just before its deadline, and B,
	 * which has the newest version, responds a moment after A. If the
	 * deadline ended this first read, the update would be applied to A's
	 * outdated records.
	 * Test: test_first_read_outlasts_the_deadline.
	 */
	if (update->txn.attempts == 0)
		return update->grace_end_us;
	/*
	 * B has rejected our write, so it probably has a higher version. If the
	 * deadline ended this read with A's response alone, the update would be
	 * applied to outdated records.
	 * Test: test_late_read_waits_for_the_target_whose_guard_has_failed.
	 */
	if (targets_overlap(pending, rejecting))
		return update->grace_end_us;
	/*
	 * One slow target has delayed the first read and the write already. If
	 * it delayed this read too, Kea would time out, although another target
	 * has responded each time.
	 * Test: test_second_read_ends_at_the_deadline.
	 */
	return mono_min(update->grace_end_us, update->fanout.deadline_us);
}

/*
 * Returns whether a read has too few responses, and a target that was down
 * during the read has returned.
 *
 * A host boots while B is switched off, and its own server A starts a moment
 * after the daemon. The first reads go to B alone, and would wait for B's
 * timeout, although A is up by then.
 * Test: test_read_restarts_when_a_target_returns.
 */
static bool
should_restart_read(const struct updater *updater, const struct update *update)
{
	return update->state == UPDATE_READING &&
	       targets_overlap(update->were_down, updater->usable) &&
	       !has_read_enough(updater, update);
}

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
		set_state(updater, update, UPDATE_DELAYED, TARGETS_EMPTY);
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
		/*
		 * After an edit, A lacks a name that B has for another client.
		 * With A's NXDOMAIN, Kea would try again to add the name,
		 * without end if only B responds to that. So the kind of update
		 * selects the RCODE, as in a plain zone.
		 * Test: test_differing_rejections_end_a_replacement.
		 */
		decide(updater, update,
		    aggregate_rcode(update->fanout.kind,
			update->fanout.outcomes, step.rejecting));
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

/* Makes the holders' dry runs the results of the update. */
static void
adopt_dry_runs(const struct updater *updater, struct update *update)
{
	size_t t;

	if (update->req->msg.counts[MSG_PREREQ] == 0)
		return; /* there was no dry run */
	fanout_send(&update->fanout, update->txn.holders, updater->now_us);
	TARGETS_FOREACH (t, update->txn.holders)
		fanout_store(&update->fanout, t, &update->txn.dry_runs[t]);
}

static void
end_read(struct updater *updater, struct update *update)
{
	struct marker known = sync_known_marker(update->zone);
	target_set read = find_read(update);
	struct txn_view view = {.required = update->fanout.required};
	struct txn *txn = &update->txn;
	struct txn_step step;

	txn_find_holders(
	    txn, read, update->req->targets & updater->enabled, &known);
	report_read_misses(updater, update, read);
	update->slow |= targets_without(
	    find_at(update, PROGRESS_SENT) | find_at(update, PROGRESS_TO_SEND),
	    read | txn->failed);
	update->applied |= txn->applied;
	view.behind = sync_behind(update->zone);
	view.may_wait =
	    update->fanout.strategy == CONFIRM_AVAILABLE &&
	    updater->now_us + DELAY_RESERVE_US < update->fanout.deadline_us;
	recall_versions(updater, update, &view);
	step = txn_after_read(txn, &view);
	txn->suspects = step.suspects;
	/*
	 * The dry runs have ended the update, so no write supplies the targets'
	 * results. The client would not get their RCODE, and the log would not
	 * say which target has rejected it.
	 * Test: test_rejected_dry_run_gives_its_rcode.
	 */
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

/* Returns when the current state ends, unless a result arrives earlier. */
static uint64_t
state_due_us(const struct updater *updater, struct update *update)
{
	target_set blocked;

	switch (update->state) {
	case UPDATE_QUEUED:
		return is_first(update, &blocked)
			   ? MONO_AT_ONCE
			   : queue_limit_us(updater, update);
	case UPDATE_COALESCED:
		return update->has_original_rcode ? MONO_AT_ONCE : MONO_NEVER;
	case UPDATE_READING:
		return read_due_us(updater, update);
	case UPDATE_DELAYED:
		return mono_min(
		    update->delay_end_us, queue_limit_us(updater, update));
	case UPDATE_WRITING:
		return fanout_due_us(&update->fanout);
	case UPDATE_DECIDED:
		break;
	}
	return MONO_NEVER;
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
			return MONO_NEVER;
		due_us = state_due_us(updater, update);
		if (due_us <= updater->now_us) {
			end_state(updater, update);
		} else if (update->state == UPDATE_COALESCED) {
			/*
			 * A retry that another worker has relayed can have an
			 * earlier limit than its original. If it expired first,
			 * the original would keep a pointer to a released
			 * update. So the original's limit ends both.
			 * Test: test_retry_does_not_expire_before_its_original.
			 */
			return MONO_NEVER;
		} else if (update->limit_us <= updater->now_us) {
			/*
			 * A target responds to each read and write just within
			 * its timeout. Their sum needs a bound too, because a
			 * reload waits only that long for the client's
			 * response.
			 * Test: test_retry_does_not_expire_before_its_original.
			 */
			reject(updater, update, STAT_EXPIRED, RCODE_SERVFAIL);
		} else {
			return mono_min(due_us, update->limit_us);
		}
	}
}

/* Stops waiting for the slower targets of a decided update. */
static void
cancel(struct updater *updater, struct update *update)
{
	size_t t;

	drop_unsent(update, update->req->targets);
	updater->stalled |= update->writing;
	/*
	 * This is called in each iteration until the results arrive. Repeated
	 * cancellations would fill the queue to the target's thread.
	 * Test: test_silent_target_does_not_fill_the_slots.
	 */
	if (update->is_cancelled)
		return;
	update->is_cancelled = true;
	TARGETS_FOREACH (t, update->writing)
		target_cancel(
		    updater->setup.targets[t], update->targets[t].write_job_id);
}

/* Returns whether a decided update has waited long enough for its slower
 * targets. */
static bool
may_cancel(const struct updater *updater, const struct update *update)
{
	/*
	 * In a burst, a healthy target is a little behind the fastest one. It
	 * would miss updates if they were cancelled at once.
	 * Test: test_silent_target_does_not_fill_the_slots.
	 */
	if (updater->now_us >= update->fanout.sent_us + STRAGGLER_US)
		return true;
	/*
	 * B has stopped responding. If each update waited that long for it, a
	 * burst would fill all slots before B is known to be down.
	 * Test: test_silent_target_does_not_fill_the_slots.
	 */
	return targets_contain_all(updater->stalled, find_unfinished(update));
}

/* Returns a decided update, which no target uses any more, to its owner. */
static void
release(struct updater *updater, struct update *update)
{
	assert(targets_contain_all(update->req->targets,
	    update->applied | update->hinted | update->were_down));
	report_misses(update);
	note_write(updater, update);
	hand_off(updater, update);
	name_table_remove(&updater->names, update);
	TAILQ_REMOVE(&updater->updates, update, link);
	assert(updater->ndecided > 0);
	updater->ndecided--;
	/*
	 * An update that no target has applied must not show all of them as one
	 * update behind.
	 * Test: test_prerequisites_alone_are_not_missed.
	 */
	if (update->zone != NULL && !targets_is_empty(update->applied))
		sync_applied(update->zone, update->applied);
	updater->setup.release(updater->setup.arg, update);
}

/* Returns how many decided updates may wait for slow targets: half of the slots
 * that one key can use. */
static size_t
count_decided_max(const struct conf *conf)
{
	size_t slots = conf->max_inflight_updates;

	/*
	 * With several keys, one key gets only half of the slots. It would run
	 * out of them before the limit is reached.
	 * Test: test_dead_target_delays_no_client_among_several_keys.
	 */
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
	uint64_t due_us = MONO_NEVER;
	struct update *update, *next;

	assert(targets_contain_all(enabled, usable));
	updater->enabled = enabled;
	updater->usable = usable;
	updater->now_us = now_us;
	for (update = TAILQ_FIRST(&updater->updates); update != NULL;
	     update = next) {
		next = TAILQ_NEXT(update, link);
		/*
		 * With "any", B drops packets. Each update is confirmed by A,
		 * but would keep its slot until B's timeout, and new updates
		 * would be dropped. So the oldest ones stop waiting.
		 * Test: test_silent_target_does_not_fill_the_slots.
		 */
		if (update->state == UPDATE_DECIDED && ndecided > max_decided) {
			ndecided--;
			if (may_cancel(updater, update))
				cancel(updater, update);
		}
		due_us = mono_min(due_us, advance(updater, update));
		if (update->state == UPDATE_DECIDED && is_settled(update))
			release(updater, update);
	}
	return due_us;
}
