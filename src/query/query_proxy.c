/* SPDX-License-Identifier: ISC */
#include "query/query_proxy.h"

#include <string.h>

#include "base/mono.h"
#include "frontend/respond.h"
#include "request/query.h"

/* Clients wait for two seconds and more, health checks for one. */
#define SLOW_US 300000 /* for a target, while there is another one to ask */
#define SILENT_US 5000000
/* While there is no capacity for a request: */
#define RETRY_US 10000
#define WAIT_MAX_US 4000000

static void advance(struct asker *a, struct slot *s);
static void end(struct asker *a, struct slot *s);

/* Questions have slots of their own, so that updates always find one; and half
 * of these are for who has a key. */
void
asker_take(struct asker *a, struct slot *s)
{
	struct frontend *fe = a->frontend;
	size_t max = s->msg.has_tsig ? SLOT_QUESTIONS : SLOT_QUESTIONS / 2;

	if (fe->slots.in_state[SLOT_ASKING] >= max) {
		answer_fail(fe, s, STAT_DROP_QUESTION);
		return;
	}
	if (!s->msg.has_tsig && !answer_may_be_unsigned(fe, s)) {
		answer_drop(fe, s, STAT_REFUSALS_UNSAID);
		return;
	}
	slot_keep_spare(&fe->slots, SLOT_ASKING, 0);
	s->question = (struct question){.left = s->msg.targets};
	s->start_us = fe->now_us;
	/* Queries start in asker_tick(), in order of arrival. */
	if (question_is_transfer(&s->msg))
		advance(a, s);
}

/* Returns the best of these targets: up, then in sync, then responsive. */
static uint32_t
choose(const struct asker *a, uint32_t targets, const struct name *name)
{
	uint32_t responsive = 0;
	size_t t;

	if ((targets & a->usable) != 0)
		targets &= a->usable;
	targets =
	    sync_status_best(a->sync_status, a->frontend->conf, name, targets);
	TARGETS_FOREACH (t, targets) {
		if (a->frontend->now_us >= a->silent_until_us[t])
			responsive |= target_bit(t);
	}
	return responsive != 0 ? responsive : targets;
}

/* Hands a zone transfer and its connection to a thread, if one is free. */
static bool
carry(struct asker *a, struct slot *s)
{
	struct frontend *fe = a->frontend;
	struct carrier_job job = {.question = s->msg,
	    .from = s->reply_to.from,
	    .fd = -1,
	    .targets = s->msg.targets & ~a->disabled};

	if (carriers_have_room(a->carriers, s->msg.client, job.targets))
		job.fd = client_tcp_leave(fe->tcp, &s->reply_to);
	if (job.fd == -1)
		return false;
	if (job.targets != 0)
		job.rather = choose(a, job.targets, &s->msg.msg.zone);
	carriers_give(a->carriers, &job);
	answer_drop(fe, s, STAT_TRANSFERS);
	slot_set_state(&fe->slots, s, SLOT_UNUSED);
	return true;
}

/* Sends a query to the best remaining target, if that has capacity. */
static bool
ask_next(struct asker *a, struct slot *s)
{
	struct frontend *fe = a->frontend;
	struct job job = {.in = &s->msg,
	    .slot = s->index,
	    .start_us = fe->now_us,
	    .answer = s->octets};
	unsigned max = ASKER_IN_FLIGHT_MAX / (s->msg.has_tsig ? 1 : 2);
	const struct name *name = &s->msg.msg.zone;
	struct question *q = &s->question;
	uint32_t best;

	q->target = targets_next(choose(a, q->left, name), 0);
	if (a->in_flight[q->target] >= max)
		return false;
	a->in_flight[q->target]++;
	q->is_sent = true;
	target_give(a->targets[q->target], &job);
	/* A slow target is not abandoned for one that is down or out of sync.
	 */
	best = sync_status_best(
	    a->sync_status, fe->conf, name, q->left & a->usable);
	q->left &= ~target_bit(q->target);
	s->deadline_us =
	    (q->left & best) != 0 ? fe->now_us + SLOW_US : UINT64_MAX;
	return true;
}

