/* SPDX-License-Identifier: ISC */
#include "worker/lease_search.h"

#include "lib/request/lease_guard.h"
#include "sync/rules/metadata.h"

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

static void
query_next_name(struct lease_search *search, struct slot *slot)
{
	struct target_job job = {.req = &search->query,
	    .job_id.owner = JOB_LEASE_SEARCH,
	    .start_us = search->frontend->now_us,
	    .response = search->buf};
	struct builder builder;
	struct rr guard;

	slot->req.denied = search->guards.pos;
	rr_read(&search->guards, &guard);
	builder_init(&builder, search->buf, OPCODE_QUERY, &guard.owner,
	    TYPE_DHCID);
	(void)metadata_end_request(&builder, &search->query);
	target_submit(search->targets[find_rejecting(&slot->update)], &job);
}

static void
begin_search(struct lease_search *search, struct slot *slot)
{
	search->guards = lease_guard_records(&slot->req);
	search->has_found = false;
	query_next_name(search, slot);
}

void
lease_search_submit(struct lease_search *search, struct slot *slot)
{
	slot_set_state(&search->frontend->slots, slot, SLOT_SEARCHING);
	if (first_slot(search) == slot)
		begin_search(search, slot);
}

static void
report(struct lease_search *search, const struct slot *slot, enum counter cause)
{
	struct problem problem = {.cause = cause};

	worker_stats_count_problem(&search->frontend->stats, slot, &problem);
}

void
lease_search_handle_result(struct lease_search *search,
    const struct target_result *result)
{
	struct slot *slot = first_slot(search);
	struct rr dhcid;

	if (msg_find_answer(search->buf, result->response_len, &dhcid) ==
	    MSG_ANSWER_FOUND) {
		search->has_found = true;
		report(search, slot, STAT_NAME_LEASED);
	}
	/* Give up on a silent target, which would cost a timeout per name. */
	if (result->response_len > 0 && !rd_at_end(&search->guards)) {
		query_next_name(search, slot);
		return;
	}
	/* The lease may have ended, or the client's own prerequisite failed. */
	if (search->has_found)
		worker_stats_count_not_applied(&search->frontend->stats, slot);
	else
		report(search, slot, STAT_PREREQUISITE_FAILED);
	slot_set_state(&search->frontend->slots, slot, SLOT_UNUSED);
	if (first_slot(search) != NULL)
		begin_search(search, first_slot(search));
}
