/* SPDX-License-Identifier: ISC */
#include "net.h"

#include <sys/types.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "support.h"
#include "host.h"
#include "lib/net/dgram.h"
#include "lib/net/sock.h"
#include "server.h"

#define EVENTS 262144
#define FIRST_FD HOST_FDS

struct event {
	uint64_t at_us;
	uint64_t order;
	void (*act)(void *who, uint64_t arg);
	void *who;
	uint64_t arg;
};

struct clock clock_now;
struct net net;

static struct event heap[EVENTS]; /* a heap */
static struct conn *conns[CONNS];

/* ---- the clock */

void
clock_reset(void)
{
	/* Start above 0, which the product uses for "unset". */
	clock_now = (struct clock){.now_us = 1000000};
}

static bool
is_before(const struct event *a, const struct event *b)
{
	return a->at_us < b->at_us ||
	       (a->at_us == b->at_us && a->order < b->order);
}

void
clock_at(uint64_t at_us, void (*act)(void *, uint64_t), void *who, uint64_t arg)
{
	struct event e = {at_us, clock_now.order++, act, who, arg};
	size_t at = clock_now.count++;

	must(at < EVENTS && at_us >= clock_now.now_us);
	for (; at > 0 && is_before(&e, &heap[(at - 1) / 2]); at = (at - 1) / 2)
		heap[at] = heap[(at - 1) / 2];
	heap[at] = e;
}

bool
clock_step(uint64_t until_us)
{
	struct event first = heap[0], last;
	size_t at = 0, child;

	if (clock_now.count == 0 || first.at_us > until_us) {
		clock_now.now_us = until_us;
		return false;
	}
	last = heap[--clock_now.count];
	while ((child = 2 * at + 1) < clock_now.count) {
		if (child + 1 < clock_now.count &&
		    is_before(&heap[child + 1], &heap[child]))
			child++;
		if (!is_before(&heap[child], &last))
			break;
		heap[at] = heap[child];
		at = child;
	}
	heap[at] = last;
	clock_now.now_us = first.at_us;
	first.act(first.who, first.arg);
	return true;
}

/* ---- connections */

struct conn *
net_conn(unsigned i)
{
	return conns[i];
}

void
net_reset(void)
{
	net = (struct net){0};
}

static uint64_t
delay(void)
{
	return net.delay_us + below((unsigned)net.delay_us);
}

static struct conn *
open_conn(const struct addr *remote, bool is_udp)
{
	struct conn *c;

	must(net.nconns < CONNS);
	c = conns[net.nconns++] = process_alloc(sizeof(*c));
	c->up.cut_at = c->down.cut_at = UINT32_MAX;
	c->is_udp = is_udp;
	c->is_open = true;
	c->process = process_current;
	c->server = server_at(addr_port(remote));
	c->used_us = clock_now.now_us;
	return c;
}

static struct conn *
conn_of(int fd)
{
	must(fd >= FIRST_FD && (unsigned)fd - FIRST_FD < net.nconns);
	must(conns[fd - FIRST_FD]->is_open);
	return conns[fd - FIRST_FD];
}

static void
wake(const struct conn *c)
{
	if (c->is_open)
		process_wake(c->waiter);
}

static void
connected(void *who, uint64_t arg)
{
	struct conn *c = who;

	(void)arg;
	if (!c->is_open)
		return;
	switch (server_link(c->server, c->process->host, true)) {
	case LINK_SILENT:
		/* The kernel retransmits the SYN. */
		clock_at(clock_now.now_us + 1000000, connected, c, 0);
		return;
	case LINK_REJECTING:
		c->error = ECONNREFUSED;
		c->is_gone = true;
		break;
	case LINK_GOOD:
		break;
	}
	c->is_connected = true;
	wake(c);
}

int
sock_connect_tcp(const struct addr *remote, const struct addr *source)
{
	struct conn *c;

	(void)source;
	if (server_link(server_at(addr_port(remote)), process_current->host,
		true) != LINK_GOOD &&
	    percent(10)) {
		errno = EHOSTUNREACH;
		return -1;
	}
	c = open_conn(remote, false);
	clock_at(clock_now.now_us + 2 * delay(), connected, c, 0);
	return FIRST_FD + (int)net.nconns - 1;
}

int
sock_connect_udp(const struct addr *remote, const struct addr *source)
{
	struct conn *c = open_conn(remote, true);

	(void)source;
	c->is_connected = true;
	return FIRST_FD + (int)net.nconns - 1;
}

