/* SPDX-License-Identifier: ISC */
/* The one connection to a target: kept, pipelined, in order. */
#include "target/target_internal.h"

#include <errno.h>
#include <poll.h>
#include <string.h>

#include "dns/dns.h"
#include "net/sock.h"

/* PowerDNS closes after 5 s, Knot after 10, BIND after 30: be first, so
 * that no copy meets a connection that is just being closed. */
#define IDLE_US 4000000
/* The system asks ever more seldom: a target that is back would wait for the
 * next time. */
#define CONNECT_US 2000000
/* So often a target that takes copies by UDP only is asked for a connection. */
#define CONNECT_AGAIN_US 30000000

/*
 * Copies that the target has not read are gone with a reset; after an
 * ordinary close it would still carry them out.
 */
void
target_tcp_close(struct target *t)
{
	struct target_tcp *tcp = &t->tcp;

	if (tcp->fd != -1)
		sock_close_now(tcp->fd);
	tcp->fd = -1;
	tcp->state = TCP_CLOSED;
	tcp->has_answered = tcp->was_idle = false;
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
	struct pending *former;
	bool met_the_end = cause == TSTAT_FAIL_CLOSED && t->tcp.was_idle;

	for (; p != NULL; p = former) {
		bool has_left =
		    p->stream_end - forward_len(p->in, &t->target->tsig) <=
		    t->tcp.out.sent;

		former = TAILQ_PREV(p, pending_list, link);
		if (p->proto != PROTO_TCP)
			continue;
		if (has_left && !(met_the_end && p->times_sent < 2)) {
			target_fail(t, p, cause);
			continue;
		}
		pending_wait(&t->table, p);
	}
}

void
target_tcp_lose(struct target *t, enum target_counter cause, const char *why)
{
	if (t->table.awaited[PROTO_TCP] > 0)
		target_warn(t, NULL, cause, "%s", why);
	t->has_lost_connection = true;
	lose_copies(t, PENDING_SENT, cause);
	lose_copies(t, PENDING_OVERDUE, cause);
	target_tcp_close(t);
}

/* If UDP is answered, all copies go by UDP for UDP_ONLY_US. */
bool
target_tcp_try_udp(const struct target *t, struct pending *p)
{
	if (p->proto != PROTO_TCP || t->tcp.is_taken ||
	    t->target->transport != TRANSPORT_AUTO ||
	    !target_is_harmless(p->in))
		return false;
	p->proto = PROTO_UDP;
	p->start_us = t->now_us;
	return true;
}

static void
not_connected(struct target *t, int error)
{
	struct pending *p = TAILQ_FIRST(&t->table.list[PENDING_WAITING]), *next;

	target_warn(t, NULL, TSTAT_FAIL_CONNECT, "%s", strerror(error));
	target_tcp_close(t);
	for (; p != NULL; p = next) {
		next = TAILQ_NEXT(p, link);
		if (p->proto == PROTO_TCP && !target_tcp_try_udp(t, p))
			target_fail(t, p, TSTAT_FAIL_CONNECT);
	}
}

void
target_tcp_connect(struct target *t)
{
	t->tcp.fd = sock_connect_tcp(&t->target->addr, &t->target->source);
	if (t->tcp.fd == -1) {
		not_connected(t, errno);
		return;
	}
	target_count(t, TSTAT_TCP_CONNECTS);
	t->tcp.state = TCP_CONNECTING;
	t->tcp.used_us = t->now_us;
	t->connect_again_us = t->now_us + CONNECT_AGAIN_US;
}

bool
target_tcp_has_room(struct target *t, const struct pending *p)
{
	size_t len = forward_len(p->in, &t->target->tsig);

	if (t->tcp.state != TCP_OPEN)
		return false;
	/* What is too long for any message is found when it is prepared. */
	if (len > DNS_MSG_OCTETS_MAX)
		return true;
	if (!stream_has_room(&t->tcp.out, len))
		target_tcp_flush(t);
	return t->tcp.state == TCP_OPEN && stream_has_room(&t->tcp.out, len);
}

void
target_tcp_send(struct target *t, struct pending *p)
{
	struct target_tcp *tcp = &t->tcp;
	size_t len;

	if (t->table.awaited[PROTO_TCP] == 0)
		tcp->was_idle = tcp->has_answered;
	len = target_prepare(t, p, t->copy);
	if (len == 0)
		return;
	(void)stream_put(&tcp->out, t->copy, len);
	p->stream_end = tcp->out.sent + (tcp->out.end - tcp->out.start);
	target_count(t, TSTAT_SENT_TCP);
	tcp->used_us = t->now_us;
}

void
target_tcp_flush(struct target *t)
{
	if (t->tcp.state == TCP_OPEN &&
	    stream_flush(&t->tcp.out, t->tcp.fd) == STREAM_ERROR)
		target_tcp_lose(t, TSTAT_FAIL_CLOSED, strerror(errno));
}

void
target_tcp_ready(struct target *t, short revents)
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
		tcp->is_taken = true;
		t->takes_udp_until_us = 0;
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
		if (!target_answered(t, PROTO_TCP, msg, len)) {
			target_tcp_lose(t, TSTAT_FAIL_CLOSED,
			    "no DNS message on the connection");
			return;
		}
		tcp->has_answered = true;
	}
	/* Some servers send the next small answer only when the last one is
	 * confirmed. Else the next copy confirms it, too. */
	if (t->table.awaited[PROTO_TCP] > 0)
		sock_confirm_at_once(tcp->fd);
	if (io == STREAM_CLOSED)
		target_tcp_lose(t, TSTAT_FAIL_CLOSED, "end of file");
	else if (io == STREAM_ERROR)
		target_tcp_lose(t, TSTAT_FAIL_CLOSED, strerror(error));
}

void
target_tcp_tick(struct target *t)
{
	const struct target_tcp *tcp = &t->tcp;
	bool is_udp_only = t->target->transport == TRANSPORT_AUTO &&
			   t->now_us < t->takes_udp_until_us;
	bool is_wanted = is_udp_only || t->table.awaited[PROTO_TCP] > 0 ||
			 tcp->out.start < tcp->out.end ||
			 t->table.count[PENDING_WAITING] > 0;

	/* No copy waits for this one. */
	if (is_udp_only && tcp->state == TCP_CLOSED &&
	    t->now_us >= t->connect_again_us)
		target_tcp_connect(t);
	if (tcp->state != TCP_CLOSED && !is_wanted &&
	    (tcp->state == TCP_CONNECTING ||
		t->now_us - tcp->used_us >= IDLE_US))
		target_tcp_close(t);
	if (tcp->state == TCP_CONNECTING &&
	    t->now_us - tcp->used_us >= CONNECT_US)
		not_connected(t, ETIMEDOUT);
}
