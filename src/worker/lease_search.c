/* SPDX-License-Identifier: ISC */
#include "worker/lease_search.h"

#include "lib/request/lease_guard.h"
#include "sync/rules/metadata.h"

/* The most updates that keep their slots for a search. */
#define SEARCHES_MAX 16

/* Returns a target at which an RRset exists that must not, or TARGET_NONE. */
static size_t
find_rejecting(const struct update *update)
{
	size_t t;

	TARGETS_FOREACH (t,
	    fanout_in_class(&update->fanout, OUTCOME_PREREQUISITE)) {
		if (update->fanout.outcomes[t].rcode == RCODE_YXRRSET)
			return t;
	}
	return TARGET_NONE;
}

bool
lease_search_is_needed(const struct update *update)
{
	return update->req->nlease_guards > 0 &&
	       update->rcode == RCODE_YXRRSET &&
	       find_rejecting(update) != TARGET_NONE;
}

static struct slot *
first_slot(const struct lease_search *search)
{
	return TAILQ_FIRST(&search->frontend->slots.list[SLOT_SEARCHING]);
}

/* Sends the next guard alone. A query would not do: it follows wildcards and
 * delegations, which a prerequisite ignores (RFC 2136 3.2). */
static void
test_next_guard(struct lease_search *search, struct slot *slot)
{
	struct target_job job = {.req = &search->test,
	    .job_id.owner = JOB_LEASE_SEARCH,
	    .start_us = search->frontend->now_us};
	struct builder builder;
	struct rr guard;

	slot->req.denied = search->guards.pos;
	rr_read(&search->guards, &guard);
	builder_init(&builder, search->buf, OPCODE_UPDATE, &slot->req.msg.zone,
	    TYPE_SOA);
	builder_add(&builder, MSG_PREREQ, &guard);
	(void)metadata_end_request(&builder, &search->test);
	target_submit(search->targets[find_rejecting(&slot->update)], &job);
}

static void
begin_search(struct lease_search *search, struct slot *slot)
{
	search->guards = lease_guard_records(&slot->req);
	search->has_found = false;
	test_next_guard(search, slot);
}

static void
report(struct lease_search *search, const struct slot *slot, enum counter cause)
{
	struct problem problem = {.cause = cause};

	worker_stats_count_problem(&search->frontend->stats, slot, &problem);
}

static void
end_search(struct lease_search *search, struct slot *slot, bool has_found)
{
	/* The lease may have ended, or the client's own prerequisite failed. */
	if (has_found)
		worker_stats_count_not_applied(&search->frontend->stats, slot);
	else
		report(search, slot, STAT_PREREQUISITE_FAILED);
	slot_set_state(&search->frontend->slots, slot, SLOT_UNUSED);
}

void
lease_search_submit(struct lease_search *search, struct slot *slot)
{
	struct slots *slots = &search->frontend->slots;

	if (slots->count_by_state[SLOT_SEARCHING] == SEARCHES_MAX) {
		end_search(search, slot, false);
		return;
	}
	slot_set_state(slots, slot, SLOT_SEARCHING);
	if (first_slot(search) == slot)
		begin_search(search, slot);
}

void
lease_search_handle_result(struct lease_search *search,
    const struct target_result *result, bool is_stopping)
{
	struct slot *slot = first_slot(search);
	bool is_leased = result->outcome.class == OUTCOME_PREREQUISITE;
	/* Give up on a failing target, which may cost a timeout per name. */
	bool is_answered =
	    is_leased || result->outcome.class == OUTCOME_APPLIED;

	if (is_leased) {
		search->has_found = true;
		report(search, slot, STAT_NAME_LEASED);
	}
	if (is_answered && !is_stopping && !rd_at_end(&search->guards)) {
		test_next_guard(search, slot);
		return;
	}
	end_search(search, slot, search->has_found);
	if (first_slot(search) != NULL)
		begin_search(search, first_slot(search));
}
