/* SPDX-License-Identifier: ISC */
/* A target thread's I/O: scheduling, one pipelined TCP connection, and UDP. */
#include "target/target_internal.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "base/mono.h"
#include "dns/dns.h"
#include "net/sock.h"

/* What changes nothing is sent once more by UDP after so long. */
#define UDP_AGAIN_US 100000

/* PowerDNS closes after 5 s, Knot after 10, BIND after 30: be first, so
 * that no copy meets a connection that is just being closed. */
#define IDLE_US 4000000
/* The system asks ever more seldom: a target that is back would wait for the
 * next time. */
#define CONNECT_US 2000000
/* So often a target that takes copies by UDP only is asked for a connection. */
#define CONNECT_AGAIN_US 30000000

/* What protects an answer is the TSIG that is chained to ours, and a random
 * ID; the port is still changed now and then, when nothing is awaited. */
#define PORT_AGE_US 10000000
/* Poll calls a socket writable whose interface has no buffers. */
#define RETRY_US 10000
#define RECEIVE_AT_ONCE 64
#define TRIES 3 /* of what changes nothing */
/* So long a target that takes no connections gets its copies by UDP, once it
 * has answered there. */
#define UDP_ONLY_US 60000000

static void take_jobs(struct target *t);
static void send_waiting(struct target *t);
static void expire(struct target *t);

/* The copy leaves with target_udp_flush at the latest. */
static void target_udp_send(struct target *t, struct pending *p);
static void target_udp_flush(struct target *t);
/* Sends once more what changes nothing. false: that was often enough. */
static bool target_udp_retransmit(struct target *t, struct pending *p);
static void target_udp_receive(struct target *t);
static void target_tcp_connect(struct target *t);
/* true: p, which waits for a connection, goes by UDP, and its time begins anew.
 * Not if p changes anything, or a connection was ever made. */
static bool target_tcp_try_udp(const struct target *t, struct pending *p);
/* Is there a connection that has room for this copy? */
static bool target_tcp_has_space(struct target *t, const struct pending *p);
static void target_tcp_send(struct target *t, struct pending *p);
static void target_tcp_flush(struct target *t);
static void target_tcp_handle_events(struct target *t, short revents);
/* Closes it. What was never sent waits for the next connection; what may
 * have been read ends with this cause. */
static void target_tcp_abort(
    struct target *t, enum target_counter cause, const char *why);
/* Closes it when nobody has used it for a while. */
static void target_tcp_tick(struct target *t);

void
target_io_process(
    struct target *t, const struct pollfd pfd[TARGET_PFDS], uint64_t now_us)
{
	t->now_us = now_us;
	if (pfd[PFD_UDP].revents != 0)
		target_udp_receive(t);
	if (pfd[PFD_TCP].revents != 0)
		target_tcp_handle_events(t, pfd[PFD_TCP].revents);
	take_jobs(t);
	expire(t);
	send_waiting(t);
	target_tcp_tick(t);
	atomic_store_explicit(&t->stats.gauge[TGAUGE_IN_FLIGHT],
	    t->table.count[PENDING_SENT] + t->table.count[PENDING_OVERDUE],
	    memory_order_relaxed);
}

/*
 * One connection keeps the order of what is sent, and ends with an answer or
 * an error for each copy. By UDP a copy may come late, or twice: only where it
 * is asked for, or where nobody takes connections.
 */
static enum proto
proto_for(const struct target *t, const struct request *req)
{
	bool fits = forward_len(req, &t->target->tsig) <= DNS_UDP_SIZE;

	switch (t->target->transport) {
	case TRANSPORT_TCP:
		return PROTO_TCP;
	case TRANSPORT_UDP:
		return fits && !req->is_tcp ? PROTO_UDP : PROTO_TCP;
	case TRANSPORT_AUTO:
		break;
	}
	return fits && t->now_us < t->udp_only_until_us ? PROTO_UDP : PROTO_TCP;
}

static void
give_up(struct target *t, uint32_t slot)
{
	struct pending *p;
	size_t state;

	for (state = PENDING_WAITING; state < PENDING_STATES; state++) {
		TAILQ_FOREACH (p, &t->table.list[state], link) {
			if (p->slot == slot) {
				p->is_cancelled = true;
				target_request_fail(t, p, TSTAT_TIMEOUT);
				return;
			}
		}
	}
}

