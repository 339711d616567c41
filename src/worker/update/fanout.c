/* SPDX-License-Identifier: ISC */
#include "worker/update/fanout.h"

void
fanout_init(struct fanout *f, const struct conf *conf,
    const struct request *req, uint64_t deadline_us)
{
	const struct conf_client *key = req->client;

	*f = (struct fanout){.strategy = conf->require_confirmation,
	    .kind = route_classify(&req->forms),
	    .deadline_us = deadline_us};
	if (key->require_confirmation != CONFIRM_DEFAULT)
		f->strategy = key->require_confirmation;
	f->is_failure_silent = fanout_is_failure_silent(conf, req);
}

bool
fanout_is_failure_silent(const struct conf *conf, const struct request *req)
{
	enum conf_unconfirmed unconfirmed = req->client->unconfirmed;

	if (unconfirmed == UNCONFIRMED_DEFAULT)
		unconfirmed = conf->unconfirmed;
	return unconfirmed == UNCONFIRMED_SILENT && !req->is_tcp;
}

void
fanout_require(struct fanout *f, uint32_t enabled)
{
	f->required = conf_confirmations(f->strategy, targets_count(enabled));
}

void
fanout_send(struct fanout *f, uint32_t targets, uint64_t now_us)
{
	f->sent = f->awaited = targets;
	f->sent_us = now_us;
	memset(f->outcomes, 0, sizeof(f->outcomes));
}

void
fanout_store(struct fanout *f, size_t target, const struct outcome *o)
{
	f->outcomes[target] = *o;
	f->awaited &= ~target_bit(target);
}

uint32_t
fanout_in_class(const struct fanout *f, enum outcome_class class)
{
	return aggregate_in_class(f->outcomes, f->sent, class);
}

uint32_t
fanout_confirmed(const struct fanout *f)
{
	return fanout_in_class(f, OUTCOME_APPLIED) |
	       fanout_in_class(f, OUTCOME_PREREQUISITE);
}

uint64_t
fanout_due_us(const struct fanout *f)
{
	uint32_t confirmed = fanout_confirmed(f);

	if (f->awaited == 0)
		return 0;
	if (targets_count(confirmed | f->awaited) < f->required)
		return f->deadline_us;
	if (targets_count(confirmed) < f->required)
		return UINT64_MAX;
	if (f->strategy == CONFIRM_AVAILABLE)
		return f->deadline_us;
	return f->strategy == 1 ? 0 : f->sent_us + FANOUT_QUORUM_WAIT_US;
}

enum rcode
fanout_rcode(const struct fanout *f)
{
	uint32_t confirmed = fanout_confirmed(f);
	uint32_t refused = fanout_in_class(f, OUTCOME_REFUSED);

	if (targets_count(confirmed) >= f->required)
		return aggregate_rcode(f->kind, f->outcomes, confirmed);
	if (targets_count(f->sent & ~refused) < f->required)
		return aggregate_rcode(KIND_OTHER, f->outcomes, refused);
	return RCODE_SERVFAIL;
}

bool
fanout_is_divergent(const struct fanout *f)
{
	uint32_t responded =
	    fanout_confirmed(f) | fanout_in_class(f, OUTCOME_REFUSED);
	size_t t, first = targets_next(responded, 0);

	TARGETS_FOREACH (t, responded) {
		if (f->outcomes[t].rcode != f->outcomes[first].rcode)
			return true;
	}
	return false;
}
