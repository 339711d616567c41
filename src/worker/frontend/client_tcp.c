/* SPDX-License-Identifier: ISC */
/*
 * Connection states:
 *   CLOSED -> OPEN       accepted
 *   OPEN -> PEER_DONE    end of file, or no more input while draining, or its
 *                        key has too many connections
 *   PEER_DONE -> CLOSED  all responses sent
 *   any -> CLOSED        error, timeout, eviction, or detached for a transfer
 */
#include "worker/frontend/client_tcp.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/net/sock.h"
#include "lib/net/stream.h"

/* Connections accepted per listener and loop iteration. */
#define ACCEPT_BUDGET 16
#define ACCEPT_PAUSE_US 100000 /* after running out of descriptors */
/* Requests processed per connection and loop iteration. */
#define REQUEST_BUDGET 16
/* The default MSS is 536 octets (RFC 9293 3.7.1). Many smaller reads for one
 * message indicate an attempt to waste CPU time. */
#define SMALL_READ_LEN 512

/* Limits of one connection. */
#define PIPELINED_MAX 16 /* in-flight requests; then reading pauses */
#define SMALL_READS_MAX 50 /* for one message */
#define READ_TIMEOUT_S 5 /* from the first octet of a message to its last */
#define IDLE_TIMEOUT_S 10 /* between messages */
#define WRITE_TIMEOUT_S 2 /* without progress in sending */

#define RESPONSE_SPACE (RESPONSE_LEN_MAX + STREAM_PREFIX_LEN)
/* Space for locally built responses, plus one proxied response. */
#define OUT_SIZE (2 * PIPELINED_MAX * RESPONSE_SPACE + STREAM_FRAME_MAX)

enum conn_state { CONN_CLOSED, CONN_OPEN, CONN_PEER_DONE };

struct tcp_client {
	enum conn_state state;
	int fd;
	uint64_t serial; /* incremented on close, to detect stale references */
	struct addr from;
	size_t inflight; /* requests awaiting client_tcp_request_done() */
	const struct conf_client *key; /* of the last valid MAC, or NULL */
	unsigned small_reads; /* since the last message */
	/* Deadline of the read or idle timeout. */
	uint64_t receive_by_us;
	/* Deadline of the write timeout; 0 unless sending has blocked. */
	uint64_t send_by_us;
	struct stream_in in;
	struct stream_out out;
};

struct tcp_server {
	const struct conf *conf;
	struct worker_stats *stats;
	const uint64_t *now_us;
	struct tcp_client *clients; /* conf->max_tcp_clients entries */
	uint8_t *data; /* storage for all stream buffers */
	size_t count; /* open connections */
	size_t inflight; /* total over all connections */
	size_t *polled; /* index of the client of each poll entry */
	size_t npolled;
	size_t next; /* index at which client_tcp_next() continues */
	size_t used; /* part of that client's REQUEST_BUDGET already spent */
	uint64_t accept_after_us;
	bool has_waiting_client; /* in a listen queue, as the table is busy */
};

