/* SPDX-License-Identifier: ISC */
#include "load.h"

#include <err.h>
#include <errno.h>
#include <string.h>

#include "base/compat.h"
#include "base/mono.h"
#include "dns/dns.h"
#include "net/sock.h"

#define BUFFER_SIZE (4 * 1024 * 1024)
/* Large enough that one delayed response does not block later updates. */
#define SLOTS_MIN 8192
#define SLOTS_MAX 65536
#define CONNECTION_MESSAGES 1000 /* ddns-mux's limit per connection */

struct load_stats load_stats;

static struct batch batch;

static size_t
slots_for(const struct load *l, size_t window)
{
	size_t n = SLOTS_MIN;

	if (l->period_ns != 0)
		return SLOTS_MAX;
	while (n < 4 * window && n < SLOTS_MAX)
		n *= 2;
	return n;
}

static void
open_flow(struct flow *f, const struct load *l)
{
	int size = BUFFER_SIZE;

	f->fd = l->is_tcp ? sock_connect_tcp(&l->server, NULL)
			  : sock_connect_udp(&l->server, NULL);
	if (f->fd == -1)
		err(1, "connect");
	f->is_connecting = l->is_tcp;
	f->sent = 0;
	if (!l->is_tcp)
		(void)setsockopt(
		    f->fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof(size));
	f->in.start = f->in.end = f->out.start = f->out.end = 0;
}

void
flow_init(struct flow *f, const struct load *l, size_t index)
{
	if (batch.data == NULL)
		batch_init(&batch);
	f->window =
	    l->outstanding / l->nflows + (index < l->outstanding % l->nflows);
	f->next_due = index;
	f->nslots = slots_for(l, f->window);
	f->slots = calloc(f->nslots, sizeof(*f->slots));
	/* Start each flow at a different message ID. */
	f->next = f->oldest = arc4random();
	if (l->is_tcp) {
		f->in.cap = STREAM_FRAME_MAX;
		f->out.cap = 16 * STREAM_FRAME_MAX;
		f->in.buf = malloc(f->in.cap);
		f->out.buf = malloc(f->out.cap);
	}
	if (f->slots == NULL ||
	    (l->is_tcp && (f->in.buf == NULL || f->out.buf == NULL)))
		err(1, "out of memory");
	open_flow(f, l);
}

static struct slot *
slot_of(struct flow *f, uint64_t number)
{
	return &f->slots[number & (f->nslots - 1)];
}

static void
release(struct flow *f, struct slot *s)
{
	s->is_busy = false;
	f->busy--;
}

void
flow_expire(struct flow *f, const struct load *l, uint64_t now_ns)
{
	for (; f->oldest < f->next; f->oldest++) {
		struct slot *s = slot_of(f, f->oldest);

		if (!s->is_busy)
			continue;
		if (s->due_ns + l->timeout_ns > now_ns)
			return;
		release(f, s);
		load_stats.lost++;
	}
}

uint64_t
flow_due_ns(const struct flow *f, const struct load *l)
{
	return l->start_ns + f->next_due * l->period_ns;
}

/* Returns the window, which ramps up so that socket buffers do not overflow. */
static size_t
current_window(const struct flow *f, const struct load *l, uint64_t now_ns)
{
	uint64_t since = now_ns - l->start_ns;

	return since >= l->ramp_ns
		   ? f->window
		   : 1 + (size_t)(f->window * since / l->ramp_ns);
}

static bool
may_begin(const struct flow *f, const struct load *l, uint64_t now_ns)
{
	if (f->next - f->oldest >= f->nslots || f->is_connecting ||
	    now_ns >= l->end_ns || l->next + l->first >= SERIALS_MAX)
		return false;
	if (l->is_tcp && (f->sent == CONNECTION_MESSAGES ||
			     !stream_has_space(&f->out, DNS_MSG_MAX)))
		return false;
	if (l->period_ns != 0)
		return flow_due_ns(f, l) <= now_ns &&
		       flow_due_ns(f, l) < l->end_ns;
	return f->busy < current_window(f, l, now_ns);
}

/* Writes and signs the next update. Returns its length. */
static size_t
begin(struct flow *f, struct load *l, uint64_t now_ns, uint8_t *data)
{
	struct slot *s = slot_of(f, f->next);
	const struct signer *key;
	size_t len;

	s->serial = l->first + (uint32_t)l->next++;
	s->id = (uint16_t)f->next++;
	s->due_ns = now_ns;
	s->is_busy = true;
	f->busy++;
	f->sent++;
	if (l->period_ns != 0) {
		s->due_ns = flow_due_ns(f, l);
		bench_hist_add(&load_stats.lateness, now_ns - s->due_ns);
		f->next_due += l->nflows;
	}
	key = &l->keys[s->serial % l->nkeys];
	len = load_msg_write(l, data, s->id, s->serial);
	load_stats.sent++;
	return signer_sign(key, data, len, wall_s(), NULL, s->mac);
}