static void
take_jobs(struct target *t)
{
	struct pending *p;
	struct target_job job;

	while (queue_pop(&t->jobs, &job)) {
		if (job.req == NULL) {
			give_up(t, job.slot);
			continue;
		}
		p = pending_add(&t->table);
		/* There are as many as there can be jobs. */
		if (p == NULL)
			abort();
		p->req = job.req;
		p->slot = job.slot;
		/* The job may have been queued after this iteration began. */
		p->start_us = mono_min(job.start_us, t->now_us);
		p->response = job.response;
		p->proto = proto_for(t, job.req);
	}
}

static bool
wants_connection(const struct target *t)
{
	const struct pending *p;

	TAILQ_FOREACH (p, &t->table.list[PENDING_WAITING], link) {
		if (p->proto == PROTO_TCP)
			return t->tcp.state == TCP_CLOSED;
	}
	return false;
}

/* In the order in which they were given. */
static void
send_waiting(struct target *t)
{
	struct pending *p, *next;

	if (wants_connection(t))
		target_tcp_connect(t);
	window_adjust(&t->window, t->now_us);
	p = TAILQ_FIRST(&t->table.list[PENDING_WAITING]);
	for (; p != NULL && t->table.count[PENDING_SENT] < t->window.limit;
	     p = next) {
		next = TAILQ_NEXT(p, link);
		if (p->proto == PROTO_TCP && target_tcp_has_space(t, p))
			target_tcp_send(t, p);
		else if (p->proto == PROTO_UDP &&
			 t->now_us >= t->udp.blocked_until_us)
			target_udp_send(t, p);
	}
	target_udp_flush(t);
	target_tcp_flush(t);
}

/* When a copy is no longer expected to be answered. */
static uint64_t
overdue_us(const struct target *t, const struct pending *p)
{
	return p->sent_us +
	       (p->proto == PROTO_UDP ? UDP_AGAIN_US : t->client_timeout_us);
}

/* What waits to be sent does so for timeout_ms at most. What is sent
 * has its time, and ends alone if the connection has brought other answers
 * meanwhile. */
static void
expire(struct target *t)
{
	struct pending *p;

	while ((p = TAILQ_FIRST(&t->table.list[PENDING_WAITING])) != NULL &&
	       t->now_us >= p->start_us + t->timeout_us) {
		if (t->tcp.state != TCP_CONNECTING)
			target_request_fail(t, p, TSTAT_OVERLOADED);
		else if (!target_tcp_try_udp(t, p))
			target_request_fail(t, p, TSTAT_TIMEOUT);
	}
	while ((p = pending_oldest_sent(&t->table)) != NULL &&
	       t->now_us >= p->sent_us + t->timeout_us) {
		if (p->proto == PROTO_TCP && (t->tcp.received_us < p->sent_us ||
						 stream_has_data(&t->tcp.in))) {
			target_tcp_abort(t, TSTAT_TIMEOUT, "read timeout");
			continue;
		}
		target_warn(t, p, TSTAT_TIMEOUT, "%s", "");
		target_request_fail(t, p, TSTAT_TIMEOUT);
	}
	while ((p = TAILQ_FIRST(&t->table.list[PENDING_SENT])) != NULL &&
	       t->now_us >= overdue_us(t, p)) {
		/* We ask again for ourselves only. A client repeats its
		 * question itself; and if targets ask each other in a circle,
		 * questions must not multiply there. */
		if (p->proto != PROTO_UDP || p->req->targets != 0 ||
		    !target_is_read_only(p->req) ||
		    !target_udp_retransmit(t, p))
			pending_mark_overdue(&t->table, p);
	}
}