/* Placeholder for logging connection events that involve no request. */
static const struct request no_request = {.is_tcp = true};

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
	/* Untouched pages use no memory. */
	t->data = wire = calloc(max, STREAM_FRAME_MAX + OUT_SIZE);
	if (t->clients == NULL || t->polled == NULL || t->data == NULL) {
		client_tcp_free(t);
		return NULL;
	}
	for (i = 0; i < max; i++) {
		struct tcp_client *c = &t->clients[i];

		c->in.buf = wire;
		c->in.cap = STREAM_FRAME_MAX;
		c->out.buf = wire + STREAM_FRAME_MAX;
		c->out.cap = OUT_SIZE;
		wire += STREAM_FRAME_MAX + OUT_SIZE;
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

/* Closes a connection and counts the cause. */
static void
close_and_count(struct tcp_server *t, struct tcp_client *c, enum counter cause)
{
	worker_stats_count(t->stats, cause, &c->from, &no_request);
	set_state(t, c, CONN_CLOSED);
}

static bool
has_unsent(const struct tcp_client *c)
{
	return c->out.start < c->out.end;
}

static bool
is_drained(const struct tcp_client *c)
{
	return c->inflight == 0 && !has_unsent(c);
}

/* The order in which connections are evicted when the table is full. */
enum rank { RANK_UNAUTHENTICATED, RANK_IDLE, RANK_RECEIVING, RANK_NEVER };

static enum rank
rank_of(const struct tcp_client *c)
{
	if (c->key == NULL)
		return RANK_UNAUTHENTICATED;
	if (!is_drained(c) || stream_has_message(&c->in))
		return RANK_NEVER;
	return stream_has_data(&c->in) ? RANK_RECEIVING : RANK_IDLE;
}

/* Returns an entry for a new connection, or NULL. The limit per source applies
 * only when the table is full: until its first message arrives, a client with a
 * key is indistinguishable from an attacker. */
static struct tcp_client *
allocate_client(struct tcp_server *t, const struct addr *from)
{
	struct tcp_client *victim = t->clients;
	size_t i, same = 0;

	for (i = 0; i < t->conf->max_tcp_clients; i++) {
		struct tcp_client *c = &t->clients[i];

		if (c->state == CONN_CLOSED)
			return c;
		same += c->key == NULL && addr_same_source(&c->from, from);
		if (rank_of(c) < rank_of(victim) ||
		    (rank_of(c) == rank_of(victim) &&
			c->receive_by_us < victim->receive_by_us))
			victim = c;
	}
	if (same >= t->conf->max_tcp_clients_per_source ||
	    rank_of(victim) == RANK_NEVER)
		return NULL;
	close_and_count(t, victim, STAT_TCP_EVICTED);
	return victim;
}

/* Returns whether the table is full, and more than half of its connections have
 * signed requests in flight. */
static bool
is_busy(const struct tcp_server *t)
{
	size_t i, busy = 0, max = t->conf->max_tcp_clients;

	for (i = 0; t->count == max && i < max; i++)
		busy += t->clients[i].key != NULL && t->clients[i].inflight > 0;
	return busy > max / 2;
}

bool
client_tcp_may_accept(const struct tcp_server *t)
{
	/* A busy table polls until it knows that a client is waiting. */
	return !(t->has_waiting_client && is_busy(t)) &&
	       *t->now_us >= t->accept_after_us;
}

void
client_tcp_accept(struct tcp_server *t, int listen_fd)
{
	struct tcp_client *c;
	struct addr from;
	bool is_allowed;
	int i, fd;

	t->has_waiting_client = is_busy(t);
	for (i = 0; i < ACCEPT_BUDGET; i++) {
		if (is_busy(t) || *t->now_us < t->accept_after_us)
			return;
		fd = sock_accept(listen_fd, &from);
		if (fd == -1)
			break;
		is_allowed = prefix_set_covers(&t->conf->sources, &from);
		c = is_allowed ? allocate_client(t, &from) : NULL;
		if (c == NULL) {
			worker_stats_count(t->stats,
			    is_allowed ? STAT_TCP_LIMIT
				       : STAT_TCP_SOURCE_DENIED,
			    &from, &no_request);
			sock_close(fd);
			continue;
		}
		t->stats->worker.count[STAT_TCP_ACCEPTED]++;
		*c = (struct tcp_client){.fd = fd,
		    .serial = c->serial,
		    .from = from,
		    .receive_by_us = after_us(t, READ_TIMEOUT_S),
		    .in = {.buf = c->in.buf, .cap = c->in.cap},
		    .out = {.buf = c->out.buf, .cap = c->out.cap}};
		set_state(t, c, CONN_OPEN);
	}
	/* The connection is still queued; pause to avoid a busy loop. */
	if (i < ACCEPT_BUDGET && (errno == EMFILE || errno == ENFILE ||
				     errno == ENOMEM || errno == ENOBUFS))
		t->accept_after_us = *t->now_us + ACCEPT_PAUSE_US;
}

/* Returns whether another request may be started: its response needs buffer
 * space, and pipelining pauses well before the worker runs out of slots. */
static bool
has_capacity(const struct tcp_server *t, const struct tcp_client *c)
{
	if (c->inflight > 0 && t->inflight >= t->conf->max_inflight_updates / 4)
		return false;
	return c->inflight < PIPELINED_MAX &&
	       stream_has_space(&c->out, (c->inflight + 1) * RESPONSE_SPACE);
}

/* Returns whether to read the socket. Buffered requests are processed first. */
static bool
may_read(const struct tcp_server *t, const struct tcp_client *c)
{
	return c->state == CONN_OPEN && has_capacity(t, c) &&
	       !stream_has_message(&c->in);
}

/* Returns whether a buffered request can be processed now. */
static bool
has_ready_request(const struct tcp_server *t, const struct tcp_client *c)
{
	return stream_has_message(&c->in) && has_capacity(t, c);
}

/* Returns when c times out; UINT64_MAX while it waits for the server. */
static uint64_t
deadline_us(const struct tcp_server *t, const struct tcp_client *c)
{
	if (has_ready_request(t, c))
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
		due = has_ready_request(t, c) ? *t->now_us : deadline_us(t, c);
		if (due < *due_us)
			*due_us = due;
		pfd[t->npolled] = (struct pollfd){.fd = c->fd,
		    .events = (short)((may_read(t, c) ? POLLIN : 0) |
				      (has_unsent(c) ? POLLOUT : 0))};
		t->polled[t->npolled++] = i;
	}
	return t->npolled;
}

