/* SPDX-License-Identifier: ISC */
#include "load.h"

#include <err.h>

#include "lib/base/compat.h"
#include "lib/base/mono.h"
#include "lib/dns/dns.h"
#include "lib/net/sock.h"

#define BUFFER_SIZE (4 * 1024 * 1024)
#define TIMEOUT_NS (2ull * NS_PER_S)

struct load_stats load_stats;

static struct batch batch;

void
flow_init(struct flow *f, const struct load *l, size_t index)
{
	int size = BUFFER_SIZE;

	if (batch.data == NULL)
		batch_init(&batch);
	f->window =
	    l->outstanding / LOAD_FLOWS + (index < l->outstanding % LOAD_FLOWS);
	/* Start each flow at a different message ID. */
	f->next = f->oldest = arc4random();
	f->fd = sock_connect_udp(&l->server, NULL);
	if (f->fd == -1)
		err(1, "connect");
	(void)setsockopt(f->fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof(size));
}

static struct slot *
slot_of(struct flow *f, uint64_t number)
{
	return &f->slots[number % LOAD_SLOTS];
}

static void
release(struct flow *f, struct slot *s)
{
	s->is_busy = false;
	f->busy--;
}

void
flow_expire(struct flow *f, uint64_t now_ns)
{
	for (; f->oldest < f->next; f->oldest++) {
		struct slot *s = slot_of(f, f->oldest);

		if (!s->is_busy)
			continue;
		if (s->sent_ns + TIMEOUT_NS > now_ns)
			return;
		release(f, s);
		load_stats.lost++;
	}
}

static bool
may_begin(const struct flow *f, const struct load *l, uint64_t now_ns)
{
	if (f->next - f->oldest >= LOAD_SLOTS || now_ns >= l->end_ns ||
	    l->next + l->first >= SERIALS_MAX)
		return false;
	return f->busy < f->window;
}

/* Writes and signs the next update. Returns its length. */
static size_t
begin(struct flow *f, struct load *l, uint64_t now_ns, uint8_t *data)
{
	struct slot *s = slot_of(f, f->next);
	size_t len;

	s->serial = l->first + (uint32_t)l->next++;
	s->id = (uint16_t)f->next++;
	s->sent_ns = now_ns;
	s->is_busy = true;
	f->busy++;
	len = load_msg_write(l, data, s->id, s->serial);
	load_stats.sent++;
	return signer_sign(&l->key, data, len, wall_s(), NULL, s->mac);
}

static size_t
fill_datagrams(struct flow *f, struct load *l, uint64_t now_ns)
{
	size_t n = 0;

	while (n < BATCH && may_begin(f, l, now_ns)) {
		batch_put(&batch, n, begin(f, l, now_ns, batch_at(&batch, n)),
		    NULL);
		n++;
	}
	load_stats.failed += n - batch_send(&batch, f->fd, n);
	return n;
}

void
flow_fill(struct flow *f, struct load *l, uint64_t now_ns)
{
	while (fill_datagrams(f, l, now_ns) == BATCH)
		continue;
}

static void
handle_response(struct flow *f, struct load *l, const uint8_t *data, size_t len,
    uint64_t now_ns)
{
	uint16_t id =
	    len < DNS_HEADER_LEN ? 0 : (uint16_t)(data[0] << 8 | data[1]);
	struct slot *s = slot_of(f, id);

	if (len < DNS_HEADER_LEN || !s->is_busy || s->id != id) {
		load_stats.stray++;
		return;
	}
	if ((data[2] & 0x80) == 0 ||
	    !signer_verify(&l->key, data, len, wall_s(), s->mac, NULL)) {
		load_stats.bad++;
		return;
	}
	release(f, s);
	load_stats.responses++;
	load_stats.rcodes[data[3] & 0xf]++;
	load_stats.in_time += now_ns <= l->end_ns;
	if ((data[3] & 0xf) == RCODE_NOERROR)
		(void)bits_set(&l->responses, s->serial);
}

void
flow_receive(struct flow *f, struct load *l)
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
