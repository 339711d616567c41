/* SPDX-License-Identifier: ISC */
#include "worker/asker.h"

#include <string.h>

#include "base/mono.h"
#include "mux/question.h"
#include "worker/answer.h"

/* Clients wait for two seconds and more, health checks for one. */
#define SLOW_US 300000 /* for a target, while there is another one to ask */
#define SILENT_US 5000000
#define STUCK_US 1000000 /* after which a target gets no second one */

static void carry(struct worker *w, struct slot *s);
static bool ask_next(struct worker *w, struct slot *s);
static void end(struct worker *w, struct slot *s);

/* What the client hears of a question that no target answers. */
static struct reply
no_answer(const struct client_msg *m)
{
	return (struct reply){.rcode = RCODE_SERVFAIL,
	    .sign = m->has_tsig ? REPLY_SIGNED : REPLY_BARE,
	    .has_zone = true};
}

/* Questions have slots of their own, so that updates always find one; and half
 * of these are for who has a key. */
void
asker_take(struct worker *w, struct slot *s)
{
	size_t max = s->msg.has_tsig ? SLOT_QUESTIONS : SLOT_QUESTIONS / 2;
	struct reply reply = no_answer(&s->msg);

	if (question_is_transfer(&s->msg)) {
		carry(w, s);
		return;
	}
	if (w->slots.in_state[SLOT_ASKING] >= max) {
		/* Whoever asks by TCP does not ask again. */
		answer_end(w, s, STAT_DROP_QUESTION,
		    s->msg.is_tcp ? &reply : NULL, w->now_s);
		return;
	}
	if (!s->msg.has_tsig && !answer_may_be_unsigned(w, s)) {
		answer_drop(w, s, STAT_REFUSALS_UNSAID);
		return;
	}
	slot_keep_spare(&w->slots, SLOT_ASKING, 0);
	s->question = (struct question){.left = s->msg.targets};
	if (!ask_next(w, s))
		end(w, s);
}

/* Returns the best of these targets: up, then in sync, then responsive. */
static uint32_t
choose(const struct worker *w, uint32_t targets, const struct name *name)
{
	uint32_t responsive = 0;
	size_t t;

	if ((targets & w->usable) != 0)
		targets &= w->usable;
	targets =
	    sync_status_best(w->setup->sync_status, w->conf, name, targets);
	TARGETS_FOREACH (t, targets) {
		if (w->now_us >= w->asker.silent_until_us[t])
			responsive |= target_bit(t);
	}
	return responsive != 0 ? responsive : targets;
}

/* The connection leaves us, and ends with the transfer. */
static void
carry(struct worker *w, struct slot *s)
{
	struct carrier_job job = {.question = s->msg,
	    .from = s->reply_to.from,
	    .fd = -1,
	    .targets = s->msg.targets & ~w->live_settings.disabled};
	struct reply reply = no_answer(&s->msg);

	if (carriers_have_room(w->carriers, s->msg.client, job.targets))
		job.fd = client_tcp_leave(w->tcp, &s->reply_to);
	if (job.fd == -1) {
		answer_end(w, s, STAT_DROP_TRANSFER, &reply, w->now_s);
		return;
	}
	if (job.targets != 0)
		job.rather = choose(w, job.targets, &s->msg.msg.zone);
	carriers_give(w->carriers, &job);
	answer_drop(w, s, STAT_TRANSFERS);
}

/* One question that a target leaves unanswered shows when it is back. More
 * would take the places of those for other targets. */
static bool
is_stuck(const struct worker *w, size_t target)
{
	bool is_silent = w->now_us < w->asker.silent_until_us[target];
	const struct slot *s;

	TAILQ_FOREACH (s, &w->slots.list[SLOT_ASKING], link) {
		if (s->question.target == target && s->question.asked_us != 0 &&
		    (is_silent || w->now_us >= s->question.asked_us + STUCK_US))
			return w->conf->ntargets > 1;
	}
	return false;
}

/* false: all have been asked. */
static bool
ask_next(struct worker *w, struct slot *s)
{
	struct job job = {.in = &s->msg,
	    .slot = s->index,
	    .start_us = w->now_us,
	    .answer = s->octets};
	struct question *q = &s->question;
	uint32_t set;

	while ((q->left &= ~w->live_settings.disabled) != 0) {
		set = choose(w, q->left, &s->msg.msg.zone);
		q->target = 0;
		while ((set >> q->target & 1) == 0)
			q->target++;
		q->left &= ~target_bit(q->target);
		q->asked_us = 0;
		if (is_stuck(w, q->target))
			continue;
		target_give(w->targets[q->target], &job);
		q->asked_us = w->now_us;
		/* A slow target is not abandoned for one that is out of sync.
		 */
		set = sync_status_best(w->setup->sync_status, w->conf,
		    &s->msg.msg.zone, q->left | target_bit(q->target));
		s->deadline_us =
		    (q->left & set) != 0 ? w->now_us + SLOW_US : UINT64_MAX;
		return true;
	}
	return false;
}

void
asker_result(struct worker *w, struct slot *s, const struct result *r)
{
	struct question *q = &s->question;

	if (r->heard.kind == ANSWER_NONE)
		w->asker.silent_until_us[q->target] = w->now_us + SILENT_US;
	if (r->answer_len > 0)
		q->answer_len = r->answer_len;
	/* A refusal or a SERVFAIL may be this target's alone. */
	if (r->outcome.class == OUTCOME_APPLIED ||
	    r->outcome.class == OUTCOME_PREREQUISITE || !ask_next(w, s))
		end(w, s);
}

/* The last target's answer stands in the slot, if there is any. */
static void
end(struct worker *w, struct slot *s)
{
	const struct client_msg *m = &s->msg;
	size_t limit, len = s->question.answer_len;
	struct reply reply = no_answer(m);

	if (len == 0) {
		answer_end(w, s, STAT_NO_ANSWER, &reply, w->now_s);
		slot_set_state(&w->slots, s, SLOT_UNUSED);
		return;
	}
	reply.rcode = (enum rcode)DNS_RCODE(s->octets[3]);
	limit = m->is_tcp ? client_tcp_room(w->tcp, &s->reply_to)
			  : question_limit(m);
	/* Whoever has seen a signed question can send it from any address. */
	if (!m->is_tcp && m->has_tsig &&
	    !quota_take(&w->refusals, w->conf->refusals_per_source,
		&s->reply_to.from, w->now_us))
		limit = 0;
	len = question_answer(m, verify_hmac(&w->verifier, m->client), w->now_s,
	    limit, s->octets, len);
	if (len == 0) {
		w->stats.worker.count[STAT_SEND_FAILED]++;
	} else if (m->is_tcp) {
		client_tcp_answer(&s->reply_to, s->octets, len);
	} else {
		client_udp_answer(w->udp, &s->reply_to, s->octets, len);
	}
	worker_stats_end(
	    &w->stats, s, STAT_QUESTIONS, len != 0 ? &reply : NULL);
	if (m->is_tcp)
		client_tcp_settled(w->tcp, &s->reply_to);
	slot_set_state(&w->slots, s, SLOT_UNUSED);
}

void
asker_tick(struct worker *w)
{
	struct slot *s;

	TAILQ_FOREACH (s, &w->slots.list[SLOT_ASKING], link) {
		if (w->now_us < s->deadline_us)
			continue;
		/* Its result comes at once, and the next target's turn. */
		target_give_up(w->targets[s->question.target], s->index);
		s->deadline_us = UINT64_MAX;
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
