/* SPDX-License-Identifier: ISC */
/*
 * Simulated targets that accept every update.
 *
 *   sink key,file ...
 *
 * Each target listens on its own UDP and TCP port; the ports are printed. It
 * records the updates that it receives in a bitmap file. On SIGTERM, prints the
 * counters and exits.
 */
#include "sink.h"

#include <err.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/compat.h"
#include "lib/net/sock.h"

#define BUFFER_SIZE (4 * 1024 * 1024)
#define PORT_TRIES 100

static struct sink_target targets[SINK_TARGETS_MAX];
static size_t ntargets;
static struct sink_conn conns[SINK_CONNS_MAX];
static size_t nconns;
static struct batch in, out;
static volatile sig_atomic_t should_exit;

static void
on_signal(int signo)
{
	(void)signo;
	should_exit = 1;
}

static void
close_conn(struct sink_conn *c)
{
	close(c->fd);
	c->fd = -1;
	c->in.start = c->in.end = c->out.start = c->out.end = 0;
}

static void
accept_conn(struct sink_target *t)
{
	struct sink_conn *c = conns;
	struct addr from;
	int fd = sock_accept(t->tcp, &from);

	if (fd == -1)
		return;
	while (c < conns + nconns && c->fd != -1)
		c++;
	if (c == conns + SINK_CONNS_MAX)
		errx(1, "too many connections");
	if (c == conns + nconns) {
		nconns++;
		c->in.cap = STREAM_FRAME_MAX;
		c->out.cap = 16 * STREAM_FRAME_MAX;
		c->in.buf = malloc(c->in.cap);
		c->out.buf = malloc(c->out.cap);
		if (c->in.buf == NULL || c->out.buf == NULL)
			err(1, "out of memory");
	}
	c->fd = fd;
	c->target = t;
}

/* Queues a response, or drops it if the output buffer is full. */
static void
put_frame(struct sink_conn *c, const uint8_t *data, size_t len)
{
	if (stream_has_space(&c->out, len))
		stream_put(&c->out, data, len);
}

static void
serve_udp(struct sink_target *t)
{
	size_t n, i;

	do {
		size_t ready = 0;

		n = batch_receive(&in, t->udp, BATCH, 0);
		for (i = 0; i < n; i++) {
			uint8_t *response = batch_at(&out, ready);
			size_t len = sink_handle_request(t, batch_at(&in, i),
			    batch_len(&in, i), response);

			if (len > 0)
				batch_put(&out, ready++, len, &in.peers[i]);
		}
		(void)batch_send(&out, t->udp, ready);
	} while (n == BATCH);
}

static void
serve_conn(struct sink_conn *c)
{
	enum stream_io io = stream_fill(&c->in, c->fd);
	uint8_t response[SINK_RESPONSE_MAX];
	const uint8_t *data;
	size_t len;

	while ((data = stream_next(&c->in, &len)) != NULL) {
		len = sink_handle_request(c->target, data, len, response);
		if (len > 0)
			put_frame(c, response, len);
	}
	if (io == STREAM_CLOSED || io == STREAM_ERROR ||
	    stream_flush(&c->out, c->fd) == STREAM_ERROR)
		close_conn(c);
}

static size_t
list(struct pollfd *pfd)
{
	size_t i, n = 0;

	for (i = 0; i < ntargets; i++) {
		pfd[n++] =
		    (struct pollfd){.fd = targets[i].udp, .events = POLLIN};
		pfd[n++] =
		    (struct pollfd){.fd = targets[i].tcp, .events = POLLIN};
	}
	for (i = 0; i < nconns; i++) {
		short events = conns[i].out.start < conns[i].out.end
				   ? POLLIN | POLLOUT
				   : POLLIN;

		pfd[n++] = (struct pollfd){.fd = conns[i].fd, .events = events};
	}
	return n;
}

static void
serve(const sigset_t *mask)
{
	struct pollfd pfd[2 * SINK_TARGETS_MAX + SINK_CONNS_MAX];
	size_t i, n;

	while (!should_exit) {
		n = list(pfd);
		if (ppoll(pfd, n, NULL, mask) == -1 && errno != EINTR)
			err(1, "ppoll");
		for (i = 2 * ntargets; i < n; i++) {
			if (pfd[i].fd != -1 && pfd[i].revents != 0)
				serve_conn(&conns[i - 2 * ntargets]);
		}
		for (i = 0; i < ntargets; i++) {
			if (pfd[2 * i].revents != 0)
				serve_udp(&targets[i]);
			if (pfd[2 * i + 1].revents != 0)
				accept_conn(&targets[i]);
		}
	}
}

/* Binds UDP and TCP to the same free port, and prints it. */
static void
listen_both(struct sink_target *t)
{
	int tries = PORT_TRIES, size = BUFFER_SIZE;
	struct addr here = bench_addr("127.0.0.1:1");

	for (;;) {
		addr_set_port(&here, 0);
		t->udp = sock_listen_udp(&here);
		if (t->udp == -1 || sock_local_addr(t->udp, &here) == -1)
			err(1, "cannot listen on UDP");
		t->tcp = sock_listen_tcp(&here);
		if (t->tcp != -1)
			break;
		close(t->udp);
		if (--tries == 0)
			err(1, "cannot listen on TCP");
	}
	(void)setsockopt(t->udp, SOL_SOCKET, SO_RCVBUF, &size, sizeof(size));
	printf("%u%c", addr_port(&here),
	    t == &targets[ntargets - 1] ? '\n' : ' ');
}

int
main(int argc, char **argv)
{
	struct sigaction act = {.sa_handler = on_signal};
	sigset_t term, before;
	size_t i;

	ntargets = (size_t)argc - 1;
	if (ntargets == 0 || ntargets > SINK_TARGETS_MAX)
		errx(2, "usage: sink key,file ...");
	/* Deliver SIGTERM only during ppoll(). */
	sigemptyset(&term);
	sigaddset(&term, SIGTERM);
	if (sigprocmask(SIG_BLOCK, &term, &before) == -1 ||
	    sigaction(SIGTERM, &act, NULL) == -1)
		err(1, "SIGTERM");
	batch_init(&in);
	batch_init(&out);
	for (i = 0; i < ntargets; i++) {
		sink_target_init(&targets[i], argv[i + 1]);
		listen_both(&targets[i]);
	}
	fflush(stdout);
	serve(&before);
	printf("[");
	for (i = 0; i < ntargets; i++)
		sink_target_print(&targets[i], i + 1 == ntargets);
	return 0;
}