uint64_t
target_io_prepare_poll(struct target *t, struct pollfd pfd[TARGET_PFDS])
{
	const struct pending *waits =
	    TAILQ_FIRST(&t->table.list[PENDING_WAITING]);
	const struct pending *sent = TAILQ_FIRST(&t->table.list[PENDING_SENT]);
	const struct pending *oldest = pending_oldest_sent(&t->table);
	const struct target_tcp *tcp = &t->tcp;
	uint64_t due = queue_is_empty(&t->jobs) ? UINT64_MAX : 0;

	pfd[PFD_UDP] = (struct pollfd){.fd = t->udp.fd, .events = POLLIN};
	pfd[PFD_TCP] = (struct pollfd){.fd = tcp->fd, .events = POLLIN};
	if (tcp->state == TCP_CONNECTING)
		pfd[PFD_TCP].events = POLLOUT;
	else if (tcp->out.start < tcp->out.end)
		pfd[PFD_TCP].events |= POLLOUT;
	if (waits != NULL) {
		if (wants_connection(t))
			return 0;
		due = mono_min(due, waits->start_us + t->timeout_us);
		if (t->udp.blocked_until_us > t->now_us)
			due = mono_min(due, t->udp.blocked_until_us);
	}
	if (oldest != NULL)
		due = mono_min(due, oldest->sent_us + t->timeout_us);
	if (sent != NULL)
		due = mono_min(due, overdue_us(t, sent));
	/* An idle connection is closed within a second of its time. */
	if (tcp->state != TCP_CLOSED)
		due = mono_min(due, t->now_us + 1000000);
	return due;
}

/*
 * Copies that the target has not read are gone with a reset; after an
 * ordinary close it would still carry them out.
 */
void
target_tcp_close(struct target *t)
{
	struct target_tcp *tcp = &t->tcp;

	if (tcp->fd != -1)
		sock_abort(tcp->fd);
	tcp->fd = -1;
	tcp->state = TCP_CLOSED;
	tcp->has_responded = tcp->was_idle = false;
	tcp->in.start = tcp->in.end = 0;
	tcp->out.start = tcp->out.end = 0;
	tcp->out.sent = 0;
}

/*
 * The target may have closed a connection that nobody had used for a while,
 * just when copies came: they go once more. Backwards, so that those who wait
 * again keep their order.
 */
static void
lose_copies(
    struct target *t, enum pending_state state, enum target_counter cause)
{
	struct pending *p = TAILQ_LAST(&t->table.list[state], pending_list);
	struct pending *previous;
	bool met_the_end = cause == TSTAT_CLOSED && t->tcp.was_idle;

	for (; p != NULL; p = previous) {
		bool has_left =
		    p->stream_end - forward_len(p->req, &t->target->tsig) <=
		    t->tcp.out.sent;

		previous = TAILQ_PREV(p, pending_list, link);
		if (p->proto != PROTO_TCP)
			continue;
		if (has_left && !(met_the_end && p->times_sent < 2)) {
			target_request_fail(t, p, cause);
			continue;
		}
		pending_requeue(&t->table, p);
	}
}

static void
target_tcp_abort(struct target *t, enum target_counter cause, const char *why)
{
	if (t->table.awaited[PROTO_TCP] > 0)
		target_warn(t, NULL, cause, "%s", why);
	t->has_lost_connection = true;
	lose_copies(t, PENDING_SENT, cause);
	lose_copies(t, PENDING_OVERDUE, cause);
	target_tcp_close(t);
}

/* If UDP is answered, all copies go by UDP for UDP_ONLY_US. */
static bool
target_tcp_try_udp(const struct target *t, struct pending *p)
{
	if (p->proto != PROTO_TCP || t->tcp.has_connected ||
	    t->target->transport != TRANSPORT_AUTO ||
	    !target_is_read_only(p->req))
		return false;
	p->proto = PROTO_UDP;
	p->start_us = t->now_us;
	return true;
}

static void
not_connected(struct target *t, int error)
{
	struct pending *p = TAILQ_FIRST(&t->table.list[PENDING_WAITING]), *next;

	target_warn(t, NULL, TSTAT_CONNECT_FAILED, "%s", strerror(error));
	target_tcp_close(t);
	for (; p != NULL; p = next) {
		next = TAILQ_NEXT(p, link);
		if (p->proto == PROTO_TCP && !target_tcp_try_udp(t, p))
			target_request_fail(t, p, TSTAT_CONNECT_FAILED);
	}
}

