/* SPDX-License-Identifier: ISC */
/*
 * A target thread's I/O: scheduling, one pipelined TCP connection, and UDP.
 *
 *   CLOSED -> CONNECTING  a request needs TCP, or a retry during UDP fallback
 *   CONNECTING -> OPEN    connected
 *   CONNECTING -> CLOSED  error, timeout, or no longer needed
 *   OPEN -> CLOSED        error, end of file, read timeout, or idle
 */
#include "lib/target/target_internal.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/mono.h"
#include "lib/dns/dns.h"
#include "lib/net/dgram.h"
#include "lib/net/sock.h"

/* After this time a UDP request is retransmitted or becomes overdue. */
#define UDP_RETRANSMIT_US 100000

/* Close idle connections before the server does (PowerDNS 5 s, Knot 10 s, BIND
 * 30 s), so that requests do not race with its close. */
#define IDLE_TIMEOUT_US 4000000
/* Bounds the kernel's SYN back-off, so that recovery is noticed quickly. */
#define CONNECT_TIMEOUT_US 2000000
/* Interval between TCP attempts during the fallback to UDP. */
#define RECONNECT_US 30000000

/* An idle UDP socket of this age is reopened to change its source port. The
 * main protection against spoofing is TSIG and the random ID. */
#define PORT_AGE_US 10000000
/* Back-off after a blocked send; poll does not reflect ENOBUFS. */
#define RETRY_US 10000
#define RECEIVE_BUDGET 64
#define UDP_ATTEMPTS 3 /* for read-only requests */
/* Duration of the fallback after a UDP response from a target that has never
 * accepted a connection. */
#define UDP_ONLY_US 60000000

static void change_addr(struct target *t);
static void dequeue_jobs(struct target *t);
static void send_waiting(struct target *t);
static void handle_timeouts(struct target *t);

/* Signs and sends p. Requeues it if the send buffer is full. */
static void udp_send(struct target *t, struct pending *p);
/* Requeues a read-only request. Returns false after UDP_ATTEMPTS. */
static bool udp_retransmit(struct target *t, struct pending *p);
static void udp_receive(struct target *t);
static void tcp_connect(struct target *t);
/* Fails the requests that wait for the connection, or switches them to UDP. */
static void handle_connect_error(struct target *t, int error);
/* Switches p to UDP and restarts its timeout. Returns false unless p is
 * read-only, the transport is "auto", and TCP has never connected. */
static bool tcp_try_udp(const struct target *t, struct pending *p);
/* Returns whether the connection is open and has buffer space for p. */
static bool tcp_has_space(struct target *t, const struct pending *p);
static void tcp_send(struct target *t, struct pending *p);
static void tcp_flush(struct target *t);
static void tcp_handle_events(struct target *t, short revents);
/* Closes the connection. Unsent requests are requeued; those that the target
 * may have read fail with cause. */
static void tcp_abort(
    struct target *t, enum target_counter cause, const char *detail);
/* Handles the idle and reconnect timers. */
static void tcp_tick(struct target *t);

void
target_io_process(
    struct target *t, const struct pollfd pfd[TARGET_PFDS], uint64_t now_us)
{
	t->now_us = now_us;
	if (pfd[PFD_UDP].revents != 0)
		udp_receive(t);
	if (pfd[PFD_TCP].revents != 0)
		tcp_handle_events(t, pfd[PFD_TCP].revents);
	if (t->has_new_addr)
		change_addr(t);
	dequeue_jobs(t);
	handle_timeouts(t);
	send_waiting(t);
	tcp_tick(t);
	atomic_store_explicit(&t->stats.gauge[TGAUGE_IN_FLIGHT],
	    t->table.count[PENDING_SENT] + t->table.count[PENDING_OVERDUE],
	    memory_order_relaxed);
}