/* Starts a request that no target has, lets it wait, or ends it. */
static void
advance(struct asker *a, struct slot *s)
{
	struct question *q = &s->question;

	q->left &= ~a->disabled;
	if (q->left != 0 &&
	    (question_is_transfer(&s->msg) ? carry(a, s) : ask_next(a, s)))
		return;
	if ((q->left & a->usable) != 0 &&
	    a->frontend->now_us < s->start_us + WAIT_MAX_US)
		s->deadline_us = a->frontend->now_us + RETRY_US;
	else
		end(a, s);
}

void
asker_result(struct asker *a, struct slot *s, const struct result *r)
{
	struct question *q = &s->question;

	a->in_flight[q->target]--;
	q->is_sent = false;
	q->is_refused = r->outcome.rcode == RCODE_REFUSED;
	if (r->heard.kind == ANSWER_NONE)
		a->silent_until_us[q->target] = a->frontend->now_us + SILENT_US;
	if (r->answer_len > 0)
		q->answer_len = r->answer_len;
	/* A refusal or a SERVFAIL may be this target's alone. */
	if (r->outcome.class == OUTCOME_APPLIED ||
	    r->outcome.class == OUTCOME_PREREQUISITE)
		end(a, s);
	else
		advance(a, s);
}

/* The last target's answer stands in the slot, if there is any. */
static void
end(struct asker *a, struct slot *s)
{
	struct frontend *fe = a->frontend;
	const struct client_msg *m = &s->msg;
	size_t limit, len = s->question.answer_len;
	struct reply reply = {.rcode = RCODE_SERVFAIL,
	    .sign = m->has_tsig ? REPLY_SIGNED : REPLY_BARE,
	    .has_zone = true};

	if (len == 0) {
		if (s->question.is_refused)
			reply.rcode = RCODE_REFUSED;
		answer_end(fe, s,
		    question_is_transfer(m) ? STAT_DROP_TRANSFER
					    : STAT_NO_ANSWER,
		    &reply, fe->now_s);
		slot_set_state(&fe->slots, s, SLOT_UNUSED);
		return;
	}
	reply.rcode = (enum rcode)DNS_RCODE(s->octets[3]);
	limit = m->is_tcp ? client_tcp_room(fe->tcp, &s->reply_to)
			  : question_limit(m);
	/* A signed query can be replayed from a forged address: limit the
	 * amplification to a factor of three, as RFC 9000 8 does. */
	if (!m->is_tcp && m->has_tsig && limit > 3 * m->len &&
	    !quota_take(&fe->refusals, fe->conf->refusals_per_source,
		&s->reply_to.from, fe->now_us))
		limit = 3 * m->len;
	len = question_answer(m, verify_hmac(&fe->verifier, m->client),
	    fe->now_s, limit, s->octets, len);
	if (len == 0) {
		fe->stats.worker.count[STAT_SEND_FAILED]++;
	} else if (m->is_tcp) {
		client_tcp_answer(&s->reply_to, s->octets, len);
	} else {
		client_udp_answer(fe->udp, &s->reply_to, s->octets, len);
	}
	worker_stats_end(
	    &fe->stats, s, STAT_QUESTIONS, len != 0 ? &reply : NULL);
	if (m->is_tcp)
		client_tcp_settled(fe->tcp, &s->reply_to);
	slot_set_state(&fe->slots, s, SLOT_UNUSED);
}

void
asker_tick(struct asker *a)
{
	struct slot *s = TAILQ_FIRST(&a->frontend->slots.list[SLOT_ASKING]),
		    *next;

	for (; s != NULL; s = next) {
		next = TAILQ_NEXT(s, link);
		if (!s->question.is_sent) {
			advance(a, s);
		} else if (a->frontend->now_us >= s->deadline_us) {
			/* Its result arrives at once. */
			target_give_up(
			    a->targets[s->question.target], s->index);
			s->deadline_us = UINT64_MAX;
		}
	}
}

uint64_t
asker_due_us(const struct slots *slots)
{
	const struct slot *s;
	uint64_t due = UINT64_MAX;

	TAILQ_FOREACH (s, &slots->list[SLOT_ASKING], link)
		due = mono_first(due, s->deadline_us);
	return due;
}
