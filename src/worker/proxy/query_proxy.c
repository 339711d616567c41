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

static void try_next_target(struct query_proxy *proxy, struct slot *s);
static void finish_query(struct query_proxy *proxy, struct slot *s);

/* Queries have their own slots, so they cannot starve updates. */
void
query_proxy_submit(struct query_proxy *proxy, struct slot *s)
{
	struct frontend *fe = proxy->frontend;
	uint32_t key = 0;

	if (!slot_is_available_for_query(&fe->slots, fe->conf, &s->req)) {
		respond_fail(fe, s, STAT_QUERY_LIMIT);
		return;
	}
	if (!s->req.has_tsig && !respond_allow_unsigned(fe, s)) {
		respond_drop(fe, s, STAT_RATE_LIMITED);
		return;
	}
	if (s->req.has_tsig)
		key = (uint32_t)(s->req.client - fe->conf->clients);
	slot_claim_spare(&fe->slots, SLOT_QUERY, key);
	s->query = (struct query_state){.untried = s->req.targets};
	s->start_us = fe->now_us;
	/* Queries start in query_proxy_tick(), in order of arrival. */
	if (query_rewrite_is_transfer(&s->req))
		try_next_target(proxy, s);
}

/* Returns the best of these targets: up, then in sync, then responsive. */
static uint32_t
best_targets(
    const struct query_proxy *proxy, uint32_t targets, const struct name *name)
{
	uint32_t responsive = 0;
	size_t t;

	if ((targets & proxy->usable) != 0)
		targets &= proxy->usable;
	targets = sync_status_best(
	    proxy->sync_status, proxy->frontend->conf, name, targets);
	TARGETS_FOREACH (t, targets) {
		if (proxy->frontend->now_us >= proxy->backoff_until_us[t])
			responsive |= target_bit(t);
	}
	return responsive != 0 ? responsive : targets;
}

/* Hands a zone transfer and its connection to a thread, if one is free. */
static bool
start_transfer(struct query_proxy *proxy, struct slot *s)
{
	struct frontend *fe = proxy->frontend;
	struct xfr_proxy_job job = {.query = s->req,
	    .from = s->origin.from,
	    .fd = -1,
	    .targets = s->req.targets & ~proxy->disabled};

	if (xfr_proxy_has_capacity(
		proxy->xfr_proxy, s->req.client, job.targets))
		job.fd = client_tcp_detach(fe->tcp, &s->origin);
	if (job.fd == -1)
		return false;
	if (job.targets != 0)
		job.preferred =
		    best_targets(proxy, job.targets, &s->req.msg.zone);
	xfr_proxy_submit(proxy->xfr_proxy, &job);
	respond_drop(fe, s, STAT_TRANSFERS);
	slot_set_state(&fe->slots, s, SLOT_UNUSED);
	return true;
}

/* Sends a query to the best remaining target, if that has capacity. */
static bool
send_query(struct query_proxy *proxy, struct slot *s)
{
	struct frontend *fe = proxy->frontend;
	struct target_job job = {.req = &s->req,
	    .job_id = s->index,
	    .start_us = fe->now_us,
	    .response = s->data};
	unsigned max = QUERY_PROXY_INFLIGHT_MAX / (s->req.has_tsig ? 1U : 2U);
	const struct name *name = &s->req.msg.zone;
	struct query_state *q = &s->query;
	uint32_t best;

	q->target = targets_next(best_targets(proxy, q->untried, name), 0);
	if (proxy->inflight[q->target] >= max)
		return false;
	proxy->inflight[q->target]++;
	q->is_sent = true;
	target_submit(proxy->targets[q->target], &job);
	/* Do not fail over to a target that is down or out of sync. */
	best = sync_status_best(
	    proxy->sync_status, fe->conf, name, q->untried & proxy->usable);
	q->untried &= ~target_bit(q->target);
	s->deadline_us =
	    (q->untried & best) != 0 ? fe->now_us + FAILOVER_US : UINT64_MAX;
	return true;
}

/* Sends the request, schedules a retry, or finishes it if no target is left. */
static void
try_next_target(struct query_proxy *proxy, struct slot *s)
{
	struct query_state *q = &s->query;

	q->untried &= ~proxy->disabled;
	if (q->untried != 0 &&
	    (query_rewrite_is_transfer(&s->req) ? start_transfer(proxy, s)
						: send_query(proxy, s)))
		return;
	if ((q->untried & proxy->usable) != 0 &&
	    proxy->frontend->now_us < s->start_us + WAIT_MAX_US)
		s->deadline_us = proxy->frontend->now_us + RETRY_US;
	else
		finish_query(proxy, s);
}

