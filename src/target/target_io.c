/* SPDX-License-Identifier: ISC */
/* A turn of the work: jobs become copies, which are sent, and have their time.
 */
#include "target/target_internal.h"

#include <stdlib.h>

#include "base/mono.h"
#include "dns/dns.h"

/* What changes nothing is sent once more by UDP after so long. */
#define UDP_AGAIN_US 100000

static void take_jobs(struct target *t);
static void send_waiting(struct target *t);
static void expire(struct target *t);

void
target_work(
    struct target *t, const struct pollfd pfd[TARGET_PFDS], uint64_t now_us)
{
	t->now_us = now_us;
	if (pfd[PFD_UDP].revents != 0)
		target_udp_ready(t);
	if (pfd[PFD_TCP].revents != 0)
		target_tcp_ready(t, pfd[PFD_TCP].revents);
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
proto_for(const struct target *t, const struct client_msg *in)
{
	bool fits = forward_len(in, &t->target->tsig) <= DNS_UDP_SIZE;

	switch (t->target->transport) {
	case TRANSPORT_TCP:
		return PROTO_TCP;
	case TRANSPORT_UDP:
		return fits && !in->is_tcp ? PROTO_UDP : PROTO_TCP;
	case TRANSPORT_AUTO:
		break;
	}
	return fits && t->now_us < t->takes_udp_until_us ? PROTO_UDP
							 : PROTO_TCP;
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
				target_fail(t, p, TSTAT_FAIL_TIMEOUT);
				return;
			}
		}
	}
}

static void
take_jobs(struct target *t)
{
	struct pending *p;
	struct job job;

	while (queue_take(&t->jobs, &job)) {
		if (job.in == NULL) {
			give_up(t, job.slot);
			continue;
		}
		p = pending_add(&t->table);
		/* There are as many as there can be jobs. */
		if (p == NULL)
			abort();
		p->in = job.in;
		p->slot = job.slot;
		/* The job may have been queued after this iteration began. */
		p->start_us = mono_first(job.start_us, t->now_us);
		p->answer = job.answer;
		p->proto = proto_for(t, job.in);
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
	pace_set(&t->pace, t->now_us);
	p = TAILQ_FIRST(&t->table.list[PENDING_WAITING]);
	for (; p != NULL && t->table.count[PENDING_SENT] < t->pace.limit;
	     p = next) {
		next = TAILQ_NEXT(p, link);
		if (p->proto == PROTO_TCP && target_tcp_has_room(t, p))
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
	       (p->proto == PROTO_UDP ? UDP_AGAIN_US : t->patience_us);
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
			target_fail(t, p, TSTAT_FAIL_BUSY);
		else if (!target_tcp_try_udp(t, p))
			target_fail(t, p, TSTAT_FAIL_TIMEOUT);
	}
	while ((p = pending_oldest_sent(&t->table)) != NULL &&
	       t->now_us >= p->sent_us + t->timeout_us) {
		if (p->proto == PROTO_TCP &&
		    (t->tcp.received_us < p->sent_us ||
			stream_is_partial(&t->tcp.in))) {
			target_tcp_lose(
			    t, TSTAT_FAIL_TIMEOUT, "nothing comes from it");
			continue;
		}
		target_warn(t, p, TSTAT_FAIL_TIMEOUT, "%s", "");
		target_fail(t, p, TSTAT_FAIL_TIMEOUT);
	}
	while ((p = TAILQ_FIRST(&t->table.list[PENDING_SENT])) != NULL &&
	       t->now_us >= overdue_us(t, p)) {
		/* We ask again for ourselves only. A client repeats its
		 * question itself; and if targets ask each other in a circle,
		 * questions must not multiply there. */
		if (p->proto != PROTO_UDP || p->in->targets != 0 ||
		    !target_is_harmless(p->in) || !target_udp_again(t, p))
			pending_mark_overdue(&t->table, p);
	}
}

uint64_t
target_wait(struct target *t, struct pollfd pfd[TARGET_PFDS])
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
		due = mono_first(due, waits->start_us + t->timeout_us);
		if (t->udp.blocked_until_us > t->now_us)
			due = mono_first(due, t->udp.blocked_until_us);
	}
	if (oldest != NULL)
		due = mono_first(due, oldest->sent_us + t->timeout_us);
	if (sent != NULL)
		due = mono_first(due, overdue_us(t, sent));
	/* An idle connection is closed within a second of its time. */
	if (tcp->state != TCP_CLOSED)
		due = mono_first(due, t->now_us + 1000000);
	return due;
}
