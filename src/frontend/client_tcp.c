/* SPDX-License-Identifier: ISC */
#include "frontend/client_tcp.h"

#include <errno.h>
#include <stdlib.h>

#include "net/sock.h"
#include "net/stream.h"

/* Connections may come without end: after these, others have their turn. */
#define ACCEPT_AT_ONCE 16
#define ACCEPT_PAUSE_US 100000 /* after running out of descriptors */
/* Messages of one connection, before all others have their turn. */
#define TAKE_AT_ONCE 16
/* A segment has 536 octets or more (RFC 9293 3.7.1): a client that sends less
 * at a time, and does so all the time, wants to keep us busy. */
#define SMALL_READ_OCTETS 512

/* Limits of one connection. */
#define PIPELINED_MAX 16 /* in hand at the same time; the rest is not read */
#define SMALL_READS_MAX 50 /* for one message */
#define MESSAGE_S 5 /* from the first octet of a message to its last */
#define IDLE_S 10 /* between messages */
#define UNREAD_S 2 /* without taking any of its answers */

#define ANSWER_ROOM (RESPONSE_LEN_MAX + STREAM_PREFIX_LEN)
/* Ours, and one of a target. */
#define OUT_OCTETS (2 * PIPELINED_MAX * ANSWER_ROOM + STREAM_FRAME_MAX)

enum conn_state {
	CONN_CLOSED,
	CONN_OPEN,
	/* The client has sent its last message. The connection is closed when
	 * all messages are answered. */
	CONN_PEER_DONE
};

struct tcp_client {
	enum conn_state state;
	int fd;
	uint64_t serial; /* another one for each connection of this place */
	struct addr from;
	size_t inflight; /* messages that are neither answered nor dropped */
	bool is_known; /* has brought a message with a good MAC */
	unsigned small_reads; /* since the last message */
	/* It is closed if nothing has come by then, */
	uint64_t receive_by_us;
	/* or none of its answers could be sent. 0: none has had to wait. */
	uint64_t send_by_us;
	struct stream_in in;
	struct stream_out out;
};

struct tcp_server {
	const struct conf *conf;
	struct worker_stats *stats;
	const uint64_t *now_us;
	struct tcp_client *clients; /* conf->max_tcp_clients of them */
	uint8_t *data; /* the buffers of all */
	size_t count; /* of those that are not closed */
	size_t inflight; /* messages of all connections */
	size_t *polled; /* index of the client of each poll entry */
	size_t npolled;
	size_t next; /* index of the client whose messages are taken, */
	size_t taken; /* and how many of its messages were in this turn */
	uint64_t accept_after_us;
};

/* What is counted and logged of a connection as such. */
static const struct request no_message = {.is_tcp = true};

struct tcp_server *
client_tcp_new(
    const struct conf *conf, struct worker_stats *stats, const uint64_t *now_us)
{
	struct tcp_server *t = calloc(1, sizeof(*t));
	size_t i, max = conf->max_tcp_clients;
	uint8_t *wire;

	if (t == NULL)
		return NULL;
	t->conf = conf;
	t->stats = stats;
	t->now_us = now_us;
	t->clients = calloc(max, sizeof(*t->clients));
	t->polled = calloc(max, sizeof(*t->polled));
	/* Memory that no connection has touched costs nothing. */
	t->data = wire = calloc(max, STREAM_FRAME_MAX + OUT_OCTETS);
	if (t->clients == NULL || t->polled == NULL || t->data == NULL) {
		client_tcp_free(t);
		return NULL;
	}
	for (i = 0; i < max; i++) {
		struct tcp_client *c = &t->clients[i];

		c->in.buf = wire;
		c->in.cap = STREAM_FRAME_MAX;
		c->out.buf = wire + STREAM_FRAME_MAX;
		c->out.cap = OUT_OCTETS;
		wire += STREAM_FRAME_MAX + OUT_OCTETS;
	}
	return t;
}

void
client_tcp_free(struct tcp_server *t)
{
	size_t i;

	if (t == NULL)
		return;
	for (i = 0; t->count > 0 && i < t->conf->max_tcp_clients; i++) {
		if (t->clients[i].state != CONN_CLOSED)
			sock_close(t->clients[i].fd);
	}
	free(t->clients);
	free(t->polled);
	free(t->data);
	free(t);
}

size_t
client_tcp_count(const struct tcp_server *t)
{
	return t->count;
}