void
query_proxy_handle_result(
    struct query_proxy *proxy, struct slot *s, const struct target_result *r)
{
	struct query_state *q = &s->query;

	proxy->inflight[q->target]--;
	q->is_sent = false;
	q->is_refused = r->outcome.rcode == RCODE_REFUSED;
	if (r->received.kind == FORWARD_NO_RESPONSE)
		proxy->backoff_until_us[q->target] =
		    proxy->frontend->now_us + BACKOFF_US;
	if (r->response_len > 0)
		q->response_len = r->response_len;
	/* After REFUSED or SERVFAIL, another target may still succeed. */
	if (r->outcome.class == OUTCOME_APPLIED ||
	    r->outcome.class == OUTCOME_PREREQUISITE)
		finish_query(proxy, s);
	else
		try_next_target(proxy, s);
}

/* Sends the last verified response, or else an error, and frees the slot. */
static void
finish_query(struct query_proxy *proxy, struct slot *s)
{
	struct frontend *fe = proxy->frontend;
	const struct request *req = &s->req;
	size_t limit, len = s->query.response_len;
	struct response response = {.rcode = RCODE_SERVFAIL,
	    .sign = req->has_tsig ? RESPONSE_SIGNED : RESPONSE_WITHOUT_TSIG,
	    .has_zone = true};

	if (len == 0 ||
	    query_rewrite_reveals_metadata(fe->conf, s->data, len)) {
		enum counter cause = STAT_SYNC_RESERVED;

		if (len == 0)
			cause = query_rewrite_is_transfer(req)
				    ? STAT_TRANSFER_LIMIT
				    : STAT_QUERY_FAILED;
		if (len > 0 || s->query.is_refused)
			response.rcode = RCODE_REFUSED;
		respond_finish(fe, s, cause, &response, fe->now_s);
		slot_set_state(&fe->slots, s, SLOT_UNUSED);
		return;
	}
	len = query_rewrite_remove_foreign(req, s->data, len);
	response.rcode = (enum rcode)DNS_RCODE(s->data[3]);
	limit = req->is_tcp ? client_tcp_response_limit(fe->tcp, &s->origin)
			    : query_rewrite_response_limit(req);
	/* A signed query can be replayed from a forged address: limit the
	 * amplification to a factor of three, as RFC 9000 8 does. */
	if (!req->is_tcp && req->has_tsig && limit > 3 * req->len &&
	    !rate_limit_allow(&fe->rate_limit, fe->conf->rate_limit,
		&s->origin.from, fe->now_us))
		limit = 3 * req->len;
	len =
	    query_rewrite_response(req, verify_hmac(&fe->verifier, req->client),
		fe->now_s, limit, s->data, len);
	if (len == 0) {
		fe->stats.worker.count[STAT_SEND_FAILED]++;
	} else if (req->is_tcp) {
		client_tcp_respond(&s->origin, s->data, len);
	} else {
		frontend_send_udp(fe, &s->origin, s->data, len);
	}
	worker_stats_request_done(
	    &fe->stats, s, STAT_QUERIES, len != 0 ? &response : NULL);
	if (req->is_tcp)
		client_tcp_request_done(fe->tcp, &s->origin);
	slot_set_state(&fe->slots, s, SLOT_UNUSED);
}

void
query_proxy_tick(struct query_proxy *proxy)
{
	struct slot *s = TAILQ_FIRST(&proxy->frontend->slots.list[SLOT_QUERY]),
		    *next;

	for (; s != NULL; s = next) {
		next = TAILQ_NEXT(s, link);
		if (!s->query.is_sent) {
			try_next_target(proxy, s);
		} else if (proxy->frontend->now_us >= s->deadline_us) {
			/* The cancellation's result triggers the failover. */
			target_cancel(
			    proxy->targets[s->query.target], s->index);
			s->deadline_us = UINT64_MAX;
		}
	}
}

uint64_t
query_proxy_due_us(const struct slots *slots)
{
	const struct slot *s;
	uint64_t due = UINT64_MAX;

	TAILQ_FOREACH (s, &slots->list[SLOT_QUERY], link)
		due = mono_min(due, s->deadline_us);
	return due;
}
