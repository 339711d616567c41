/* SPDX-License-Identifier: ISC */
#include "worker/frontend/respond.h"

bool
respond_allow_unsigned(struct frontend *fe, const struct slot *s)
{
	return s->req.is_tcp ||
	       rate_limit_allow(&fe->rate_limit, fe->conf->rate_limit,
		   &s->origin.from, fe->now_us);
}

void
respond_finish(struct frontend *fe, const struct slot *s, enum counter cause,
    const struct response *response, uint64_t signed_s)
{
	const struct request *req = &s->req;
	uint8_t wire[RESPONSE_LEN_MAX];
	size_t len = 0;

	/* A proxied query was charged to the rate limit on arrival. */
	if (response != NULL && response->sign != RESPONSE_SIGNED &&
	    s->state != SLOT_QUERY && !respond_allow_unsigned(fe, s)) {
		worker_stats_count(
		    &fe->stats, STAT_RATE_LIMITED, &s->origin.from, req);
		response = NULL;
	}
	if (response != NULL) {
		len = response_write(req, response,
		    verify_hmac(&fe->verifier, req->client), signed_s,
		    response_limit(req, response), wire);
		if (len == 0)
			fe->stats.worker.count[STAT_SEND_FAILED]++;
		else if (req->is_tcp)
			client_tcp_respond(&s->origin, wire, len);
		else
			frontend_send_udp(fe, &s->origin, wire, len);
	}
	worker_stats_request_done(
	    &fe->stats, s, cause, len > 0 ? response : NULL);
	if (req->is_tcp)
		client_tcp_request_done(fe->tcp, &s->origin);
}

void
respond_drop(struct frontend *fe, const struct slot *s, enum counter cause)
{
	respond_finish(fe, s, cause, NULL, 0);
}

void
respond_fail(struct frontend *fe, const struct slot *s, enum counter cause)
{
	struct response response = {.rcode = RCODE_SERVFAIL,
	    .sign = s->req.has_tsig ? RESPONSE_SIGNED : RESPONSE_WITHOUT_TSIG,
	    .has_zone = true};

	respond_finish(
	    fe, s, cause, s->req.is_tcp ? &response : NULL, fe->now_s);
}

void
respond_to_update(
    struct frontend *fe, struct slot *s, bool is_silent, enum rcode rcode)
{
	struct response response = {
	    .rcode = rcode, .sign = RESPONSE_SIGNED, .has_zone = true};

	if (is_silent) {
		respond_fail(fe, s, STAT_ACCEPTED);
		replay_store_no_response(&fe->replay, &s->req, fe->now_s);
	} else {
		respond_finish(fe, s, STAT_ACCEPTED, &response, fe->now_s);
		replay_store_response(&fe->replay, &s->req, rcode, fe->now_s);
	}
}
