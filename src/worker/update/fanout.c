/* SPDX-License-Identifier: ISC */
#include "worker/update/fanout.h"

#include <assert.h>

#include "lib/base/mono.h"

void
fanout_init(struct fanout *fanout, const struct conf *conf,
    const struct request *req, uint64_t deadline_us)
{
	*fanout = (struct fanout){.strategy = route_strategy(conf, req->client),
	    .kind = route_classify(&req->forms),
	    .deadline_us = deadline_us};
}

bool
fanout_is_silent(const struct conf *conf, const struct request *req,
    enum rcode rcode)
{
	enum conf_unconfirmed unconfirmed = req->client->unconfirmed;

	if (unconfirmed == UNCONFIRMED_DEFAULT)
		unconfirmed = conf->unconfirmed;
	/* Silence makes a UDP client retry. A TCP client would only wait. */
	return rcode == RCODE_SERVFAIL && unconfirmed == UNCONFIRMED_SILENT &&
	       !req->is_tcp && !req->is_zone_failing;
}

void
fanout_require(struct fanout *fanout, target_set enabled)
{
	fanout->required =
	    conf_confirmations(fanout->strategy, targets_count(enabled));
}

void
fanout_send(struct fanout *fanout, target_set targets, uint64_t now_us)
{
	fanout->sent = fanout->awaited = targets;
	fanout->sent_us = now_us;
	memset(fanout->outcomes, 0, sizeof(fanout->outcomes));
}

void
fanout_store(struct fanout *fanout, size_t target,
    const struct outcome *outcome)
{
	fanout->outcomes[target] = *outcome;
	targets_remove(&fanout->awaited, target);
}

target_set
fanout_in_class(const struct fanout *fanout, enum outcome_class class)
{
	return aggregate_in_class(fanout->outcomes, fanout->sent, class);
}

target_set
fanout_confirmed(const struct fanout *fanout)
{
	return fanout_in_class(fanout, OUTCOME_APPLIED) |
	       fanout_in_class(fanout, OUTCOME_PREREQUISITE);
}

uint64_t
fanout_due_us(const struct fanout *fanout)
{
	target_set confirmed = fanout_confirmed(fanout);

	assert(targets_contain_all(fanout->sent, fanout->awaited));
	if (targets_is_empty(fanout->awaited))
		return MONO_AT_ONCE;
	/*
	 * The update has failed, but a refusal would spare the client a retry.
	 */
	if (targets_count(confirmed | fanout->awaited) < fanout->required)
		return fanout->deadline_us;
	/*
	 * Wait for a required target beyond the deadline, since it may be about
	 * to apply the update.
	 */
	if (targets_count(confirmed) < fanout->required)
		return MONO_NEVER;
	/* Wait for the others only as long as the client does. */
	if (fanout->strategy == CONFIRM_AVAILABLE)
		return fanout->deadline_us;
	if (fanout->strategy == CONFIRM_ANY)
		return MONO_AT_ONCE;
	/*
	 * Wait briefly for a rejection, so that the order of the responses does
	 * not decide the RCODE.
	 */
	return fanout->sent_us + FANOUT_QUORUM_WAIT_US;
}

enum rcode
fanout_rcode(const struct fanout *fanout)
{
	target_set confirmed = fanout_confirmed(fanout);
	target_set refused = fanout_in_class(fanout, OUTCOME_REFUSED);
	target_set willing = targets_without(fanout->sent, refused);

	if (targets_count(confirmed) >= fanout->required)
		return aggregate_rcode(fanout->kind, fanout->outcomes,
		    confirmed);
	/* Pass a refusal on if no retry can succeed. */
	if (targets_count(willing) < fanout->required)
		return aggregate_rcode(KIND_OTHER, fanout->outcomes, refused);
	return RCODE_SERVFAIL;
}

bool
fanout_is_divergent(const struct fanout *fanout)
{
	target_set responded =
	    fanout_confirmed(fanout) | fanout_in_class(fanout, OUTCOME_REFUSED);
	size_t t, first = targets_first(responded);

	TARGETS_FOREACH (t, responded) {
		if (fanout->outcomes[t].rcode != fanout->outcomes[first].rcode)
			return true;
	}
	return false;
}
