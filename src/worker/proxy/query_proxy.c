/* SPDX-License-Identifier: ISC */
#include "worker/proxy/query_proxy.h"

#include <string.h>

#include "lib/base/mono.h"
#include "lib/request/query_rewrite.h"
#include "worker/frontend/respond.h"

/* Timeout if another target is available. Clients' health checks wait 1 s. */
#define FAILOVER_US 300000
#define BACKOFF_US 5000000
/* Retry interval and time limit while waiting for capacity. */
#define RETRY_US 10000
#define WAIT_MAX_US 4000000
/* Size of a response relative to its signed query, beyond rate_limit. */
#define AMPLIFICATION_MAX 3

static void try_next_target(struct query_proxy *proxy, struct slot *slot);
static void finish_query(struct query_proxy *proxy, struct slot *slot);

/* Queries have their own slots, so they cannot starve updates. */
void
query_proxy_submit(struct query_proxy *proxy, struct slot *slot)
{
	struct frontend *frontend = proxy->frontend;
	uint32_t key = 0;

	if (!slot_is_available_for_query(&frontend->slots, frontend->conf,
		&slot->req)) {
		respond_fail(frontend, slot, STAT_QUERY_LIMIT);
		return;
	}
	if (!slot->req.has_tsig && !respond_allow_unsigned(frontend, slot)) {
		respond_drop(frontend, slot, STAT_RATE_LIMITED);
		return;
	}
	if (slot->req.has_tsig)
		key = (uint32_t)(slot->req.client - frontend->conf->clients);
	slot_claim_spare(&frontend->slots, SLOT_QUERY, key);
	slot->query = (struct query_state){.untried = slot->req.targets};
	slot->start_us = frontend->now_us;
	/* Queries start in query_proxy_tick(), in order of arrival. */
	if (query_rewrite_is_transfer(&slot->req))
		try_next_target(proxy, slot);
}

/* Returns the best of these targets: up, then in sync, then responsive. */
static target_set
best_targets(const struct query_proxy *proxy, target_set targets,
    const struct name *name)
{
	target_set responsive = TARGETS_EMPTY;
	size_t t;

	if (targets_overlap(targets, proxy->usable))
		targets &= proxy->usable;
	targets = sync_status_best(proxy->sync_status, proxy->frontend->conf,
	    name, targets);
	TARGETS_FOREACH (t, targets) {
		if (proxy->frontend->now_us >= proxy->backoff_until_us[t])
			targets_add(&responsive, t);
	}
	return targets_is_empty(responsive) ? targets : responsive;
}

/* Hands a zone transfer and its connection to a thread, if one is free. */
static bool
start_transfer(struct query_proxy *proxy, struct slot *slot)
{
	struct frontend *frontend = proxy->frontend;
	struct xfr_proxy_job job = {.query = slot->req,
	    .from = slot->origin.from,
	    .fd = -1,
	    .targets = targets_without(slot->req.targets, proxy->disabled)};

	if (xfr_proxy_has_capacity(proxy->xfr_proxy, slot->req.client,
		job.targets))
		job.fd = client_tcp_detach(frontend->tcp, &slot->origin);
	if (job.fd == -1)
		return false;
	if (!targets_is_empty(job.targets))
		job.preferred =
		    best_targets(proxy, job.targets, &slot->req.msg.zone);
	xfr_proxy_submit(proxy->xfr_proxy, &job);
	respond_drop(frontend, slot, STAT_TRANSFERS);
	slot_set_state(&frontend->slots, slot, SLOT_UNUSED);
	return true;
}

/* Sends a query to the best remaining target, if that has capacity. */
static bool
send_query(struct query_proxy *proxy, struct slot *slot)
{
	struct frontend *frontend = proxy->frontend;
	struct target_job job = {.req = &slot->req,
	    .job_id = {JOB_QUERY, slot->index},
	    .start_us = frontend->now_us,
	    .response = slot->data};
	unsigned max =
	    QUERY_PROXY_INFLIGHT_MAX / (slot->req.has_tsig ? 1U : 2U);
	const struct name *name = &slot->req.msg.zone;
	struct query_state *query = &slot->query;
	target_set best;

	query->target =
	    targets_first(best_targets(proxy, query->untried, name));
	if (proxy->inflight[query->target] >= max)
		return false;
	proxy->inflight[query->target]++;
	query->is_sent = true;
	target_submit(proxy->targets[query->target], &job);
	/* Do not fail over to a target that is down or out of sync. */
	best = sync_status_best(proxy->sync_status, frontend->conf, name,
	    query->untried & proxy->usable);
	targets_remove(&query->untried, query->target);
	slot->deadline_us = targets_overlap(query->untried, best)
				? frontend->now_us + FAILOVER_US
				: MONO_NEVER;
	return true;
}

