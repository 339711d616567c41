/* SPDX-License-Identifier: ISC */
#include "worker/frontend/respond.h"

bool
respond_allow_unsigned(struct frontend *frontend, const struct slot *slot)
{
	return slot->req.is_tcp || rate_limit_allow(&frontend->rate_limit,
				       frontend->conf->rate_limit,
				       &slot->origin.from, frontend->now_us);
}

void
respond_finish(struct frontend *frontend, const struct slot *slot,
    enum counter cause, const struct response *response, uint64_t signed_s)
{
	const struct request *req = &slot->req;
	uint8_t wire[RESPONSE_LEN_MAX];
	size_t len = 0;

	/* A proxied query was charged to the rate limit on arrival. */
	if (response != NULL && response->sign != RESPONSE_SIGNED &&
	    slot->state != SLOT_QUERY &&
	    !respond_allow_unsigned(frontend, slot)) {
		worker_stats_count(&frontend->stats, STAT_RATE_LIMITED,
		    &slot->origin.from, req);
		response = NULL;
	}
	if (response != NULL) {
		len = response_write(req, response,
		    verify_hmac(&frontend->verifier, req->client), signed_s,
		    response_limit(req, response), wire);
		if (len == 0)
			frontend->stats.worker.count[STAT_SEND_FAILED]++;
		else if (req->is_tcp)
			client_tcp_respond(&slot->origin, wire, len);
		else
			frontend_send_udp(frontend, &slot->origin, wire, len);
	}
	worker_stats_request_done(
	    &frontend->stats, slot, cause, len > 0 ? response : NULL);
	if (req->is_tcp)
		client_tcp_request_done(frontend->tcp, &slot->origin);
}

void
respond_drop(
    struct frontend *frontend, const struct slot *slot, enum counter cause)
{
	respond_finish(frontend, slot, cause, NULL, 0);
}

void
respond_fail(
    struct frontend *frontend, const struct slot *slot, enum counter cause)
{
	struct response response = {.rcode = RCODE_SERVFAIL,
	    .sign =
		slot->req.has_tsig ? RESPONSE_SIGNED : RESPONSE_WITHOUT_TSIG,
	    .has_zone = true};

	respond_finish(frontend, slot, cause,
	    slot->req.is_tcp ? &response : NULL, frontend->now_s);
}

void
respond_to_update(struct frontend *frontend, struct slot *slot,
    enum rcode rcode, bool is_coalesced)
{
	struct response response = {
	    .rcode = rcode, .sign = RESPONSE_SIGNED, .has_zone = true};

	if (rcode == RCODE_SERVFAIL &&
	    fanout_is_failure_silent(frontend->conf, &slot->req)) {
		respond_drop(frontend, slot, STAT_NO_CAUSE);
		replay_store_no_response(
		    &frontend->replay, &slot->req, frontend->now_s);
	} else {
		respond_finish(frontend, slot,
		    is_coalesced ? STAT_RETRANSMISSION : STAT_NO_CAUSE,
		    &response, frontend->now_s);
		replay_store_response(
		    &frontend->replay, &slot->req, rcode, frontend->now_s);
	}
}