/* Abandons the previous address, and what is known of its transports. */
static void
change_addr(struct target *t)
{
	struct pending *p;

	t->has_new_addr = false;
	tcp_abort(t, TSTAT_CONNECT_FAILED, "the address has changed");
	while ((p = pending_oldest_sent(&t->table)) != NULL)
		target_request_fail(t, p, TSTAT_UNREACHABLE);
	target_io_close_udp(t);
	t->tcp.has_connected = false;
	t->udp_only_until_us = 0;
	t->addr = addr_table_get(t->addrs, t->index);
}

/* Selects the protocol. UDP may delay or duplicate an update, so it is used
 * only if configured, or if the target does not accept TCP. */
static enum proto
proto_for(const struct target *t, const struct request *req)
{
	bool fits =
	    forward_len(req, target_request_key(t, req)) <= DNS_UDP_SIZE;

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
cancel_job(struct target *t, uint32_t job_id)
{
	struct pending *p;
	size_t state;

	for (state = PENDING_WAITING; state < PENDING_STATES; state++) {
		TAILQ_FOREACH (p, &t->table.list[state], link) {
			if (p->job_id == job_id) {
				p->is_cancelled = true;
				target_request_fail(t, p, TSTAT_TIMEOUT);
				return;
			}
		}
	}
}

static void
dequeue_jobs(struct target *t)
{
	struct pending *p;
	struct target_job job;

	while (queue_pop(&t->jobs, &job)) {
		if (job.req == NULL) {
			cancel_job(t, job.job_id);
			continue;
		}
		if (pending_is_empty(&t->table))
			window_note_idle(&t->window, t->now_us);
		p = pending_add(&t->table);
		/* Cannot happen: the table has max_inflight entries. */
		if (p == NULL)
			abort();
		p->req = job.req;
		p->job_id = job.job_id;
		/* The job may have been queued after this iteration began. */
		p->start_us = mono_min(job.start_us, t->now_us);
		p->response = job.response;
		p->proto = proto_for(t, job.req);
	}
}

static bool
needs_connection(const struct target *t)
{
	const struct pending *p;

	TAILQ_FOREACH (p, &t->table.list[PENDING_WAITING], link) {
		if (p->proto == PROTO_TCP)
			return t->tcp.state == TCP_CLOSED;
	}
	return false;
}

/* Sends queued requests in order, as far as the window allows. */
static void
send_waiting(struct target *t)
{
	struct pending *p, *next;

	if (needs_connection(t))
		tcp_connect(t);
	window_adjust(&t->window, t->now_us);
	p = TAILQ_FIRST(&t->table.list[PENDING_WAITING]);
	for (; p != NULL && t->table.count[PENDING_SENT] < t->window.limit;
	     p = next) {
		next = TAILQ_NEXT(p, link);
		if (p->proto == PROTO_TCP && tcp_has_space(t, p))
			tcp_send(t, p);
		else if (p->proto == PROTO_UDP &&
			 t->now_us >= t->udp.blocked_until_us)
			udp_send(t, p);
	}
	if (t->table.count[PENDING_SENT] >= t->window.limit)
		window_note_full(&t->window, t->now_us);
	tcp_flush(t);
}

/* Returns when a sent request stops counting against the window. */
static uint64_t
overdue_us(const struct target *t, const struct pending *p)
{
	return p->sent_us + (p->proto == PROTO_UDP ? UDP_RETRANSMIT_US
						   : t->client_timeout_us);
}

/* Applies timeout_ms separately to queueing and to awaiting the response. A
 * timeout aborts the TCP connection only if the whole connection has
 * stalled. */
static void
handle_timeouts(struct target *t)
{
	struct pending *p;

	if (t->tcp.state == TCP_CONNECTING &&
	    t->now_us - t->tcp.used_us >= CONNECT_TIMEOUT_US)
		handle_connect_error(t, ETIMEDOUT);
	while ((p = TAILQ_FIRST(&t->table.list[PENDING_WAITING])) != NULL &&
	       t->now_us >= p->start_us + t->timeout_us) {
		if (t->tcp.state != TCP_CONNECTING)
			target_request_fail(t, p, TSTAT_OVERLOADED);
		else if (!tcp_try_udp(t, p))
			target_request_fail(t, p, TSTAT_TIMEOUT);
	}
	while ((p = pending_oldest_sent(&t->table)) != NULL &&
	       t->now_us >= p->sent_us + t->timeout_us) {
		if (p->proto == PROTO_TCP && (t->tcp.received_us < p->sent_us ||
						 stream_has_data(&t->tcp.in))) {
			tcp_abort(t, TSTAT_TIMEOUT, "read timeout");
			continue;
		}
		target_request_warn(t, p, TSTAT_TIMEOUT, "%s", "");
		target_request_fail(t, p, TSTAT_TIMEOUT);
	}
	while ((p = TAILQ_FIRST(&t->table.list[PENDING_SENT])) != NULL &&
	       t->now_us >= overdue_us(t, p)) {
		/* Retransmit only internal requests. Clients retry their own,
		 * and a forwarding loop must not multiply them. */
		if (p->proto != PROTO_UDP || !p->req->is_internal ||
		    !target_is_read_only(p->req) || !udp_retransmit(t, p))
			pending_mark_overdue(&t->table, p);
	}
}

uint64_t
target_io_prepare_poll(struct target *t, struct pollfd pfd[TARGET_PFDS])
{
	const struct pending *waiting =
	    TAILQ_FIRST(&t->table.list[PENDING_WAITING]);
	const struct pending *sent = TAILQ_FIRST(&t->table.list[PENDING_SENT]);
	const struct pending *oldest = pending_oldest_sent(&t->table);
	const struct target_tcp *tcp = &t->tcp;
	uint64_t due =
	    queue_is_empty(&t->jobs) && !t->has_new_addr ? UINT64_MAX : 0;

	pfd[PFD_UDP] = (struct pollfd){.fd = t->udp.fd, .events = POLLIN};
	pfd[PFD_TCP] = (struct pollfd){.fd = tcp->fd, .events = POLLIN};
	if (tcp->state == TCP_CONNECTING)
		pfd[PFD_TCP].events = POLLOUT;
	else if (tcp->out.start < tcp->out.end)
		pfd[PFD_TCP].events |= POLLOUT;
	if (waiting != NULL) {
		if (needs_connection(t))
			return 0;
		due = mono_min(due, waiting->start_us + t->timeout_us);
		if (t->udp.blocked_until_us > t->now_us)
			due = mono_min(due, t->udp.blocked_until_us);
	}
	if (oldest != NULL)
		due = mono_min(due, oldest->sent_us + t->timeout_us);
	if (sent != NULL)
		due = mono_min(due, overdue_us(t, sent));
	/* Check the connection's timers at least once per second. */
	if (tcp->state != TCP_CLOSED)
		due = mono_min(due, t->now_us + 1000000);
	return due;
}

/* A reset discards the requests that the target has not read. After an orderly
 * close it would still apply them. */
void
target_io_close_tcp(struct target *t)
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

/* Handles the requests of a lost connection. Those already written fail, except
 * for one retry if they raced with the server's idle close. Iterates backwards,
 * so that requeued requests keep their order. */
static void
requeue_or_fail(
    struct target *t, enum pending_state state, enum target_counter cause)
{
	struct pending *p = TAILQ_LAST(&t->table.list[state], pending_list);
	struct pending *previous;
	bool is_idle_close = cause == TSTAT_CLOSED && t->tcp.was_idle;

	for (; p != NULL; p = previous) {
		bool was_written =
		    p->stream_end -
			forward_len(p->req, target_request_key(t, p->req)) <=
		    t->tcp.out.sent;

		previous = TAILQ_PREV(p, pending_list, link);
		if (p->proto != PROTO_TCP)
			continue;
		if (was_written && !(is_idle_close && p->times_sent < 2)) {
			target_request_fail(t, p, cause);
			continue;
		}
		pending_requeue(&t->table, p);
	}
}

static void
tcp_abort(struct target *t, enum target_counter cause, const char *detail)
{
	if (t->table.awaited[PROTO_TCP] > 0)
		target_request_warn(t, NULL, cause, "%s", detail);
	t->has_lost_connection = true;
	requeue_or_fail(t, PENDING_SENT, cause);
	requeue_or_fail(t, PENDING_OVERDUE, cause);
	target_io_close_tcp(t);
}

/* A UDP response then starts the fallback for all requests: see UDP_ONLY_US. */
static bool
tcp_try_udp(const struct target *t, struct pending *p)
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
handle_connect_error(struct target *t, int error)
{
	struct pending *p = TAILQ_FIRST(&t->table.list[PENDING_WAITING]), *next;

	target_request_warn(
	    t, NULL, TSTAT_CONNECT_FAILED, "%s", strerror(error));
	target_io_close_tcp(t);
	for (; p != NULL; p = next) {
		next = TAILQ_NEXT(p, link);
		if (p->proto == PROTO_TCP && !tcp_try_udp(t, p))
			target_request_fail(t, p, TSTAT_CONNECT_FAILED);
	}
}

static void
tcp_connect(struct target *t)
{
	t->tcp.fd = sock_connect_tcp(&t->addr, &t->target->source_address);
	if (t->tcp.fd == -1) {
		handle_connect_error(t, errno);
		return;
	}
	target_request_count(t, TSTAT_TCP_CONNECTS);
	t->tcp.state = TCP_CONNECTING;
	t->tcp.used_us = t->now_us;
	t->reconnect_us = t->now_us + RECONNECT_US;
}

static bool
tcp_has_space(struct target *t, const struct pending *p)
{
	size_t len = forward_len(p->req, target_request_key(t, p->req));

	if (t->tcp.state != TCP_OPEN)
		return false;
	/* target_request_sign() rejects an oversized request. */
	if (len > DNS_MSG_MAX)
		return true;
	if (!stream_has_space(&t->tcp.out, len))
		tcp_flush(t);
	return t->tcp.state == TCP_OPEN && stream_has_space(&t->tcp.out, len);
}

static void
tcp_send(struct target *t, struct pending *p)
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
	target_request_count(t, TSTAT_SENT_TCP);
	tcp->used_us = t->now_us;
}

