/* SPDX-License-Identifier: ISC */
#include "frontend/relay.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/mono.h"
#include "frontend/respond.h"
#include "net/sock.h"

#define RESULT_MARGIN_US 200000 /* for the result to reach the origin */
/* Packets received per loop iteration. */
#define RECEIVE_BUDGET 4

void
relay_init(struct relay_fds *r)
{
	size_t i;

	r->count = 0;
	for (i = 0; i < CONF_WORKERS_MAX; i++)
		r->fds[i][0] = r->fds[i][1] = -1;
}

bool
relay_open(struct relay_fds *r, size_t workers)
{
	for (; r->count < workers; r->count++) {
		if (sock_packet_pair(r->fds[r->count]) == -1) {
			log_error(
			    "cannot connect the workers: %s", strerror(errno));
			relay_close(r);
			return false;
		}
	}
	return true;
}

void
relay_close(struct relay_fds *r)
{
	size_t i;

	for (i = 0; i < r->count; i++) {
		sock_close(r->fds[i][0]);
		sock_close(r->fds[i][1]);
	}
	relay_init(r);
}

struct relay *
relay_new(const struct relay_fds *fds, size_t self)
{
	/* Untouched pages use no memory. */
	struct relay *r =
	    calloc(1, sizeof(*r) + fds->count * sizeof(r->out[0]));

	if (r != NULL) {
		r->fds = fds;
		r->self = self;
		r->start_us = mono_us();
		r->retry_us = UINT64_MAX;
	}
	return r;
}

static bool
flush(struct relay *r, size_t to)
{
	struct relay_packet *p = &r->out[to];

	if (p->end > 0 && sock_send_packet(r->fds->fds[to][1], p->data, p->end))
		p->end = 0;
	return p->end == 0;
}

bool
relay_send(struct relay *r, size_t to, const struct relay_msg *msg,
    const uint8_t *wire)
{
	struct relay_packet *p = &r->out[to];
	size_t len = sizeof(*msg) + msg->len;
	/* Updates leave space for results, which must not be dropped. */
	size_t limit = msg->kind == RELAY_UPDATE ? sizeof(*msg) + DNS_MSG_MAX
						 : sizeof(p->data);

	if (p->end + len > limit && !flush(r, to))
		return false;
	memcpy(p->data + p->end, msg, sizeof(*msg));
	if (msg->len > 0)
		memcpy(p->data + p->end + sizeof(*msg), wire, msg->len);
	p->end += len;
	return true;
}

bool
relay_flush(struct relay *r)
{
	bool is_flushed = true;
	size_t i;

	for (i = 0; i < r->fds->count; i++)
		is_flushed &= flush(r, i);
	return is_flushed;
}

bool
relay_receive(struct relay *r)
{
	r->in.start = 0;
	return sock_receive_packet(r->fds->fds[r->self][0], r->in.data,
	    sizeof(r->in.data), &r->in.end);
}

/* The packet is untrusted: the sending worker may be compromised. */
bool
relay_next(struct relay *r, struct relay_msg *msg, const uint8_t **wire)
{
	struct relay_packet *p = &r->in;

	if (p->end - p->start < sizeof(*msg))
		return false;
	memcpy(msg, p->data + p->start, sizeof(*msg));
	p->start += sizeof(*msg);
	*wire = p->data + p->start;
	if (msg->len > DNS_MSG_MAX || msg->len > p->end - p->start ||
	    msg->from >= r->fds->count)
		return false;
	p->start += msg->len;
	return true;
}

/* Responds to the client of a relayed update and frees its slot. */
static void
finish_relayed(struct relay *r, struct slot *s, enum rcode rcode)
{
	bool is_silent = rcode == RCODE_SERVFAIL &&
			 fanout_is_failure_silent(r->frontend->conf, &s->req);

	respond_to_update(r->frontend, s, is_silent, rcode);
	slot_set_state(&r->frontend->slots, s, SLOT_UNUSED);
}

