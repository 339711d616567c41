/* SPDX-License-Identifier: ISC */
#include "frontend/relayed.h"

#include "frontend/respond.h"

#define VERDICT_US 200000 /* for the way back from the owner */
/* Packets of other workers, before clients and targets have their turn. */
#define AT_ONCE 4

/* It was relayed, and has its verdict, or gets none. */
static void
settle(struct worker *w, struct slot *s, bool is_silent, enum rcode rcode)
{
	answer_settle(w, s, is_silent, rcode);
	slot_set_state(&w->slots, s, SLOT_UNUSED);
}

void
relayed_send(
    struct worker *w, struct slot *s, size_t owner, uint64_t deadline_us)
{
	struct relay_msg msg = {.kind = RELAY_UPDATE,
	    .start_us = w->relay->start_us,
	    .from = (uint32_t)w->setup->index,
	    .slot = s->index,
	    .id = s->msg.id,
	    .len = (uint32_t)s->msg.len,
	    .deadline_us = deadline_us,
	    .client = s->reply_to.from,
	    .is_tcp = s->msg.is_tcp,
	    .key = s->key};

	if (relay_send(w->relay, owner, &msg, s->msg.octets)) {
		s->deadline_us =
		    deadline_us + updater_limit_us(w->conf) + VERDICT_US;
		slot_set_state(&w->slots, s, SLOT_RELAYED);
		return;
	}
	w->stats.worker.count[STAT_RELAY_FAILED]++;
	settle(w, s, true, RCODE_SERVFAIL);
}

static bool
send_verdict(struct worker *w, const struct relay_msg *asked, bool is_silent,
    enum rcode rcode)
{
	struct relay_msg verdict = *asked;

	verdict.kind = RELAY_VERDICT;
	verdict.is_silent = is_silent;
	verdict.rcode = rcode;
	verdict.len = 0;
	return relay_send(w->relay, verdict.from, &verdict, NULL);
}

/* Another worker has verified an update of a zone that is ours. */
static void
take_update(
    struct worker *w, const struct relay_msg *msg, const uint8_t *octets)
{
	struct slot *s = w->slots.spare;

	if (msg->key >= w->conf->nclients ||
	    !slot_has_room(&w->slots, w->conf, msg->key)) {
		w->stats.worker.count[STAT_RELAY_FAILED]++;
		(void)send_verdict(w, msg, true, RCODE_SERVFAIL);
		return;
	}
	s->reply_to = (struct reply_to){
	    .from = msg->client, .is_relayed = true, .relay = *msg};
	slot_put(s, octets, msg->len);
	s->msg.is_tcp = msg->is_tcp;
	s->msg.client = &w->conf->clients[msg->key];
	if (!verify_relayed(w->conf, &s->msg))
		return;
	s->msg.id = ++w->last_id;
	slot_keep_spare(&w->slots, SLOT_WAITING, msg->key);
	s->start_us = w->now_us;
	updater_submit(w->updater, &s->update, &s->msg, msg->deadline_us, s);
}

void
relayed_receive(struct worker *w, bool is_any)
{
	int left = AT_ONCE;
	struct relay_msg msg;
	const uint8_t *octets;
	struct slot *s;

	while (is_any && left-- > 0 && relay_receive(w->relay)) {
		while (relay_next(w->relay, &msg, &octets)) {
			if (msg.kind == RELAY_UPDATE)
				take_update(w, &msg, octets);
			if (msg.kind == RELAY_DONE)
				w->relay->others_done++;
			if (msg.kind != RELAY_VERDICT)
				continue;
			s = &w->slots.all[msg.slot % w->slots.count];
			/* The slot may have another update by now, or the
			 * worker that asked may have died. */
			if (msg.start_us == w->relay->start_us &&
			    s->msg.id == msg.id && s->state == SLOT_RELAYED)
				settle(w, s, msg.is_silent, msg.rcode);
		}
	}
	relayed_expire(w, w->now_us);
}

void
relayed_expire(struct worker *w, uint64_t until_us)
{
	struct slot *s;

	while ((s = TAILQ_FIRST(&w->slots.list[SLOT_RELAYED])) != NULL &&
	       s->deadline_us <= until_us)
		settle(w, s, true, RCODE_SERVFAIL);
}

void
relayed_tell(struct worker *w, struct slot *s)
{
	if (!send_verdict(
		w, &s->reply_to.relay, s->update.is_silent, s->update.rcode))
		w->stats.worker.count[STAT_RELAY_FAILED]++;
}
