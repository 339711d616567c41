/* SPDX-License-Identifier: ISC */
/* Copies by UDP, to a target that takes no connections or is set to it. */
#include "target/target_internal.h"

#include <errno.h>
#include <string.h>

#include "net/sock.h"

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

void
target_udp_close(struct target *t)
{
	if (t->udp.fd != -1)
		sock_close(t->udp.fd);
	t->udp.fd = -1;
}

bool
target_udp_again(struct target *t, struct pending *p)
{
	if (p->times_sent == TRIES)
		return false;
	pending_wait(&t->table, p);
	return true;
}

/* An ICMP error, which anybody can send: a copy goes on waiting for its answer,
 * and whoever only asks whether somebody is there asks again. */
static void
handle_icmp_error(struct target *t, int error)
{
	struct pending *p = TAILQ_FIRST(&t->table.list[PENDING_SENT]), *next;

	target_warn(t, NULL, TSTAT_FAIL_ICMP, "%s", strerror(error));
	for (; p != NULL; p = next) {
		next = TAILQ_NEXT(p, link);
		if (p->proto == PROTO_UDP && target_is_harmless(p->in) &&
		    !target_udp_again(t, p))
			target_fail(t, p, TSTAT_FAIL_ICMP);
	}
}

void
target_udp_send(struct target *t, struct pending *p)
{
	struct target_udp *udp = &t->udp;
	uint8_t *octets = burst_room(&udp->out);
	size_t len;

	if (octets == NULL) {
		target_udp_flush(t);
		octets = burst_room(&udp->out);
	}
	if (t->table.awaited[PROTO_UDP] == 0 &&
	    t->now_us - udp->opened_us >= PORT_AGE_US)
		target_udp_close(t);
	if (udp->fd == -1) {
		udp->fd =
		    sock_connect_udp(&t->target->addr, &t->target->source);
		udp->opened_us = t->now_us;
	}
	if (udp->fd == -1) {
		target_warn(t, p, TSTAT_FAIL_LOCAL, "%s", strerror(errno));
		target_fail(t, p, TSTAT_FAIL_LOCAL);
		return;
	}
	len = target_prepare(t, p, octets);
	if (len == 0)
		return;
	udp->out_of[udp->out.count] = p;
	burst_add(&udp->out, len);
}

void
target_udp_flush(struct target *t)
{
	struct target_udp *udp = &t->udp;
	size_t i = 0, left;
	int n;

	while (i < udp->out.count) {
		n = burst_send(udp->fd, &udp->out, i, NULL);
		/* An error may stand for an earlier datagram: then this one
		 * has not been sent, and is worth a second try. */
		if (n == -1 && !sock_is_transient(errno))
			n = burst_send(udp->fd, &udp->out, i, NULL);
		if (n == -1 && sock_is_transient(errno)) {
			udp->blocked_until_us = t->now_us + RETRY_US;
			break;
		}
		if (n == -1) {
			target_warn(t, udp->out_of[i], TSTAT_FAIL_ICMP, "%s",
			    strerror(errno));
			target_fail(t, udp->out_of[i++], TSTAT_FAIL_ICMP);
		}
		for (; n > 0; n--, i++)
			target_count(t, TSTAT_SENT_UDP);
	}
	/* Those that the system did not take wait, in the same order. */
	for (left = udp->out.count; left > i; left--)
		pending_wait(&t->table, udp->out_of[left - 1]);
	burst_clear(&udp->out);
}

void
target_udp_ready(struct target *t)
{
	struct target_udp *udp = &t->udp;
	int n, i, taken = 0;

	do {
		n = burst_receive(udp->fd, &udp->in, NULL);
		if (n == -1 && !sock_is_transient(errno))
			handle_icmp_error(t, errno);
		for (i = 0; i < n; i++)
			(void)target_answered(
			    t, PROTO_UDP, udp->in.octets[i], udp->in.lens[i]);
		if (n > 0 && !t->tcp.is_taken)
			t->takes_udp_until_us = t->now_us + UDP_ONLY_US;
		taken += n;
	} while (n == (int)burst_max && taken < RECEIVE_AT_ONCE);
}