/* Event argument for the end of a stream, as opposed to a data offset. */
#define END_AT(end) (UINT64_C(1) << 40 | (end))

static void
arrive(struct conn *c, struct flow *f, uint64_t arg)
{
	if (server_link(c->server, c->process->host, false) == LINK_SILENT)
		c->is_stalled = true;
	else if (arg >= END_AT(0))
		f->end = (enum flow_end)(arg - END_AT(0));
	else if (arg > f->arrived && f->end == FLOW_OPEN)
		f->arrived = arg < f->cut_at ? (uint32_t)arg : f->cut_at;
}

static void move(struct conn *c, struct flow *f, uint64_t arg);

static void
arrive_up(void *who, uint64_t arg)
{
	struct conn *c = who;

	arrive(c, &c->up, arg);
	/* Some servers still read part of the data after a reset. */
	if (c->up.end == FLOW_RESET && percent(70))
		c->up.read = c->up.arrived;
	if (!c->is_gone)
		server_wake(c);
	else if (c->is_open && c->down.end == FLOW_OPEN)
		move(c, &c->down, END_AT(FLOW_RESET));
}

static void
arrive_down(void *who, uint64_t arg)
{
	struct conn *c = who;

	arrive(c, &c->down, arg);
	if (c->down.end == FLOW_RESET && c->error == 0)
		c->error = ECONNRESET;
	wake(c);
}

static void
move(struct conn *c, struct flow *f, uint64_t arg)
{
	uint64_t at_us = clock_now.now_us + delay();

	if (arg >= END_AT(0))
		f->sent_end = (enum flow_end)(arg - END_AT(0));
	/* In order. */
	if (at_us < f->last_us)
		at_us = f->last_us;
	f->last_us = at_us;
	clock_at(at_us, f == &c->up ? arrive_up : arrive_down, c, arg);
}

static void
grow(struct flow *f)
{
	uint32_t size = f->size == 0 ? 512 : 4 * f->size, i;
	uint8_t *data = process_alloc(size);

	for (i = f->read; i < f->written; i++)
		data[i & (size - 1)] = f->data[i & (f->size - 1)];
	f->data = data;
	f->size = size;
}

static size_t
put(struct conn *c, struct flow *f, const uint8_t *data, size_t len)
{
	size_t unread = f->written - f->read, i, n;

	if (f == &c->up && len > FLOW_CAPACITY - unread)
		len = FLOW_CAPACITY - unread;
	while (unread + len > f->size)
		grow(f);
	for (i = 0; i < len; i += n) {
		size_t at = (f->written + i) & (f->size - 1);

		n = smaller(len - i, f->size - at);
		memcpy(f->data + at, data + i, n);
	}
	f->written += (uint32_t)len;
	f->writes[f->nwrites % WRITES].end = f->written;
	f->writes[f->nwrites++ % WRITES].at_us = clock_now.now_us;
	if (len > 0)
		move(c, f, f->written);
	return len;
}

static size_t
get(struct flow *f, uint8_t *data, size_t cap)
{
	size_t len = f->arrived - f->read, i, n;

	if (len > cap)
		len = cap;
	for (i = 0; i < len; i += n) {
		size_t at = (f->read + i) & (f->size - 1);

		n = smaller(len - i, f->size - at);
		memcpy(data + i, f->data + at, n);
	}
	f->read += (uint32_t)len;
	return len;
}

short
net_ready(int fd, short events)
{
	struct conn *c;
	int ready = 0;

	if (fd < FIRST_FD)
		return fd == -1 ? 0 : host_ready(fd, events);
	c = conn_of(fd);
	c->waiter = process_thread;
	if (c->is_udp)
		return c->received != NULL || c->error != 0 ? events & POLLIN
							    : 0;
	if (!c->is_connected)
		return 0;
	if (c->error != 0)
		ready |= POLLERR | POLLIN | POLLOUT;
	if (c->down.arrived != c->down.read || c->down.end != FLOW_OPEN)
		ready |= POLLIN;
	if (c->up.written - c->up.read < FLOW_CAPACITY)
		ready |= POLLOUT;
	return (short)(ready & (events | POLLERR));
}

int
sock_error(int fd)
{
	struct conn *c = conn_of(fd);
	int error = c->error;

	c->error = 0;
	return error;
}

