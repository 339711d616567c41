/* SPDX-License-Identifier: ISC */
#include "host.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "support.h"
#include "client.h"
#include "lib/net/sock.h"

#define QUEUES (HOST_FDS / 2)
/* Base of the clients' source ports. */
#define CLIENT_PORT 10000

struct reader {
	struct reader *next;
	struct coroutine *thread;
};

/* Queue n is read through descriptor 2 * n and written through 2 * n + 1. */
struct queue_ends {
	bool is_open;
	bool has_ended; /* nothing more is written */
	const struct process *process; /* that opened it, or NULL */
	struct reader *readers; /* every thread that has polled it */
	struct datagram *first, **last;
};

static struct queue_ends queues[QUEUES];

static struct queue_ends *
queue_of(int fd)
{
	must(fd >= 0 && fd < HOST_FDS);
	return &queues[fd / 2];
}

static int
open_queue(void)
{
	unsigned i = 0;

	while (queues[i].is_open) {
		i++;
		must(i < QUEUES);
	}
	queues[i] = (struct queue_ends){.is_open = true,
	    .process = process_current,
	    .last = &queues[i].first};
	return (int)(2 * i);
}

/* Workers of successive generations can poll the same listener. */
static void
wake_readers(const struct queue_ends *q)
{
	const struct reader *r;

	for (r = q->readers; r != NULL; r = r->next)
		process_wake(r->thread);
}

static void
put(struct queue_ends *q, struct datagram *d)
{
	*q->last = d;
	q->last = &d->next;
	wake_readers(q);
}

/* Dequeues a datagram. Returns NULL and sets errno if there is none. */
static struct datagram *
take(struct queue_ends *q)
{
	struct datagram *d = q->first;

	if (d == NULL) {
		errno = EAGAIN;
		return NULL;
	}
	q->first = d->next;
	if (d->next == NULL)
		q->last = &q->first;
	return d;
}

void
host_drain(int fd)
{
	while (take(queue_of(fd)) != NULL)
		continue;
}

void
host_abandon(const struct process *p)
{
	unsigned i;

	for (i = 0; i < QUEUES; i++) {
		if (queues[i].process == p)
			queues[i].is_open = false;
	}
}

void
host_reset(void)
{
	memset(queues, 0, sizeof(queues));
}

short
host_ready(int fd, short events)
{
	struct queue_ends *q = queue_of(fd);
	struct reader *r = q->readers;

	while (r != NULL && r->thread != process_thread)
		r = r->next;
	if (r == NULL) {
		r = process_alloc(sizeof(*r));
		*r = (struct reader){q->readers, process_thread};
		q->readers = r;
	}
	return q->first != NULL || q->has_ended ? events & POLLIN : 0;
}

/* ---- pipes */

int
sock_pipe(int fds[2])
{
	fds[0] = open_queue();
	fds[1] = fds[0] + 1;
	return 0;
}

int
sock_packet_pair(int fds[2])
{
	return sock_pipe(fds);
}

void
host_close(int fd)
{
	struct queue_ends *q = queue_of(fd);

	if (fd % 2 != 0) {
		q->has_ended = true;
		wake_readers(q);
		return;
	}
	host_drain(fd);
	q->is_open = false;
}

/* The workers' reports are discarded. */
ssize_t
sock_write(int fd, const void *data, size_t len)
{
	if (fd != -1)
		put(queue_of(fd), net_datagram(data, len));
	return (ssize_t)len;
}

ssize_t
sock_read(int fd, void *data, size_t len)
{
	struct queue_ends *q = queue_of(fd);
	struct datagram *d = take(q);

	if (d == NULL)
		return q->has_ended ? 0 : -1;
	if (d->len < len)
		len = d->len;
	memcpy(data, d->data, len);
	return (ssize_t)len;
}

bool
sock_send_packet(int fd, const void *data, size_t len)
{
	put(queue_of(fd), net_datagram(data, len));
	return true;
}

bool
sock_receive_packet(int fd, void *data, size_t cap, size_t *len)
{
	struct datagram *d = take(queue_of(fd));

	if (d == NULL)
		return false;
	must(d->len <= cap);
	*len = d->len;
	memcpy(data, d->data, d->len);
	return true;
}

/* ---- clients */

int
host_listen(void)
{
	return open_queue();
}

void
host_arrive(int fd, unsigned op, const uint8_t *data, size_t len)
{
	struct datagram *d = net_datagram(data, len);

	d->op = op;
	put(queue_of(fd), d);
}

ssize_t
host_receive(int fd, void *data, size_t cap, struct dgram_peer *peer)
{
	struct datagram *d = take(queue_of(fd));

	if (d == NULL)
		return -1;
	peer->remote = client_address(d->op, (uint16_t)(CLIENT_PORT + d->op));
	peer->local = (struct addr){0};
	must(d->len <= cap);
	memcpy(data, d->data, d->len);
	return (ssize_t)d->len;
}

bool
host_send(const void *data, size_t len, const struct dgram_peer *peer)
{
	client_receive(addr_port(&peer->remote) - CLIENT_PORT, data, len);
	return true;
}

/* ---- stubs that must not be called */

#define NEVER(result, name, ...) \
	result name(__VA_ARGS__) \
	{ \
		abort(); \
	}

#pragma GCC diagnostic ignored "-Wunused-parameter"

NEVER(int, sock_listen_udp, const struct addr *local)
NEVER(int, sock_listen_tcp, const struct addr *local)
NEVER(int, sock_local_addr, int fd, struct addr *out)
NEVER(bool, sock_restore_listener, int fd, bool is_tcp)
NEVER(int, sock_connect_unix, const char *path, int type)
NEVER(int, sock_accept, int fd, struct addr *from)
NEVER(int, sock_set_flags, int fd)
NEVER(int, sock_shutdown_write, int fd)