/* Starts the read timeout if input is buffered, else the idle timeout. */
static void
reset_read_timer(struct tcp_server *t, struct tcp_client *c)
{
	c->receive_by_us = after_us(
	    t, stream_has_data(&c->in) ? READ_TIMEOUT_S : IDLE_TIMEOUT_S);
}

/* Reads once; poll reports any remaining data. */
static void
receive(struct tcp_server *t, struct tcp_client *c)
{
	size_t old_len = c->in.end - c->in.start;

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
	if (old_len == 0)
		reset_read_timer(t, c);
	if (c->in.end - c->in.start - old_len < SMALL_READ_LEN &&
	    ++c->small_reads >= SMALL_READS_MAX)
		close_and_count(t, c, STAT_TCP_READ_LIMIT);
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
			c->send_by_us = after_us(t, WRITE_TIMEOUT_S);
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

/* Returns whether a key keeps other keys from connecting: a client is waiting,
 * and this key has more than half of the connections. */
static bool
has_too_many(const struct tcp_server *t, const struct conf_client *key)
{
	size_t i, held = 0, max = t->conf->max_tcp_clients;

	if (key == NULL || t->conf->nclients == 1 || !t->has_waiting_client ||
	    t->count < max)
		return false;
	for (i = 0; i < max; i++)
		held += t->clients[i].key == key;
	return held > (max + 1) / 2;
}

/* Discards further requests, and closes the connection once it is drained. The
 * client has to queue for a new one, behind the others (RFC 7766 6.2.3). */
static void
end_input(struct tcp_server *t, struct tcp_client *c)
{
	worker_stats_count(t->stats, STAT_TCP_LIMIT, &c->from, &no_request);
	c->in.start = c->in.end = 0;
	set_state(t, c, CONN_PEER_DONE);
}

bool
client_tcp_next(struct tcp_server *t, struct slot *s)
{
	for (; t->next < t->conf->max_tcp_clients && t->count > 0; t->next++) {
		struct tcp_client *c = &t->clients[t->next];
		const uint8_t *wire = NULL;
		size_t len;

		if (c->state != CONN_CLOSED && t->used < REQUEST_BUDGET &&
		    has_capacity(t, c))
			wire = stream_next(&c->in, &len);
		if (wire != NULL) {
			t->stats->worker.count[STAT_RECEIVED_TCP]++;
			t->used++;
			c->inflight++;
			t->inflight++;
			c->small_reads = 0;
			reset_read_timer(t, c);
			s->origin = (struct request_origin){.fd = -1,
			    .from = c->from,
			    .client = c,
			    .client_serial = c->serial};
			slot_store(s, wire, len);
			if (has_too_many(t, c->key))
				end_input(t, c);
			return true;
		}
		t->used = 0;
	}
	t->next = t->used = 0;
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
		/* While draining, still serve requests that have arrived in
		 * whole or in part. */
		if (is_draining && c->state == CONN_OPEN && may_read(t, c)) {
			receive(t, c);
			if (c->state == CONN_OPEN && !stream_has_data(&c->in))
				set_state(t, c, CONN_PEER_DONE);
		}
		/* After a write has blocked, wait for POLLOUT instead. */
		if (c->state != CONN_CLOSED && has_unsent(c) &&
		    c->send_by_us == 0)
			flush(t, c);
		if (c->state == CONN_PEER_DONE && is_drained(c) &&
		    !has_ready_request(t, c))
			set_state(t, c, CONN_CLOSED);
		if (c->state == CONN_CLOSED || *t->now_us < deadline_us(t, c))
			continue;
		if (has_unsent(c))
			close_and_count(t, c, STAT_TCP_WRITE_TIMEOUT);
		else if (stream_has_data(&c->in))
			close_and_count(t, c, STAT_TCP_READ_TIMEOUT);
		else
			close_and_count(t, c, STAT_TCP_IDLE_TIMEOUT);
	}
}