ssize_t
sock_send(int fd, const void *data, size_t len)
{
	struct conn *c = conn_of(fd);
	size_t n;

	if (c->error != 0 || c->down.end == FLOW_RESET) {
		errno = c->error != 0 ? c->error : EPIPE;
		return -1;
	}
	/* Simulate a short write. */
	if (len > 1 && percent(2))
		len = 1 + below((unsigned)len - 1);
	n = put(c, &c->up, data, len);
	if (n > 0 && c->server->cuts > 0 && percent(c->server->cuts)) {
		trace("  this connection to target %u is cut",
		    c->server->index);
		net_cut(c);
	}
	if (n == 0)
		errno = EAGAIN;
	return n == 0 ? -1 : (ssize_t)n;
}

ssize_t
sock_receive(int fd, void *data, size_t cap)
{
	struct conn *c = conn_of(fd);
	size_t n = get(&c->down, data, cap);

	if (n > 0)
		return (ssize_t)n;
	if (c->error == 0 && c->down.end == FLOW_CLOSED)
		return 0;
	errno = c->error != 0 ? c->error : EAGAIN;
	return -1;
}

/* Closes the product's side of a connection. */
static void
leave(struct conn *c, enum flow_end how)
{
	if (!c->is_open || c->is_udp || c->is_gone) {
		c->is_open = false;
		return;
	}
	c->is_open = false;
	/* On a reset, the kernel discards unsent data. */
	if (how == FLOW_RESET &&
	    server_link(c->server, c->process->host, false) == LINK_SILENT)
		c->up.cut_at = c->up.arrived;
	move(c, &c->up, END_AT(how));
}

void
sock_close(int fd)
{
	if (fd < FIRST_FD)
		host_close(fd);
	else
		leave(conn_of(fd), FLOW_CLOSED);
}

void
sock_abort(int fd)
{
	leave(conn_of(fd), FLOW_RESET);
}

void
net_abandon(const struct process *p, bool has_power)
{
	unsigned i;

	for (i = 0; i < net.nconns; i++) {
		struct conn *c = conns[i];

		if (c->process != p || !c->is_open)
			continue;
		if (has_power)
			leave(c, percent(80) ? FLOW_CLOSED : FLOW_RESET);
		c->is_open = false;
	}
}

/* Stalled data arrives with the next retransmission, after a backoff. */
void
net_resume(struct server *s, uint64_t was_down_us)
{
	unsigned i;

	for (i = 0; i < net.nconns; i++) {
		struct conn *c = conns[i];
		struct flow *flows[] = {&c->up, &c->down};
		unsigned k;

		if (c->server != s || !c->is_stalled)
			continue;
		c->is_stalled = false;
		for (k = 0; k < 2; k++) {
			struct flow *f = flows[k];

			f->last_us =
			    clock_now.now_us + draw() % (was_down_us + 1);
			move(c, f, f->written);
			if (f->sent_end != FLOW_OPEN)
				move(c, f, END_AT(f->sent_end));
		}
	}
}

/* ---- for the server */

bool
net_is_used(const struct conn *c, const struct server *s)
{
	return c->server == s && !c->is_udp && !c->is_gone && c->is_open;
}

static size_t
next_len(const struct flow *f)
{
	return (size_t)f->data[f->read & (f->size - 1)] << 8 |
	       f->data[(f->read + 1) & (f->size - 1)];
}

bool
net_has_message(const struct conn *c)
{
	const struct flow *f = &c->up;

	return f->arrived - f->read >= 2 &&
	       f->arrived - f->read >= 2 + next_len(f);
}

size_t
net_read_message(struct conn *c, uint8_t *data, size_t cap)
{
	size_t len;
	unsigned i;

	if (!net_has_message(c))
		return 0;
	len = next_len(&c->up);
	must(len <= cap);
	if (c->up.written - c->up.read == FLOW_CAPACITY)
		wake(c);
	c->up.read += 2;
	(void)get(&c->up, data, len);
	for (i = c->up.nwrites; i > 0 && i + WRITES > c->up.nwrites; i--) {
		if (c->up.writes[(i - 1) % WRITES].end < c->up.read)
			break;
		c->sent_us = c->up.writes[(i - 1) % WRITES].at_us;
	}
	return len;
}

void
net_answer(struct conn *c, const uint8_t *data, size_t len)
{
	uint8_t prefix[2] = {(uint8_t)(len >> 8), (uint8_t)len};

	if (c->is_gone || !c->is_open)
		return;
	must(put(c, &c->down, prefix, 2) == 2);
	must(put(c, &c->down, data, len) == len);
}

