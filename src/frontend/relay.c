/* SPDX-License-Identifier: ISC */
#include "frontend/relay.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/mono.h"
#include "net/sock.h"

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
			log_error("no socket from worker to worker: %s",
			    strerror(errno));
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
	/* Memory that is not touched costs nothing. */
	struct relay *r =
	    calloc(1, sizeof(*r) + fds->count * sizeof(r->out[0]));

	if (r != NULL) {
		r->fds = fds;
		r->self = self;
		r->start_us = mono_us();
		r->again_us = UINT64_MAX;
	}
	return r;
}

static bool
flush(struct relay *r, size_t to)
{
	struct relay_packet *p = &r->out[to];
	struct sock_part part = {p->octets, p->end};

	if (p->end > 0 && sock_send_packet(r->fds->fds[to][1], &part, 1))
		p->end = 0;
	return p->end == 0;
}

bool
relay_send(struct relay *r, size_t to, const struct relay_msg *msg,
    const uint8_t *octets)
{
	struct relay_packet *p = &r->out[to];
	size_t len = sizeof(*msg) + msg->len;
	/* Updates leave space for results, which must not be dropped. */
	size_t limit = msg->kind == RELAY_UPDATE
			   ? sizeof(*msg) + DNS_MSG_OCTETS_MAX
			   : sizeof(p->octets);

	if (p->end + len > limit && !flush(r, to))
		return false;
	memcpy(p->octets + p->end, msg, sizeof(*msg));
	if (msg->len > 0)
		memcpy(p->octets + p->end + sizeof(*msg), octets, msg->len);
	p->end += len;
	return true;
}

bool
relay_flush(struct relay *r)
{
	bool is_all = true;
	size_t i;

	for (i = 0; i < r->fds->count; i++)
		is_all &= flush(r, i);
	return is_all;
}

bool
relay_receive(struct relay *r)
{
	struct sock_part part = {r->in.octets, sizeof(r->in.octets)};

	r->in.start = 0;
	return sock_receive_packet(
	    r->fds->fds[r->self][0], &part, 1, &r->in.end);
}

/* What another worker sends may be anything, should somebody have broken into
 * it. */
bool
relay_next(struct relay *r, struct relay_msg *msg, const uint8_t **octets)
{
	struct relay_packet *p = &r->in;

	if (p->end - p->start < sizeof(*msg))
		return false;
	memcpy(msg, p->octets + p->start, sizeof(*msg));
	p->start += sizeof(*msg);
	*octets = p->octets + p->start;
	if (msg->len > DNS_MSG_OCTETS_MAX || msg->len > p->end - p->start ||
	    msg->from >= r->fds->count)
		return false;
	p->start += msg->len;
	return true;
}
