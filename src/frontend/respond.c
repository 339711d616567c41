/* SPDX-License-Identifier: ISC */
#include "frontend/respond.h"

bool
answer_may_be_unsigned(struct worker *w, const struct slot *s)
{
	return s->msg.is_tcp ||
	       quota_take(&w->refusals, w->conf->refusals_per_source,
		   &s->reply_to.from, w->now_us);
}

void
answer_end(struct worker *w, const struct slot *s, enum counter cause,
    const struct reply *reply, uint64_t signed_s)
{
	const struct client_msg *m = &s->msg;
	uint8_t octets[REPLY_OCTETS_MAX];
	size_t len = 0;

	/* A question that targets were asked has taken its share before. */
	if (reply != NULL && reply->sign != REPLY_SIGNED &&
	    s->state != SLOT_ASKING && !answer_may_be_unsigned(w, s)) {
		worker_stats_count(
		    &w->stats, STAT_REFUSALS_UNSAID, &s->reply_to.from, m);
		reply = NULL;
	}
	if (reply != NULL) {
		len =
		    reply_write(m, reply, verify_hmac(&w->verifier, m->client),
			signed_s, reply_limit(m, reply), octets);
		if (len == 0)
			w->stats.worker.count[STAT_SEND_FAILED]++;
		else if (m->is_tcp)
			client_tcp_answer(&s->reply_to, octets, len);
		else
			client_udp_answer(w->udp, &s->reply_to, octets, len);
	}
	worker_stats_end(&w->stats, s, cause, len > 0 ? reply : NULL);
	if (m->is_tcp)
		client_tcp_settled(w->tcp, &s->reply_to);
}

void
answer_drop(struct worker *w, const struct slot *s, enum counter cause)
{
	answer_end(w, s, cause, NULL, 0);
}

void
answer_fail(struct worker *w, const struct slot *s, enum counter cause)
{
	struct reply reply = {.rcode = RCODE_SERVFAIL,
	    .sign = s->msg.has_tsig ? REPLY_SIGNED : REPLY_BARE,
	    .has_zone = true};

	answer_end(w, s, cause, s->msg.is_tcp ? &reply : NULL, w->now_s);
}

void
answer_settle(
    struct worker *w, struct slot *s, bool is_silent, enum rcode rcode)
{
	struct reply reply = {
	    .rcode = rcode, .sign = REPLY_SIGNED, .has_zone = true};

	if (is_silent) {
		answer_fail(w, s, STAT_ACCEPTED);
		replay_silent(&w->replay, &s->msg, w->now_s);
	} else {
		answer_end(w, s, STAT_ACCEPTED, &reply, w->now_s);
		replay_answered(&w->replay, &s->msg, rcode, w->now_s);
	}
}