static uint64_t
after_us(const struct tcp_server *t, unsigned seconds)
{
	return *t->now_us + (uint64_t)seconds * 1000000;
}

static void
set_state(struct tcp_server *t, struct tcp_client *c, enum conn_state state)
{
	c->state = state;
	switch (state) {
	case CONN_CLOSED:
		if (c->fd != -1)
			sock_close(c->fd);
		c->serial++;
		t->count--;
		t->inflight -= c->inflight;
		break;
	case CONN_OPEN:
		t->count++;
		break;
	case CONN_PEER_DONE:
		break;
	}
}

/* Closes a connection, and counts why. */
static void
drop(struct tcp_server *t, struct tcp_client *c, enum counter cause)
{
	worker_stats_count(t->stats, cause, &c->from, &no_message);
	set_state(t, c, CONN_CLOSED);
}

static bool
has_unsent(const struct tcp_client *c)
{
	return c->out.start < c->out.end;
}

static bool
has_all_answers(const struct tcp_client *c)
{
	return c->inflight == 0 && !has_unsent(c);
}

/* The order in which connections are evicted when the table is full. */
enum rank { RANK_UNAUTHENTICATED, RANK_IDLE, RANK_RECEIVING, RANK_NEVER };

static enum rank
rank_of(const struct tcp_client *c)
{
	if (!c->is_known)
		return RANK_UNAUTHENTICATED;
	if (!has_all_answers(c) || stream_has_message(&c->in))
		return RANK_NEVER;
	return stream_has_data(&c->in) ? RANK_RECEIVING : RANK_IDLE;
}

/* Returns an entry for a new connection, or NULL. The limit per source applies
 * only when the table is full: until its first message arrives, a client with a
 * key cannot be told from an attacker. */
static struct tcp_client *
find_place(struct tcp_server *t, const struct addr *from)
{
	struct tcp_client *victim = t->clients;
	size_t i, same = 0;

	for (i = 0; i < t->conf->max_tcp_clients; i++) {
		struct tcp_client *c = &t->clients[i];

		if (c->state == CONN_CLOSED)
			return c;
		same += !c->is_known && addr_same_source(&c->from, from);
		if (rank_of(c) < rank_of(victim) ||
		    (rank_of(c) == rank_of(victim) &&
			c->receive_by_us < victim->receive_by_us))
			victim = c;
	}
	if (same >= t->conf->max_tcp_clients_per_source ||
	    rank_of(victim) == RANK_NEVER)
		return NULL;
	drop(t, victim, STAT_TCP_EVICTED);
	return victim;
}

bool
client_tcp_may_accept(const struct tcp_server *t)
{
	size_t i, busy = 0, max = t->conf->max_tcp_clients;

	for (i = 0; t->count == max && i < max; i++)
		busy += t->clients[i].is_known && t->clients[i].inflight > 0;
	return busy <= max / 2 && *t->now_us >= t->accept_after_us;
}

void
client_tcp_accept(struct tcp_server *t, int listen_fd)
{
	struct tcp_client *c;
	struct addr from;
	bool is_source;
	int i, fd;

	for (i = 0; i < ACCEPT_AT_ONCE; i++) {
		if (!client_tcp_may_accept(t))
			return;
		fd = sock_accept(listen_fd, &from);
		if (fd == -1)
			break;
		is_source = prefix_set_covers(&t->conf->sources, &from);
		c = is_source ? find_place(t, &from) : NULL;
		if (c == NULL) {
			worker_stats_count(t->stats,
			    is_source ? STAT_TCP_LIMIT : STAT_TCP_SOURCE_DENIED,
			    &from, &no_message);
			sock_close(fd);
			continue;
		}
		t->stats->worker.count[STAT_TCP_ACCEPTED]++;
		*c = (struct tcp_client){.fd = fd,
		    .serial = c->serial,
		    .from = from,
		    .receive_by_us = after_us(t, MESSAGE_S),
		    .in = {.buf = c->in.buf, .cap = c->in.cap},
		    .out = {.buf = c->out.buf, .cap = c->out.cap}};
		set_state(t, c, CONN_OPEN);
	}
	/* The connection still waits: poll would return at once, for ever. */
	if (i < ACCEPT_AT_ONCE && (errno == EMFILE || errno == ENFILE ||
				      errno == ENOMEM || errno == ENOBUFS))
		t->accept_after_us = *t->now_us + ACCEPT_PAUSE_US;
}

