/* SPDX-License-Identifier: ISC */
#include "frontend/respond.h"

bool
answer_may_be_unsigned(struct frontend *fe, const struct slot *s)
{
	return s->msg.is_tcp ||
	       quota_take(&fe->refusals, fe->conf->refusals_per_source,
		   &s->reply_to.from, fe->now_us);
}

void
answer_end(struct frontend *fe, const struct slot *s, enum counter cause,
    const struct reply *reply, uint64_t signed_s)
{
	const struct client_msg *m = &s->msg;
	uint8_t octets[REPLY_OCTETS_MAX];
	size_t len = 0;

	/* A question that targets were asked has taken its share before. */
	if (reply != NULL && reply->sign != REPLY_SIGNED &&
	    s->state != SLOT_ASKING && !answer_may_be_unsigned(fe, s)) {
		worker_stats_count(
		    &fe->stats, STAT_REFUSALS_UNSAID, &s->reply_to.from, m);
		reply = NULL;
	}
	if (reply != NULL) {
		len =
		    reply_write(m, reply, verify_hmac(&fe->verifier, m->client),
			signed_s, reply_limit(m, reply), octets);
		if (len == 0)
			fe->stats.worker.count[STAT_SEND_FAILED]++;
		else if (m->is_tcp)
			client_tcp_answer(&s->reply_to, octets, len);
		else
			client_udp_answer(fe->udp, &s->reply_to, octets, len);
	}
	worker_stats_end(&fe->stats, s, cause, len > 0 ? reply : NULL);
	if (m->is_tcp)
		client_tcp_settled(fe->tcp, &s->reply_to);
}

void
answer_drop(struct frontend *fe, const struct slot *s, enum counter cause)
{
	answer_end(fe, s, cause, NULL, 0);
}

void
answer_fail(struct frontend *fe, const struct slot *s, enum counter cause)
{
	struct reply reply = {.rcode = RCODE_SERVFAIL,
	    .sign = s->msg.has_tsig ? REPLY_SIGNED : REPLY_BARE,
	    .has_zone = true};

	answer_end(fe, s, cause, s->msg.is_tcp ? &reply : NULL, fe->now_s);
}

void
answer_settle(
    struct frontend *fe, struct slot *s, bool is_silent, enum rcode rcode)
{
	struct reply reply = {
	    .rcode = rcode, .sign = REPLY_SIGNED, .has_zone = true};

	if (is_silent) {
		answer_fail(fe, s, STAT_ACCEPTED);
		replay_silent(&fe->replay, &s->msg, fe->now_s);
	} else {
		answer_end(fe, s, STAT_ACCEPTED, &reply, fe->now_s);
		replay_answered(&fe->replay, &s->msg, rcode, fe->now_s);
	}
}
