/* SPDX-License-Identifier: ISC */
#include "frontend/client_udp.h"

#include <stdlib.h>
#include <string.h>

#include "net/batch.h"

struct udp_server {
	struct worker_stats *stats;
	uint64_t stale_us;
	int in_fd;
	size_t received, consumed;
	struct batch_in in;
	struct batch_peer in_from[BATCH_MAX];
	int out_fd; /* socket for the responses in out */
	struct batch_out out;
	struct batch_peer out_to[BATCH_MAX];
};

struct udp_server *
client_udp_new(struct worker_stats *stats, uint64_t stale_us)
{
	struct udp_server *u = calloc(1, sizeof(*u));

	if (u == NULL)
		return NULL;
	u->stats = stats;
	u->stale_us = stale_us;
	return u;
}

void
client_udp_free(struct udp_server *u)
{
	free(u);
}

size_t
client_udp_receive(struct udp_server *u, int fd)
{
	int n = batch_receive(fd, &u->in, u->in_from);

	u->in_fd = fd;
	/* -1: no datagram, or an ICMP error for an earlier response. */
	u->received = n == -1 ? 0 : (size_t)n;
	u->consumed = 0;
	return u->received;
}

bool
client_udp_next(struct udp_server *u, struct slot *s)
{
	size_t i;

	while (u->consumed < u->received) {
		const struct batch_peer *from = &u->in_from[u->consumed];

		i = u->consumed++;
		u->stats->worker.count[STAT_RECEIVED_UDP]++;
		/* The client has timed out and may have retried elsewhere.
		 * Applying the update now could undo a later change. */
		if (from->waited_us >= u->stale_us) {
			u->stats->worker.count[STAT_STALE_REQUEST]++;
			continue;
		}
		s->origin = (struct request_origin){
		    .fd = u->in_fd, .from = from->remote, .to = from->local};
		slot_store(s, u->in.data[i], u->in.lens[i]);
		return true;
	}
	return false;
}

void
client_udp_respond(struct udp_server *u, const struct request_origin *to,
    const uint8_t *wire, size_t len)
{
	if (batch_reserve(&u->out) == NULL || u->out_fd != to->fd)
		client_udp_flush(u);
	u->out_fd = to->fd;
	u->out_to[u->out.count].remote = to->from;
	u->out_to[u->out.count].local = to->to;
	memcpy(batch_reserve(&u->out), wire, len);
	batch_add(&u->out, len);
}

void
client_udp_flush(struct udp_server *u)
{
	size_t i = 0;

	while (i < u->out.count) {
		int n = batch_send(u->out_fd, &u->out, i, u->out_to);

		/* Never block on a client: drop the response. */
		if (n == -1)
			u->stats->worker.count[STAT_SEND_FAILED]++;
		i += n == -1 ? 1 : (size_t)n;
	}
	batch_clear(&u->out);
}