/* Returns a request's connection, or NULL if it has been closed since. */
static struct tcp_client *
find_client(const struct request_origin *to)
{
	return to->client->serial == to->client_serial ? to->client : NULL;
}

void
client_tcp_set_authenticated(
    const struct request_origin *to, const struct conf_client *key)
{
	struct tcp_client *c = find_client(to);

	if (c != NULL)
		c->key = key;
}

void
client_tcp_request_done(struct tcp_server *t, const struct request_origin *to)
{
	struct tcp_client *c = find_client(to);

	if (c == NULL)
		return;
	c->inflight--;
	t->inflight--;
	/* Processing time does not count towards the client's timeout. */
	if (c->inflight == 0)
		reset_read_timer(t, c);
}

size_t
client_tcp_response_limit(struct tcp_server *t, const struct request_origin *to)
{
	struct tcp_client *c;
	size_t used;

	client_tcp_flush(t, to);
	c = find_client(to);
	if (c == NULL)
		return 0;
	used = c->out.end - c->out.start + c->inflight * RESPONSE_SPACE;
	if (used + DNS_MSG_MAX <= c->out.cap)
		return DNS_MSG_MAX;
	return used < c->out.cap ? c->out.cap - used : 0;
}

void
client_tcp_respond(
    const struct request_origin *to, const uint8_t *wire, size_t len)
{
	struct tcp_client *c = find_client(to);

	if (c != NULL)
		(void)stream_put(&c->out, wire, len);
}

void
client_tcp_flush(struct tcp_server *t, const struct request_origin *to)
{
	struct tcp_client *c = find_client(to);

	if (c != NULL && has_unsent(c) && c->send_by_us == 0)
		flush(t, c);
}

int
client_tcp_detach(struct tcp_server *t, const struct request_origin *to)
{
	struct tcp_client *c;
	int fd;

	client_tcp_flush(t, to);
	c = find_client(to);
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
	struct tcp_client *c = find_client(to);

	if (c != NULL)
		set_state(t, c, CONN_CLOSED);
}