void
net_close(struct conn *c, enum flow_end how)
{
	if (c->is_gone)
		return;
	c->is_gone = true;
	/* A reset overtakes the responses in flight. */
	if (how == FLOW_RESET)
		c->down.last_us = 0;
	move(c, &c->down, END_AT(how));
}

static void
arrive_after_all(void *who, uint64_t arg)
{
	struct conn *c = who;

	(void)arg;
	c->up.cut_at = UINT32_MAX;
	arrive_up(c, c->up.written);
}

/* Signals the close to the product before a busy server has read its data. */
static void
cut_early(struct conn *c)
{
	uint64_t late_us = clock_now.now_us + about(1000000);

	c->up.cut_at = c->up.arrived;
	clock_at(late_us, arrive_after_all, c, 0);
	c->up.last_us = late_us + 1;
	move(c, &c->down, END_AT(FLOW_RESET));
}

void
net_cut(struct conn *c)
{
	struct flow *flows[] = {&c->up, &c->down};
	unsigned i;

	if (percent(50)) {
		cut_early(c);
		return;
	}
	for (i = 0; i < 2; i++) {
		struct flow *f = flows[i];

		f->cut_at = f->arrived + below(f->written - f->arrived + 1);
		move(c, f, END_AT(percent(50) ? FLOW_CLOSED : FLOW_RESET));
	}
}

/* ---- datagrams */

struct datagram *
net_datagram(const void *data, size_t len)
{
	struct datagram *d = process_alloc(sizeof(*d) + len);

	d->sent_us = clock_now.now_us;
	d->len = len;
	memcpy(d->data, data, len);
	return d;
}

static void
datagram_up(void *who, uint64_t arg)
{
	struct datagram *d = who;

	(void)arg;
	switch (server_link(d->conn->server, d->conn->process->host, false)) {
	case LINK_GOOD:
		server_receive(d->conn->server, d);
		return;
	case LINK_REJECTING:
		d->conn->error = ECONNREFUSED;
		wake(d->conn);
		break;
	case LINK_SILENT:
		break;
	}
}

static void
datagram_down(void *who, uint64_t arg)
{
	struct datagram *d = who, **last = &d->conn->received;

	(void)arg;
	if (!d->conn->is_open ||
	    server_link(d->conn->server, d->conn->process->host, false) ==
		LINK_SILENT)
		return;
	while (*last != NULL)
		last = &(*last)->next;
	*last = d;
	wake(d->conn);
}

static void
transmit(struct conn *c, const uint8_t *data, size_t len,
    void (*arrives)(void *, uint64_t))
{
	unsigned copies = percent(net.lost) ? 0 : 1u + percent(net.duplicated);

	while (copies-- > 0) {
		uint64_t at_us = clock_now.now_us + delay();
		struct datagram *d = net_datagram(data, len);

		d->conn = c;
		if (percent(net.late))
			at_us += about(300000);
		clock_at(at_us, arrives, d, 0);
	}
}

void
net_answer_udp(struct conn *c, const uint8_t *data, size_t len)
{
	transmit(c, data, len, datagram_down);
}

ssize_t
dgram_receive(int fd, void *data, size_t cap, struct dgram_peer *peer)
{
	struct datagram *d;
	struct conn *c;

	if (fd < FIRST_FD)
		return host_receive(fd, data, cap, peer);
	c = conn_of(fd);
	if (c->error != 0) {
		errno = sock_error(fd);
		return -1;
	}
	d = c->received;
	if (d == NULL) {
		errno = EAGAIN;
		return -1;
	}
	c->received = d->next;
	must(d->len <= cap);
	memcpy(data, d->data, d->len);
	return (ssize_t)d->len;
}

bool
dgram_send(int fd, const void *data, size_t len, const struct dgram_peer *peer)
{
	struct conn *c;

	if (fd < FIRST_FD)
		return host_send(data, len, peer);
	c = conn_of(fd);
	if (c->error != 0) {
		errno = sock_error(fd);
		return false;
	}
	if (percent(1)) {
		errno = ENOBUFS;
		return false;
	}
	transmit(c, data, len, datagram_up);
	return true;
}

/* ---- remaining functions of sock.h */

void
sock_quickack(int fd)
{
	(void)fd;
}

bool
sock_is_transient(int error)
{
	return error == EAGAIN || error == ENOBUFS;
}