static void
tcp_flush(struct target *t)
{
	if (t->tcp.state == TCP_OPEN &&
	    stream_flush(&t->tcp.out, t->tcp.fd) == STREAM_ERROR)
		tcp_abort(t, TSTAT_CLOSED, strerror(errno));
}

static void
tcp_handle_events(struct target *t, short revents)
{
	struct target_tcp *tcp = &t->tcp;
	const uint8_t *msg;
	enum stream_io io;
	size_t len;
	int error;

	if (tcp->state == TCP_CONNECTING) {
		error = sock_error(tcp->fd);
		if (error != 0) {
			handle_connect_error(t, error);
			return;
		}
		tcp->state = TCP_OPEN;
		tcp->has_connected = true;
		t->udp_only_until_us = 0;
		return;
	}
	if ((revents & POLLOUT) != 0)
		tcp_flush(t);
	if (tcp->state != TCP_OPEN ||
	    (revents & (POLLIN | POLLHUP | POLLERR)) == 0)
		return;
	io = stream_fill(&tcp->in, tcp->fd);
	error = errno;
	tcp->used_us = tcp->received_us = t->now_us;
	while ((msg = stream_next(&tcp->in, &len)) != NULL) {
		tcp->was_idle = false;
		if (!target_request_handle_response(t, PROTO_TCP, msg, len)) {
			tcp_abort(t, TSTAT_CLOSED, "malformed DNS message");
			return;
		}
		tcp->has_responded = true;
	}
	/* Acknowledge at once: servers that use Nagle's algorithm hold back the
	 * next response until then. */
	if (t->table.awaited[PROTO_TCP] > 0)
		sock_quickack(tcp->fd);
	if (io == STREAM_CLOSED)
		tcp_abort(t, TSTAT_CLOSED, "end of file");
	else if (io == STREAM_ERROR)
		tcp_abort(t, TSTAT_CLOSED, strerror(error));
}