/* May another message be read? Its response needs buffer space. Pipelining
 * pauses well before the worker runs out of slots and has to fail requests. */
static bool
may_take_more(const struct tcp_server *t, const struct tcp_client *c)
{
	if (c->inflight > 0 && t->inflight >= t->conf->max_inflight_updates / 4)
		return false;
	return c->inflight < PIPELINED_MAX &&
	       stream_has_space(&c->out, (c->inflight + 1) * ANSWER_ROOM);
}

/* A whole message is taken from the buffer before more is read. */
static bool
may_read(const struct tcp_server *t, const struct tcp_client *c)
{
	return c->state == CONN_OPEN && may_take_more(t, c) &&
	       !stream_has_message(&c->in);
}

/* Was TAKE_AT_ONCE not enough? */
static bool
has_more(const struct tcp_server *t, const struct tcp_client *c)
{
	return stream_has_message(&c->in) && may_take_more(t, c);
}

/* When the client has to have done something; UINT64_MAX while it waits for us.
 */
static uint64_t
deadline_us(const struct tcp_server *t, const struct tcp_client *c)
{
	if (has_more(t, c))
		return UINT64_MAX;
	if (has_unsent(c))
		return c->send_by_us;
	return c->inflight > 0 ? UINT64_MAX : c->receive_by_us;
}

size_t
client_tcp_prepare_poll(
    struct tcp_server *t, struct pollfd *pfd, uint64_t *due_us)
{
	size_t i;

	t->npolled = 0;
	for (i = 0; t->npolled < t->count; i++) {
		const struct tcp_client *c = &t->clients[i];
		uint64_t due;

		if (c->state == CONN_CLOSED)
			continue;
		due = has_more(t, c) ? *t->now_us : deadline_us(t, c);
		if (due < *due_us)
			*due_us = due;
		pfd[t->npolled] = (struct pollfd){.fd = c->fd,
		    .events = (short)((may_read(t, c) ? POLLIN : 0) |
				      (has_unsent(c) ? POLLOUT : 0))};
		t->polled[t->npolled++] = i;
	}
	return t->npolled;
}

/* The time for a message starts with its first octet, and the time to be idle
 * with the last answer or message. */
static void
restart_clock(struct tcp_server *t, struct tcp_client *c)
{
	c->receive_by_us =
	    after_us(t, stream_has_data(&c->in) ? MESSAGE_S : IDLE_S);
}

/* Reads once: if there is more, poll says so again. */
static void
receive(struct tcp_server *t, struct tcp_client *c)
{
	size_t had = c->in.end - c->in.start;

	switch (stream_fill(&c->in, c->fd)) {
	case STREAM_OK:
		break;
	case STREAM_AGAIN:
		return;
	case STREAM_CLOSED:
		set_state(t, c, CONN_PEER_DONE);
		return;
	case STREAM_ERROR:
		set_state(t, c, CONN_CLOSED);
		return;
	}
	if (stream_has_message(&c->in))
		return;
	if (had == 0)
		restart_clock(t, c);
	if (c->in.end - c->in.start - had < SMALL_READ_OCTETS &&
	    ++c->small_reads >= SMALL_READS_MAX)
		drop(t, c, STAT_TCP_READ_LIMIT);
}

static void
flush(struct tcp_server *t, struct tcp_client *c)
{
	uint64_t before = c->out.sent;

	switch (stream_flush(&c->out, c->fd)) {
	case STREAM_OK:
		c->send_by_us = 0;
		break;
	case STREAM_AGAIN:
		if (c->send_by_us == 0 || c->out.sent != before)
			c->send_by_us = after_us(t, UNREAD_S);
		break;
	case STREAM_CLOSED:
	case STREAM_ERROR:
		set_state(t, c, CONN_CLOSED);
		break;
	}
}

void
client_tcp_handle_events(struct tcp_server *t, const struct pollfd *pfd)
{
	size_t i;

	for (i = 0; i < t->npolled; i++) {
		struct tcp_client *c = &t->clients[t->polled[i]];
		short revents = pfd[i].revents;

		if ((revents & (POLLERR | POLLNVAL)) != 0) {
			set_state(t, c, CONN_CLOSED);
			continue;
		}
		if ((revents & POLLOUT) != 0)
			flush(t, c);
		if ((revents & (POLLIN | POLLHUP)) != 0 && may_read(t, c))
			receive(t, c);
	}
}