void
relay_forward_update(
    struct relay *r, struct slot *s, size_t shard, uint64_t deadline_us)
{
	struct frontend *fe = r->frontend;
	struct relay_msg msg = {.kind = RELAY_UPDATE,
	    .start_us = r->start_us,
	    .from = (uint32_t)r->self,
	    .slot = s->index,
	    .id = s->req.id,
	    .len = (uint32_t)s->req.len,
	    .deadline_us = deadline_us,
	    .client = s->origin.from,
	    .is_tcp = s->req.is_tcp,
	    .key = s->key};

	if (relay_send(r, shard, &msg, s->req.data)) {
		s->deadline_us =
		    deadline_us + updater_limit_us(fe->conf) + RESULT_MARGIN_US;
		slot_set_state(&fe->slots, s, SLOT_RELAYED);
		return;
	}
	fe->stats.worker.count[STAT_RELAY_FAILED]++;
	finish_relayed(r, s, RCODE_SERVFAIL);
}

static bool
queue_result(
    struct relay *r, const struct relay_origin *origin, enum rcode rcode)
{
	struct relay_msg result = {.kind = RELAY_RESULT,
	    .from = origin->worker,
	    .start_us = origin->start_us,
	    .slot = origin->slot,
	    .id = origin->id,
	    .rcode = rcode};

	return relay_send(r, result.from, &result, NULL);
}

/* Submits an update that another worker has verified and relayed. */
static void
accept_relayed(
    struct relay *r, const struct relay_msg *msg, const uint8_t *wire)
{
	struct frontend *fe = r->frontend;
	struct slot *s = fe->slots.spare;
	struct relay_origin origin = {.worker = msg->from,
	    .slot = msg->slot,
	    .start_us = msg->start_us,
	    .id = msg->id};

	if (msg->key >= fe->conf->nclients ||
	    !slot_is_available(&fe->slots, fe->conf, msg->key)) {
		fe->stats.worker.count[STAT_RELAY_FAILED]++;
		(void)queue_result(r, &origin, RCODE_SERVFAIL);
		return;
	}
	s->origin = (struct request_origin){
	    .from = msg->client, .is_relayed = true, .relay = origin};
	slot_store(s, wire, msg->len);
	s->req.is_tcp = msg->is_tcp;
	s->req.client = &fe->conf->clients[msg->key];
	if (!verify_relayed(fe->conf, &s->req))
		return;
	s->req.id = ++fe->last_id;
	slot_claim_spare(&fe->slots, SLOT_WAITING, msg->key);
	s->start_us = fe->now_us;
	updater_submit(r->updater, &s->update, &s->req, msg->deadline_us, s);
}

void
relay_process(struct relay *r, bool is_readable)
{
	struct frontend *fe = r->frontend;
	int left = RECEIVE_BUDGET;
	struct relay_msg msg;
	const uint8_t *wire;
	struct slot *s;

	while (is_readable && left-- > 0 && relay_receive(r)) {
		while (relay_next(r, &msg, &wire)) {
			if (msg.kind == RELAY_UPDATE)
				accept_relayed(r, &msg, wire);
			if (msg.kind == RELAY_DONE)
				r->npeers_done++;
			if (msg.kind != RELAY_RESULT)
				continue;
			s = &fe->slots.all[msg.slot % fe->slots.count];
			/* Ignore results for a slot that has been reused, or
			 * for this worker's predecessor. */
			if (msg.start_us == r->start_us &&
			    s->req.id == msg.id && s->state == SLOT_RELAYED)
				finish_relayed(r, s, msg.rcode);
		}
	}
	relay_expire(r, fe->now_us);
}

void
relay_expire(struct relay *r, uint64_t until_us)
{
	struct slot *s;

	while (
	    (s = TAILQ_FIRST(&r->frontend->slots.list[SLOT_RELAYED])) != NULL &&
	    s->deadline_us <= until_us)
		finish_relayed(r, s, RCODE_SERVFAIL);
}

void
relay_send_result(struct relay *r, struct slot *s)
{
	if (!queue_result(r, &s->origin.relay, s->update.rcode))
		r->frontend->stats.worker.count[STAT_RELAY_FAILED]++;
}
