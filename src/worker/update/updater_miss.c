/* SPDX-License-Identifier: ISC */
#include "worker/update/updater_internal.h"

#include "lib/base/mono.h"

#define LAG_US 1000000 /* for a target to serve a write that it has applied */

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

void
updater_miss_report(const struct update *update)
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
	settled = update->applied | find_to_hint(update) |
		  updater_find_unfinished(update);
	sync_missed(update->zone, targets_without(differing, settled));
}

void
updater_miss_note_write(struct updater *updater, const struct update *update)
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

void
updater_miss_report_read(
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

void
updater_miss_remember(struct updater *updater, const struct update *update)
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

void
updater_miss_recall(const struct updater *updater, const struct update *update,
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

bool
updater_miss_is_settled(const struct update *update)
{
	const struct order_entry *name;

	if (!targets_is_empty(updater_find_unfinished(update)))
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

void
updater_miss_hand_off(struct updater *updater, struct update *update)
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