bool
client_tcp_next(struct tcp_server *t, struct slot *s)
{
	for (; t->next < t->conf->max_tcp_clients && t->count > 0; t->next++) {
		struct tcp_client *c = &t->clients[t->next];
		const uint8_t *wire = NULL;
		size_t len;

		if (c->state != CONN_CLOSED && t->taken < TAKE_AT_ONCE &&
		    may_take_more(t, c))
			wire = stream_next(&c->in, &len);
		if (wire != NULL) {
			t->stats->worker.count[STAT_RECEIVED_TCP]++;
			t->taken++;
			c->inflight++;
			t->inflight++;
			c->small_reads = 0;
			restart_clock(t, c);
			s->origin = (struct request_origin){.fd = -1,
			    .from = c->from,
			    .client = c,
			    .client_serial = c->serial};
			slot_store(s, wire, len);
			return true;
		}
		t->taken = 0;
	}
	t->next = t->taken = 0;
	return false;
}

void
client_tcp_tick(struct tcp_server *t, bool is_draining)
{
	struct tcp_client *c = t->clients;
	size_t left;

	for (left = t->count; left > 0; c++) {
		if (c->state == CONN_CLOSED)
			continue;
		left--;
		/* What has come by now is still answered, and so is a message
		 * whose first octets are here. */
		if (is_draining && c->state == CONN_OPEN && may_read(t, c)) {
			receive(t, c);
			if (c->state == CONN_OPEN && !stream_has_data(&c->in))
				set_state(t, c, CONN_PEER_DONE);
		}
		/* If the system has not taken all of them, poll says when to go
		 * on. */
		if (c->state != CONN_CLOSED && has_unsent(c) &&
		    c->send_by_us == 0)
			flush(t, c);
		if (c->state == CONN_PEER_DONE && has_all_answers(c) &&
		    !has_more(t, c))
			set_state(t, c, CONN_CLOSED);
		if (c->state == CONN_CLOSED || *t->now_us < deadline_us(t, c))
			continue;
		if (has_unsent(c))
			drop(t, c, STAT_TCP_WRITE_TIMEOUT);
		else if (stream_has_data(&c->in))
			drop(t, c, STAT_TCP_READ_TIMEOUT);
		else
			drop(t, c, STAT_TCP_IDLE_TIMEOUT);
	}
}

/* NULL if the connection is closed; another one may have its place. */
static struct tcp_client *
find(const struct request_origin *to)
{
	return to->client->serial == to->client_serial ? to->client : NULL;
}

void
client_tcp_set_authenticated(const struct request_origin *to)
{
	struct tcp_client *c = find(to);

	if (c != NULL)
		c->is_known = true;
}

void
client_tcp_request_done(struct tcp_server *t, const struct request_origin *to)
{
	struct tcp_client *c = find(to);

	if (c == NULL)
		return;
	c->inflight--;
	t->inflight--;
	/* The time that we took is not the client's. */
	if (c->inflight == 0)
		restart_clock(t, c);
}

size_t
client_tcp_response_limit(struct tcp_server *t, const struct request_origin *to)
{
	struct tcp_client *c;
	size_t taken;

	client_tcp_flush(t, to);
	c = find(to);
	if (c == NULL)
		return 0;
	taken = c->out.end - c->out.start + c->inflight * ANSWER_ROOM;
	if (taken + DNS_MSG_MAX <= c->out.cap)
		return DNS_MSG_MAX;
	return taken < c->out.cap ? c->out.cap - taken : 0;
}

void
client_tcp_respond(
    const struct request_origin *to, const uint8_t *wire, size_t len)
{
	struct tcp_client *c = find(to);

	if (c != NULL)
		(void)stream_put(&c->out, wire, len);
}

void
client_tcp_flush(struct tcp_server *t, const struct request_origin *to)
{
	struct tcp_client *c = find(to);

	if (c != NULL && has_unsent(c) && c->send_by_us == 0)
		flush(t, c);
}

int
client_tcp_detach(struct tcp_server *t, const struct request_origin *to)
{
	struct tcp_client *c;
	int fd;

	client_tcp_flush(t, to);
	c = find(to);
	if (c == NULL || c->inflight > 1 || has_unsent(c))
		return -1;
	fd = c->fd;
	c->fd = -1;
	set_state(t, c, CONN_CLOSED);
	return fd;
}

void
client_tcp_reject(struct tcp_server *t, const struct request_origin *to)
{
	struct tcp_client *c = find(to);

	if (c != NULL)
		set_state(t, c, CONN_CLOSED);
}