/* Sends the request, schedules a retry, or finishes it if no target is left. */
static void
try_next_target(struct query_proxy *proxy, struct slot *slot)
{
	struct query_state *query = &slot->query;

	query->untried = targets_without(query->untried, proxy->disabled);
	if (!targets_is_empty(query->untried) &&
	    (query_rewrite_is_transfer(&slot->req) ? start_transfer(proxy, slot)
						   : send_query(proxy, slot)))
		return;
	if (targets_overlap(query->untried, proxy->usable) &&
	    proxy->frontend->now_us < slot->start_us + WAIT_MAX_US)
		slot->deadline_us = proxy->frontend->now_us + RETRY_US;
	else
		finish_query(proxy, slot);
}

void
query_proxy_handle_result(struct query_proxy *proxy, struct slot *slot,
    const struct target_result *result)
{
	struct query_state *query = &slot->query;

	proxy->inflight[query->target]--;
	query->is_sent = false;
	query->is_refused = result->outcome.rcode == RCODE_REFUSED;
	if (result->received.kind == FORWARD_NO_RESPONSE)
		proxy->backoff_until_us[query->target] =
		    proxy->frontend->now_us + BACKOFF_US;
	if (result->response_len > 0)
		query->response_len = result->response_len;
	/* After REFUSED or SERVFAIL, another target may still succeed. */
	if (result->outcome.class == OUTCOME_APPLIED ||
	    result->outcome.class == OUTCOME_PREREQUISITE)
		finish_query(proxy, slot);
	else
		try_next_target(proxy, slot);
}

/* Sends the last authenticated response, or an error, and frees the slot. */
static void
finish_query(struct query_proxy *proxy, struct slot *slot)
{
	struct frontend *frontend = proxy->frontend;
	const struct request *req = &slot->req;
	size_t limit, len = slot->query.response_len;
	struct response response = {.rcode = RCODE_SERVFAIL,
	    .sign = req->has_tsig ? RESPONSE_SIGNED : RESPONSE_WITHOUT_TSIG,
	    .has_zone = true};

	if (len == 0 ||
	    query_rewrite_reveals_metadata(frontend->conf, slot->data, len)) {
		enum counter cause = STAT_SYNC_RESERVED;

		if (len == 0)
			cause = query_rewrite_is_transfer(req)
				    ? STAT_TRANSFER_LIMIT
				    : STAT_QUERY_FAILED;
		if (len > 0 || slot->query.is_refused)
			response.rcode = RCODE_REFUSED;
		respond_finish(frontend, slot, cause, &response,
		    frontend->now_s);
		slot_set_state(&frontend->slots, slot, SLOT_UNUSED);
		return;
	}
	len = query_rewrite_remove_foreign(req, slot->data, len);
	response.rcode = (enum rcode)DNS_RCODE(slot->data[3]);
	limit = req->is_tcp
		    ? client_tcp_response_limit(frontend->tcp, &slot->origin)
		    : query_rewrite_response_limit(req);
	/* A signed query can be replayed from a forged address: limit the
	 * amplification to a factor of three, as RFC 9000 8 does. */
	if (!req->is_tcp && req->has_tsig &&
	    limit > AMPLIFICATION_MAX * req->len &&
	    !rate_limit_allow(&frontend->rate_limit, frontend->conf->rate_limit,
		&slot->origin.from, frontend->now_us))
		limit = AMPLIFICATION_MAX * req->len;
	len = query_rewrite_response(req,
	    verify_hmac(&frontend->verifier, req->client), frontend->now_s,
	    limit, slot->data, len);
	if (len == 0) {
		frontend->stats.worker.count[STAT_SEND_FAILED]++;
	} else if (req->is_tcp) {
		client_tcp_respond(&slot->origin, slot->data, len);
	} else {
		frontend_send_udp(frontend, &slot->origin, slot->data, len);
	}
	worker_stats_request_done(&frontend->stats, slot, STAT_QUERIES,
	    len != 0 ? &response : NULL);
	if (req->is_tcp)
		client_tcp_request_done(frontend->tcp, &slot->origin);
	slot_set_state(&frontend->slots, slot, SLOT_UNUSED);
}

void
query_proxy_tick(struct query_proxy *proxy)
{
	struct slot *slot =
			TAILQ_FIRST(&proxy->frontend->slots.list[SLOT_QUERY]),
		    *next;

	for (; slot != NULL; slot = next) {
		next = TAILQ_NEXT(slot, link);
		if (!slot->query.is_sent) {
			try_next_target(proxy, slot);
		} else if (proxy->frontend->now_us >= slot->deadline_us) {
			/* The cancellation's result triggers the failover. */
			target_cancel(proxy->targets[slot->query.target],
			    (struct job_id){JOB_QUERY, slot->index});
			slot->deadline_us = MONO_NEVER;
		}
	}
}

uint64_t
query_proxy_due_us(const struct slots *slots)
{
	const struct slot *slot;
	uint64_t due = MONO_NEVER;

	TAILQ_FOREACH (slot, &slots->list[SLOT_QUERY], link)
		due = mono_min(due, slot->deadline_us);
	return due;
}
