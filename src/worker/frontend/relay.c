/* SPDX-License-Identifier: ISC */
#include "worker/frontend/relay.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/base/share.h"
#include "lib/net/sock.h"
#include "worker/frontend/respond.h"

#define RESULT_MARGIN_US 200000 /* for the result to reach the origin */
/* Batches received per loop iteration. */
#define RECEIVE_BUDGET 4
#define FRAGMENT_LEN_MAX (SOCK_PACKET_MAX - sizeof(struct relay_fragment))
#define FRAGMENTS_MAX (RELAY_BATCH_SIZE / FRAGMENT_LEN_MAX + 1)

struct packet {
	struct relay_fragment head;
	uint8_t data[FRAGMENT_LEN_MAX];
};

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
	    calloc(1, sizeof(*r) + fds->count * sizeof(r->peers[0]));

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
	struct relay_batch *b = &r->peers[to].out;
	struct packet packet;
	size_t len;

	for (; b->start < b->end; b->start += len) {
		len = b->end - b->start;
		if (len > FRAGMENT_LEN_MAX)
			len = FRAGMENT_LEN_MAX;
		packet.head =
		    (struct relay_fragment){.offset = (uint32_t)b->start,
			.from = (uint16_t)r->self,
			.is_last = b->start + len == b->end};
		memcpy(packet.data, b->data + b->start, len);
		if (!sock_send_packet(
			r->fds->fds[to][1], &packet, sizeof(packet.head) + len))
			return false;
	}
	if (b->end > 0)
		memset(r->peers[to].shares, 0, sizeof(r->peers[to].shares));
	b->start = b->end = 0;
	return true;
}

/* Returns whether a message of len bytes may join the batch for a worker. */
static bool
has_space(
    const struct relay_peer *peer, const struct relay_msg *msg, size_t len)
{
	size_t used = peer->out.end;

	if (msg->kind != RELAY_UPDATE)
		return used + len <= RELAY_BATCH_SIZE;
	return used < RELAY_UPDATES_SIZE &&
	       share_allows(peer->shares[msg->key % RELAY_SHARES], len,
		   RELAY_UPDATES_SIZE - used);
}

bool
relay_send(struct relay *r, size_t to, const struct relay_msg *msg,
    const uint8_t *wire)
{
	struct relay_batch *b = &r->peers[to].out;
	size_t len = sizeof(*msg) + msg->len;

	if (!has_space(&r->peers[to], msg, len) && !flush(r, to))
		return false;
	if (msg->kind == RELAY_UPDATE)
		r->peers[to].shares[msg->key % RELAY_SHARES] += len;
	memcpy(b->data + b->end, msg, sizeof(*msg));
	if (wire != NULL)
		memcpy(b->data + b->end + sizeof(*msg), wire, msg->len);
	b->end += len;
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

/* Appends a packet of len bytes to its sender's batch, and returns the batch if
 * it is now complete. A fragment that does not continue the batch is discarded:
 * this worker's predecessor has received the beginning. */
static struct relay_batch *
reassemble(struct relay *r, const struct packet *packet, size_t len)
{
	struct relay_batch *b;

	if (len < sizeof(packet->head) || packet->head.from >= r->fds->count)
		return NULL;
	len -= sizeof(packet->head);
	b = &r->peers[packet->head.from].in;
	if (packet->head.offset == 0)
		b->start = b->end = 0;
	if (packet->head.offset != b->end || len > sizeof(b->data) - b->end)
		return NULL;
	memcpy(b->data + b->end, packet->data, len);
	b->end += len;
	return packet->head.is_last ? b : NULL;
}

bool
relay_receive(struct relay *r)
{
	size_t left = FRAGMENTS_MAX, len;
	struct packet packet;

	r->received = NULL;
	while (r->received == NULL && left-- > 0 &&
	       sock_receive_packet(
		   r->fds->fds[r->self][0], &packet, sizeof(packet), &len))
		r->received = reassemble(r, &packet, len);
	return r->received != NULL;
}

/* The batch is untrusted: the sending worker may be compromised. */
bool
relay_next(struct relay *r, struct relay_msg *msg, const uint8_t **wire)
{
	struct relay_batch *b = r->received;

	if (b->end - b->start < sizeof(*msg))
		return false;
	memcpy(msg, b->data + b->start, sizeof(*msg));
	b->start += sizeof(*msg);
	*wire = b->data + b->start;
	if (msg->len > DNS_MSG_MAX || msg->len > b->end - b->start ||
	    msg->from >= r->fds->count)
		return false;
	b->start += msg->len;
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
	worker_stats_count(
	    &fe->stats, STAT_RELAY_FAILED, &s->origin.from, &s->req);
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

	if (msg->key >= fe->conf->nclients) {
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
	if (!slot_is_available(&fe->slots, fe->conf, msg->key)) {
		struct problem p = {.cause = STAT_RELAY_FAILED};

		worker_stats_count_problem(&fe->stats, s, &p);
		(void)queue_result(r, &origin, RCODE_SERVFAIL);
		return;
	}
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
		worker_stats_count(&r->frontend->stats, STAT_RELAY_FAILED,
		    &s->origin.from, &s->req);
}