static void
target_tcp_connect(struct target *t)
{
	t->tcp.fd =
	    sock_connect_tcp(&t->target->addr, &t->target->source_address);
	if (t->tcp.fd == -1) {
		not_connected(t, errno);
		return;
	}
	target_count(t, TSTAT_TCP_CONNECTS);
	t->tcp.state = TCP_CONNECTING;
	t->tcp.used_us = t->now_us;
	t->reconnect_us = t->now_us + CONNECT_AGAIN_US;
}

static bool
target_tcp_has_space(struct target *t, const struct pending *p)
{
	size_t len = forward_len(p->req, &t->target->tsig);

	if (t->tcp.state != TCP_OPEN)
		return false;
	/* What is too long for any message is found when it is prepared. */
	if (len > DNS_MSG_MAX)
		return true;
	if (!stream_has_space(&t->tcp.out, len))
		target_tcp_flush(t);
	return t->tcp.state == TCP_OPEN && stream_has_space(&t->tcp.out, len);
}

static void
target_tcp_send(struct target *t, struct pending *p)
{
	struct target_tcp *tcp = &t->tcp;
	size_t len;

	if (t->table.awaited[PROTO_TCP] == 0)
		tcp->was_idle = tcp->has_responded;
	len = target_request_sign(t, p, t->send_buf);
	if (len == 0)
		return;
	(void)stream_put(&tcp->out, t->send_buf, len);
	p->stream_end = tcp->out.sent + (tcp->out.end - tcp->out.start);
	target_count(t, TSTAT_SENT_TCP);
	tcp->used_us = t->now_us;
}

static void
target_tcp_flush(struct target *t)
{
	if (t->tcp.state == TCP_OPEN &&
	    stream_flush(&t->tcp.out, t->tcp.fd) == STREAM_ERROR)
		target_tcp_abort(t, TSTAT_CLOSED, strerror(errno));
}

static void
target_tcp_handle_events(struct target *t, short revents)
{
	struct target_tcp *tcp = &t->tcp;
	const uint8_t *msg;
	enum stream_io io;
	size_t len;
	int error;

	if (tcp->state == TCP_CONNECTING) {
		error = sock_error(tcp->fd);
		if (error != 0) {
			not_connected(t, error);
			return;
		}
		tcp->state = TCP_OPEN;
		tcp->has_connected = true;
		t->udp_only_until_us = 0;
		return;
	}
	if ((revents & POLLOUT) != 0)
		target_tcp_flush(t);
	if (tcp->state != TCP_OPEN ||
	    (revents & (POLLIN | POLLHUP | POLLERR)) == 0)
		return;
	io = stream_fill(&tcp->in, tcp->fd);
	error = errno;
	tcp->used_us = tcp->received_us = t->now_us;
	while ((msg = stream_next(&tcp->in, &len)) != NULL) {
		tcp->was_idle = false;
		if (!target_request_handle_response(t, PROTO_TCP, msg, len)) {
			target_tcp_abort(
			    t, TSTAT_CLOSED, "malformed DNS message");
			return;
		}
		tcp->has_responded = true;
	}
	/* Some servers send the next small answer only when the last one is
	 * confirmed. Else the next copy confirms it, too. */
	if (t->table.awaited[PROTO_TCP] > 0)
		sock_quickack(tcp->fd);
	if (io == STREAM_CLOSED)
		target_tcp_abort(t, TSTAT_CLOSED, "end of file");
	else if (io == STREAM_ERROR)
		target_tcp_abort(t, TSTAT_CLOSED, strerror(error));
}

static void
target_tcp_tick(struct target *t)
{
	const struct target_tcp *tcp = &t->tcp;
	bool is_udp_only = t->target->transport == TRANSPORT_AUTO &&
			   t->now_us < t->udp_only_until_us;
	bool is_wanted = is_udp_only || t->table.awaited[PROTO_TCP] > 0 ||
			 tcp->out.start < tcp->out.end ||
			 t->table.count[PENDING_WAITING] > 0;

	/* No copy waits for this one. */
	if (is_udp_only && tcp->state == TCP_CLOSED &&
	    t->now_us >= t->reconnect_us)
		target_tcp_connect(t);
	if (tcp->state != TCP_CLOSED && !is_wanted &&
	    (tcp->state == TCP_CONNECTING ||
		t->now_us - tcp->used_us >= IDLE_US))
		target_tcp_close(t);
	if (tcp->state == TCP_CONNECTING &&
	    t->now_us - tcp->used_us >= CONNECT_US)
		not_connected(t, ETIMEDOUT);
}