static void
tcp_tick(struct target *t)
{
	const struct target_tcp *tcp = &t->tcp;
	bool is_udp_only = t->target->transport == TRANSPORT_AUTO &&
			   t->now_us < t->udp_only_until_us;
	bool is_needed = is_udp_only || t->table.awaited[PROTO_TCP] > 0 ||
			 tcp->out.start < tcp->out.end ||
			 t->table.count[PENDING_WAITING] > 0;

	/* During the fallback to UDP, test whether TCP has become available. */
	if (is_udp_only && tcp->state == TCP_CLOSED &&
	    t->now_us >= t->reconnect_us)
		tcp_connect(t);
	if (tcp->state != TCP_CLOSED && !is_needed &&
	    (tcp->state == TCP_CONNECTING ||
		t->now_us - tcp->used_us >= IDLE_TIMEOUT_US))
		target_io_close_tcp(t);
}

void
target_io_close_udp(struct target *t)
{
	if (t->udp.fd != -1)
		sock_close(t->udp.fd);
	t->udp.fd = -1;
}

static bool
udp_retransmit(struct target *t, struct pending *p)
{
	if (p->times_sent >= UDP_ATTEMPTS)
		return false;
	pending_requeue(&t->table, p);
	return true;
}

/* ICMP errors can be spoofed, so updates keep waiting for their response.
 * Read-only requests are retried, and fail after UDP_ATTEMPTS. */
