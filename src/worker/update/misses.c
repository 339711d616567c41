/* SPDX-License-Identifier: ISC */
#include "worker/update/misses.h"

#include "lib/base/mono.h"

#define LAG_US 1000000 /* for a target to serve a write that it has applied */

/* Returns the targets whose guards can serve for a hint: they have applied the
 * write during which the update was decided. */
static target_set
find_written(const struct update *update)
{
	/* Do not spread a write that a pass is about to undo. */
	if (!targets_is_empty(update->txn.vetoing))
		return TARGETS_EMPTY;
	/* A read after the write has replaced the stamps that a hint needs. */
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
	/* A target that has rejected the write would also reject its hint. */
	return targets_without(update->req->targets,
	    update->applied | rejected);
}

void
misses_report(const struct update *update, target_set unfinished)
{
	target_set differing, settled;

	if (update->zone == NULL)
		return;
	/*
	 * Withdraw "in sync" even if no target has confirmed. Different RCODEs
	 * reveal an edit or a refusal, and a timeout may hide a write.
	 */
	if (!targets_is_empty(update->applied) ||
	    fanout_is_divergent(&update->fanout))
		differing = update->req->targets;
	else
		differing = fanout_in_class(&update->fanout, OUTCOME_FAILED);
	/* Spare the transfers if the write or a hint is still on its way. */
	settled = update->applied | find_to_hint(update) | unfinished;
	sync_missed(update->zone, targets_without(differing, settled));
}

/* Notes which targets have applied an update. For a moment, a read that lacks
 * it there is no miss. */
static void
note_write(struct misses *misses, const struct update *update, uint64_t now_us)
{
	uint64_t version = update->txn.version;

	if (version != VERSION_NONE)
		misses->recent[version % MISSES_RECENT] =
		    (struct misses_write){version, now_us, update->applied};
}

/* Returns the targets that have just applied each version that they lack in a
 * read. With inline signing, BIND serves an update a moment after its
 * response. */
static target_set
find_lagging(const struct misses *misses, const struct txn *txn,
    uint64_t now_us)
{
	target_set lagging = txn->writable;
	const struct txn_name *name;

	for (name = txn->names; name != NULL; name = name->next) {
		uint64_t version = version_newest(&name->stamp);
		const struct misses_write *write =
		    &misses->recent[version % MISSES_RECENT];
		target_set having = name->holders;

		if (write->version == version && now_us < write->at_us + LAG_US)
			having |= write->applied;
		/*
		 * Judge each name alone. Suppose that B has just applied one,
		 * and has missed another. The update would wait for a repair
		 * that nothing has requested.
		 * Test: test_lag_excuses_only_its_own_name.
		 */
		lagging &= having;
	}
	return lagging;
}

void
misses_report_read(const struct misses *misses, const struct update *update,
    target_set read, uint64_t now_us)
{
	target_set responded = read | update->txn.failed;
	/* Excuse a target with hints; a failed or late one requests a pass. */
	target_set hinted = update->hinted | sync_hinted(update->zone);
	target_set lagging = find_lagging(misses, &update->txn, now_us);

	sync_missed(update->zone,
	    targets_without(responded, update->txn.holders | hinted | lagging));
}

void
misses_remember_versions(const struct misses *misses,
    const struct update *update)
{
	/*
	 * Skip a coalesced retry, which has read nothing. Suppose that its
	 * empty stamps replace the original's, and the only holder fails.
	 * Another target would give the name to a second client.
	 * Test: test_version_is_remembered_after_a_retry.
	 */
	if (update->zone == NULL || update->is_coalesced)
		return;
	/* An update that all targets have would only evict a useful entry. */
	if (update->applied != update->req->targets)
		stamp_cache_store(misses->setup->stamp_cache, &update->txn,
		    mono_us());
}

void
misses_recall_versions(const struct misses *misses, const struct update *update,
    target_set enabled, uint64_t now_us, struct txn_view *view)
{
	struct stamp_cache *cache = misses->setup->stamp_cache;
	uint64_t recent_us = now_us - mono_min(now_us, LAG_US);
	/*
	 * Count hints too. Suppose that only A has an update, and does not
	 * serve it yet. B would give the name to a second client.
	 * Test: test_lagging_holder_does_not_hide_a_hinted_version.
	 */
	target_set suppliers = update->txn.missing | (update->hinted & enabled);

	/* Ignore a version that nothing can supply, as after a restore. */
	view->is_stale = !targets_is_empty(suppliers) &&
			 stamp_cache_has_newer(cache, &update->txn,
			     sync_converged_us(update->zone));
	view->may_lag = view->is_stale &&
			stamp_cache_has_newer(cache, &update->txn, recent_us);
}

bool
misses_may_hand_off(const struct update *update)
{
	const struct order_entry *name;

	if (targets_is_empty(find_to_hint(update)))
		return true;
	/*
	 * Wait for earlier updates, whose versions our hint's guards require.
	 */
	for (name = update->names; name != NULL; name = name->next) {
		if (order_previous(name) != NULL)
			return false;
	}
	return true;
}

void
misses_hand_off(struct misses *misses, struct update *update, uint64_t now_us)
{
	target_set written = find_written(update), dropped;

	misses_report(update, TARGETS_EMPTY);
	note_write(misses, update, now_us);
	if (!targets_is_empty(find_to_hint(update))) {
		dropped = handoff_add(misses->setup->handoff, update->zone,
		    find_to_hint(update), &update->txn, targets_first(written),
		    update->fanout.sent_us);
		sync_missed(update->zone, dropped);
		update->is_hint_dropped = !targets_is_empty(dropped);
	}
	/* No target is behind on an update that none has applied. */
	if (update->zone != NULL && !targets_is_empty(update->applied))
		sync_applied(update->zone, update->applied);
}