void
target_udp_close(struct target *t)
{
	if (t->udp.fd != -1)
		sock_close(t->udp.fd);
	t->udp.fd = -1;
}

static bool
target_udp_retransmit(struct target *t, struct pending *p)
{
	if (p->times_sent == TRIES)
		return false;
	pending_requeue(&t->table, p);
	return true;
}

/* An ICMP error, which anybody can send: a copy goes on waiting for its answer,
 * and whoever only asks whether somebody is there asks again. */
static void
handle_icmp_error(struct target *t, int error)
{
	struct pending *p = TAILQ_FIRST(&t->table.list[PENDING_SENT]), *next;

	target_warn(t, NULL, TSTAT_UNREACHABLE, "%s", strerror(error));
	for (; p != NULL; p = next) {
		next = TAILQ_NEXT(p, link);
		if (p->proto == PROTO_UDP && target_is_read_only(p->req) &&
		    !target_udp_retransmit(t, p))
			target_request_fail(t, p, TSTAT_UNREACHABLE);
	}
}

static void
target_udp_send(struct target *t, struct pending *p)
{
	struct target_udp *udp = &t->udp;
	uint8_t *wire = batch_reserve(&udp->out);
	size_t len;

	if (wire == NULL) {
		target_udp_flush(t);
		wire = batch_reserve(&udp->out);
	}
	if (t->table.awaited[PROTO_UDP] == 0 &&
	    t->now_us - udp->opened_us >= PORT_AGE_US)
		target_udp_close(t);
	if (udp->fd == -1) {
		udp->fd = sock_connect_udp(
		    &t->target->addr, &t->target->source_address);
		udp->opened_us = t->now_us;
	}
	if (udp->fd == -1) {
		target_warn(t, p, TSTAT_LOCAL_ERROR, "%s", strerror(errno));
		target_request_fail(t, p, TSTAT_LOCAL_ERROR);
		return;
	}
	len = target_request_sign(t, p, wire);
	if (len == 0)
		return;
	udp->out_pending[udp->out.count] = p;
	batch_add(&udp->out, len);
}

static void
target_udp_flush(struct target *t)
{
	struct target_udp *udp = &t->udp;
	size_t i = 0, left;
	int n;

	while (i < udp->out.count) {
		n = batch_send(udp->fd, &udp->out, i, NULL);
		/* An error may stand for an earlier datagram: then this one
		 * has not been sent, and is worth a second try. */
		if (n == -1 && !sock_is_transient(errno))
			n = batch_send(udp->fd, &udp->out, i, NULL);
		if (n == -1 && sock_is_transient(errno)) {
			udp->blocked_until_us = t->now_us + RETRY_US;
			break;
		}
		if (n == -1) {
			target_warn(t, udp->out_pending[i], TSTAT_UNREACHABLE,
			    "%s", strerror(errno));
			target_request_fail(
			    t, udp->out_pending[i++], TSTAT_UNREACHABLE);
		}
		for (; n > 0; n--, i++)
			target_count(t, TSTAT_SENT_UDP);
	}
	/* Those that the system did not take wait, in the same order. */
	for (left = udp->out.count; left > i; left--)
		pending_requeue(&t->table, udp->out_pending[left - 1]);
	batch_clear(&udp->out);
}

static void
target_udp_receive(struct target *t)
{
	struct target_udp *udp = &t->udp;
	int n, i, taken = 0;

	do {
		n = batch_receive(udp->fd, &udp->in, NULL);
		if (n == -1 && !sock_is_transient(errno))
			handle_icmp_error(t, errno);
		for (i = 0; i < n; i++)
			(void)target_request_handle_response(
			    t, PROTO_UDP, udp->in.data[i], udp->in.lens[i]);
		if (n > 0 && !t->tcp.has_connected)
			t->udp_only_until_us = t->now_us + UDP_ONLY_US;
		taken += n;
	} while (n == (int)batch_max && taken < RECEIVE_AT_ONCE);
}