static void
handle_icmp_error(struct target *t, int error)
{
	struct pending *p = TAILQ_FIRST(&t->table.list[PENDING_SENT]), *next;

	target_request_warn(t, NULL, TSTAT_UNREACHABLE, "%s", strerror(error));
	for (; p != NULL; p = next) {
		next = TAILQ_NEXT(p, link);
		if (p->proto == PROTO_UDP && target_is_read_only(p->req) &&
		    !udp_retransmit(t, p))
			target_request_fail(t, p, TSTAT_UNREACHABLE);
	}
}

static void
udp_send(struct target *t, struct pending *p)
{
	struct target_udp *udp = &t->udp;
	bool is_sent;
	size_t len;

	if (t->table.awaited[PROTO_UDP] == 0 &&
	    t->now_us - udp->opened_us >= PORT_AGE_US)
		target_io_close_udp(t);
	if (udp->fd == -1) {
		udp->fd =
		    sock_connect_udp(&t->addr, &t->target->source_address);
		udp->opened_us = t->now_us;
	}
	if (udp->fd == -1) {
		enum target_counter cause = errno == EDESTADDRREQ
						? TSTAT_UNREACHABLE
						: TSTAT_LOCAL_ERROR;

		target_request_warn(t, p, cause, "%s", strerror(errno));
		target_request_fail(t, p, cause);
		return;
	}
	len = target_request_sign(t, p, t->send_buf);
	if (len == 0)
		return;
	is_sent = dgram_send(udp->fd, t->send_buf, len, NULL);
	/* The error may belong to an earlier datagram, so retry once. */
	if (!is_sent && !sock_is_transient(errno))
		is_sent = dgram_send(udp->fd, t->send_buf, len, NULL);
	if (is_sent) {
		target_request_count(t, TSTAT_SENT_UDP);
	} else if (sock_is_transient(errno)) {
		udp->blocked_until_us = t->now_us + RETRY_US;
		pending_requeue(&t->table, p);
	} else {
		target_request_warn(
		    t, p, TSTAT_UNREACHABLE, "%s", strerror(errno));
		target_request_fail(t, p, TSTAT_UNREACHABLE);
	}
}

static void
udp_receive(struct target *t)
{
	uint8_t *wire = t->udp.receive_buf;
	struct dgram_peer peer;
	size_t i;

	for (i = 0; i < RECEIVE_BUDGET; i++) {
		ssize_t len =
		    dgram_receive(t->udp.fd, wire, DNS_MSG_MAX, &peer);

		if (len == -1) {
			if (!sock_is_transient(errno))
				handle_icmp_error(t, errno);
			return;
		}
		(void)target_request_handle_response(
		    t, PROTO_UDP, wire, (size_t)len);
		if (!t->tcp.has_connected)
			t->udp_only_until_us = t->now_us + UDP_ONLY_US;
	}
}