static size_t
fill_datagrams(struct flow *f, struct load *l, uint64_t now_ns)
{
	size_t n = 0;

	while (n < BATCH && may_begin(f, l, now_ns)) {
		batch_put(
		    &batch, n, begin(f, l, now_ns, batch_at(&batch, n)), NULL);
		n++;
	}
	load_stats.failed += n - batch_send(&batch, f->fd, n);
	return n;
}

static void
flush(struct flow *f)
{
	if (!f->is_connecting && stream_flush(&f->out, f->fd) == STREAM_ERROR)
		err(1, "connection");
}

static void
fill_stream(struct flow *f, struct load *l, uint64_t now_ns)
{
	uint8_t *data = batch_at(&batch, 0);

	while (may_begin(f, l, now_ns))
		stream_put(&f->out, data, begin(f, l, now_ns, data));
	flush(f);
}

void
flow_fill(struct flow *f, struct load *l, uint64_t now_ns)
{
	if (l->is_tcp) {
		fill_stream(f, l, now_ns);
		return;
	}
	while (fill_datagrams(f, l, now_ns) == BATCH)
		continue;
}

static void
handle_response(struct flow *f, const struct load *l, const uint8_t *data,
    size_t len, uint64_t now_ns)
{
	uint16_t id =
	    len < DNS_HEADER_LEN ? 0 : (uint16_t)(data[0] << 8 | data[1]);
	struct slot *s = slot_of(f, id);

	if (len < DNS_HEADER_LEN || !s->is_busy || s->id != id) {
		load_stats.stray++;
		return;
	}
	if ((data[2] & 0x80) == 0 ||
	    !signer_verify(&l->keys[s->serial % l->nkeys], data, len, wall_s(),
		s->mac, NULL)) {
		load_stats.bad++;
		return;
	}
	release(f, s);
	load_stats.responses++;
	load_stats.rcodes[data[3] & 0xf]++;
	load_stats.in_time += now_ns <= l->end_ns;
	bench_hist_add(&load_stats.latency, now_ns - s->due_ns);
	if ((data[3] & 0xf) == RCODE_NOERROR)
		(void)bits_set(
		    (struct bits *)(uintptr_t)&l->responses, s->serial);
}

static void
receive_datagrams(struct flow *f, const struct load *l)
{
	size_t n, i;

	do {
		uint64_t now;

		n = batch_receive(&batch, f->fd, BATCH, 0);
		now = bench_ns();
		for (i = 0; i < n; i++)
			handle_response(f, l, batch_at(&batch, i),
			    batch_len(&batch, i), now);
	} while (n == BATCH);
}

/* Reopens the connection and counts outstanding updates as lost. */
static void
reconnect(struct flow *f, const struct load *l)
{
	for (; f->oldest < f->next; f->oldest++) {
		if (!slot_of(f, f->oldest)->is_busy)
			continue;
		release(f, slot_of(f, f->oldest));
		load_stats.lost++;
	}
	close(f->fd);
	open_flow(f, l);
}

static void
receive_frames(struct flow *f, const struct load *l)
{
	enum stream_io io = stream_fill(&f->in, f->fd);
	uint64_t now = bench_ns();
	const uint8_t *data;
	size_t len;

	while ((data = stream_next(&f->in, &len)) != NULL)
		handle_response(f, l, data, len, now);
	if (io == STREAM_CLOSED || io == STREAM_ERROR ||
	    (f->sent == CONNECTION_MESSAGES && f->busy == 0))
		reconnect(f, l);
}

void
flow_ready(struct flow *f, const struct load *l, short revents)
{
	if (f->is_connecting) {
		errno = sock_error(f->fd);
		if (errno != 0)
			err(1, "connect");
		f->is_connecting = false;
		return;
	}
	if ((revents & POLLOUT) != 0)
		flush(f);
	if ((revents & ~POLLOUT) == 0)
		return;
	if (l->is_tcp)
		receive_frames(f, l);
	else
		receive_datagrams(f, l);
}

short
flow_events(const struct flow *f)
{
	if (f->is_connecting)
		return POLLOUT;
	return f->out.start < f->out.end ? POLLIN | POLLOUT : POLLIN;
}
