/* SPDX-License-Identifier: ISC */
#include "sync/io/session.h"

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>

#include "lib/base/mono.h"
#include "lib/dns/text.h"
#include "lib/net/sock.h"
#include "lib/net/stream.h"

/* Limits of a transfer, in units of the target's timeout_ms: a server may read
 * the whole zone before it responds. */
#define TRANSFER_IDLE 12
#define TRANSFER_DURATION 720
#define OVERDUE_US 1000000 /* plus a microsecond per byte received */
#define REUSE_US 1000000 /* servers close connections that are idle longer */
#define ABORT_CHECK_US 100000

struct session_conn {
	struct addr addr;
	int fd; /* -1: closed */
	uint64_t active_us; /* last progress */
	uint64_t start_us; /* of the request */
	uint64_t received; /* bytes of the transfer */
	struct hmac *hmac;
	struct xfr_in xfr;
	struct stream_in in;
	struct stream_out out;
	uint8_t in_buf[2 * STREAM_FRAME_MAX];
	uint8_t out_buf[STREAM_FRAME_MAX];
};

struct session *
session_new(const struct conf *conf, struct addr_table *addrs)
{
	struct session *s = calloc(1, sizeof(*s));
	bool ok = true;
	size_t t;

	if (s == NULL)
		return NULL;
	s->conf = conf;
	s->addrs = addrs;
	s->timeout_max_ms = UINT_MAX;
	atomic_init(&s->usable, UINT32_MAX);
	s->conns = calloc(conf->ntargets, sizeof(*s->conns));
	for (t = 0; s->conns != NULL && t < conf->ntargets; t++) {
		s->conns[t].fd = -1;
		ok &= conf_tsig_hmac(&conf->targets[t].tsig, &s->conns[t].hmac);
	}
	if (s->conns != NULL && ok)
		return s;
	session_free(s);
	return NULL;
}

static void
disconnect(struct session_conn *c)
{
	if (c->fd != -1)
		sock_close(c->fd);
	c->fd = -1;
}

void
session_free(struct session *s)
{
	size_t t;

	if (s == NULL)
		return;
	for (t = 0; s->conns != NULL && t < s->conf->ntargets; t++) {
		disconnect(&s->conns[t]);
		hmac_free(s->conns[t].hmac);
	}
	free(s->conns);
	free(s);
}

void
session_begin(struct session *s, const struct name *zone, uint32_t targets)
{
	size_t t;

	s->zone = zone;
	s->targets = targets;
	s->was_overdue = false;
	s->abandoned = 0;
	memset(s->errors, 0, sizeof(s->errors));
	for (t = 0; t < s->conf->ntargets; t++) {
		struct addr addr = addr_table_get(s->addrs, t);

		if (!addr_eq(&addr, &s->conns[t].addr))
			disconnect(&s->conns[t]);
		s->conns[t].addr = addr;
	}
}

void
session_disconnect(struct session *s)
{
	size_t t;

	for (t = 0; t < s->conf->ntargets; t++)
		disconnect(&s->conns[t]);
}

void
session_fail(struct session *s, size_t target, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(s->errors[target], SESSION_ERROR_SIZE, fmt, ap);
	va_end(ap);
	s->targets &= ~target_bit(target);
	disconnect(&s->conns[target]);
}

void
session_sleep(struct session *s, uint64_t duration_us)
{
	uint64_t until_us = mono_us() + duration_us;

	while (mono_us() < until_us && (s->targets & s->usable) != 0)
		sock_poll(
		    NULL, 0, mono_min(until_us, mono_us() + ABORT_CHECK_US));
}

bool
session_delays_urgent_work(struct session *s)
{
	return s->must_yield != NULL && s->must_yield(s->arg, 0, s->targets);
}

/* Queues len bytes of s->signed_request, and connects if necessary. */
static void
send_request(struct session *s, size_t target, size_t len)
{
	const struct conf_target *conf = &s->conf->targets[target];
	struct session_conn *c = &s->conns[target];

	if (len == 0) {
		session_fail(s, target, "cannot sign the request");
		return;
	}
	if (c->addr.sa.sa_family == AF_UNSPEC) {
		session_fail(s, target, "%s has no usable address", conf->host);
		return;
	}
	if (mono_us() - c->active_us >= REUSE_US)
		disconnect(c);
	c->active_us = c->start_us = mono_us();
	c->received = 0;
	c->xfr.state = XFR_REQUESTED; /* the previous transfer is over */
	c->in = (struct stream_in){.buf = c->in_buf, .cap = sizeof(c->in_buf)};
	c->out =
	    (struct stream_out){.buf = c->out_buf, .cap = sizeof(c->out_buf)};
	(void)stream_put(&c->out, s->signed_request, len);
	if (c->fd == -1)
		c->fd = sock_connect_tcp(&c->addr, &conf->source_address);
	if (c->fd == -1)
		session_fail(s, target, "TCP: %s", strerror(errno));
}

static void
handle_ready(struct session *s, size_t target)
{
	struct session_conn *c = &s->conns[target];
	enum stream_io io = STREAM_ERROR;

	errno = sock_error(c->fd);
	if (errno == 0)
		io = c->out.start < c->out.end ? stream_flush(&c->out, c->fd)
					       : stream_fill(&c->in, c->fd);
	if (io == STREAM_ERROR)
		session_fail(s, target, "TCP: %s", strerror(errno));
	else if (io == STREAM_CLOSED && c->xfr.state == XFR_STARTED)
		session_fail(s, target,
		    "AXFR aborted by the server; see its log. For large "
		    "records "
		    "in PowerDNS, set workaround-11804=yes (4.8 or later); for "
		    "malformed ones, run \"pdnsutil check-zone\"");
	else if (io == STREAM_CLOSED)
		session_fail(s, target, "connection closed by the server");
	else if (c->out.start == c->out.end)
		sock_quickack(c->fd); /* PowerDNS uses Nagle's algorithm */
	c->active_us = mono_us();
}

/* Polls once, and sends or receives. Both limits are in units of timeout_ms. */
static void
poll_targets(struct session *s, uint32_t targets, unsigned max_idle,
    unsigned max_duration)
{
	struct pollfd pfds[CONF_TARGETS_MAX], *pfd = pfds;
	uint64_t now_us;
	size_t t;

	TARGETS_FOREACH (t, targets) {
		const struct session_conn *c = &s->conns[t];

		*pfd++ = (struct pollfd){.fd = c->fd,
		    .events = c->out.start < c->out.end ? POLLOUT : POLLIN};
	}
	sock_poll(pfds, (size_t)(pfd - pfds), mono_us() + ABORT_CHECK_US);
	now_us = mono_us();
	pfd = pfds;
	TARGETS_FOREACH (t, targets) {
		const struct session_conn *c = &s->conns[t];
		uint64_t unit_us =
		    UINT64_C(1000) *
		    mono_min(s->conf->targets[t].timeout_ms, s->timeout_max_ms);
		uint64_t idle_us =
		    c->out.sent > 0 ? max_idle * unit_us : unit_us;
		bool is_ready = pfd++->revents != 0;

		if (!targets_contain(s->usable, t))
			session_fail(s, t, "down or disabled");
		else if (c->active_us - c->start_us >= max_duration * unit_us)
			session_fail(
			    s, t, "timeout while receiving its response");
		else if (is_ready)
			handle_ready(s, t);
		else if (now_us - c->active_us >= idle_us)
			session_fail(s, t, "timeout");
	}
}

struct builder *
session_request(struct session *s, unsigned opcode)
{
	builder_init(&s->builder, s->request, opcode, s->zone, TYPE_SOA);
	return &s->builder;
}

bool
session_accepts_response(const struct forward_response *response)
{
	if (response->kind == FORWARD_VALID)
		return true;
	return response->cause == TSTAT_UNSIGNED &&
	       (response->rcode == RCODE_NOTAUTH ||
		   response->rcode == RCODE_REFUSED);
}

int
session_exchange(struct session *s, size_t target)
{
	struct forward_state sent = {
	    .id = (uint16_t)arc4random(), .time_signed = wall_s()};
	struct session_conn *c = &s->conns[target];
	struct request request;
	struct forward_context expected = {&request,
	    &s->conf->targets[target].tsig, c->hmac, &sent, sent.time_signed};
	struct forward_response response;

	if (!targets_contain(s->targets, target))
		return SESSION_FAILED;
	if (!metadata_end_request(&s->builder, &request))
		return SESSION_TOO_LARGE;
	send_request(s, target,
	    forward_write(
		&request, expected.tsig, c->hmac, &sent, s->signed_request));
	do {
		if (!targets_contain(s->targets, target))
			return SESSION_FAILED;
		poll_targets(s, target_bit(target), 1, 1);
	} while ((s->response = stream_next(&c->in, &s->response_len)) == NULL);

	forward_check_response(
	    &expected, s->response, s->response_len, &response);
	if (!session_accepts_response(&response)) {
		session_fail(s, target,
		    "invalid response (%s); check the key and the clock",
		    rcode_text(response.rcode));
		return SESSION_FAILED;
	}
	if (response.kind != FORWARD_VALID) {
		disconnect(c);
		s->response_len = 0;
	}
	return (int)response.rcode;
}

bool
session_query_soa(
    struct session *s, size_t target, struct rr *soa, uint32_t *serial)
{
	int rcode;

	(void)session_request(s, OPCODE_QUERY);
	rcode = session_exchange(s, target);
	if (rcode < 0)
		return false;
	if (msg_find_soa(s->response, s->response_len, soa, serial))
		return true;
	if (rcode == RCODE_NOTAUTH)
		session_fail(s, target,
		    "our key is rejected (NOTAUTH); check its name and secret, "
		    "and the clock");
	else
		session_fail(s, target,
		    "no SOA record (%s); check that the zone exists there, and "
		    "that our key may query it",
		    rcode_text((unsigned)rcode));
	return false;
}

enum msg_answer
session_query(struct session *s, size_t target, const struct name *name,
    uint16_t type, struct rr *rr)
{
	builder_init(&s->builder, s->request, OPCODE_QUERY, name, type);
	if (session_exchange(s, target) < 0)
		return MSG_ANSWER_FAILED;
	return msg_find_answer(s->response, s->response_len, rr);
}

bool
session_query_marker(struct session *s, size_t target, struct marker *marker)
{
	struct name owner = metadata_owner(s->zone, NULL);
	struct rr rr;

	return session_query(s, target, &owner, TYPE_TXT, &rr) ==
		   MSG_ANSWER_FOUND &&
	       metadata_parse_marker(rr.rdata, marker);
}

/* Fails a target whose records the comparison could not keep. */
static void
fail_comparison(struct session *s, size_t target, const struct diff *d)
{
	if (targets_contain(d->too_large, target))
		session_fail(s, target,
		    "too large to compare: over %zu million names, or over %zu "
		    "MiB of differences; if its zone is correct, load it into "
		    "the other servers",
		    NAME_SUMS_MAX / 2 / 1000000, DIFF_SIZE_MAX >> 20);
	else
		session_fail(s, target, "out of memory");
}

/* Fails a target whose transfer has failed, with the likely cause. */
static void
fail_transfer(struct session *s, size_t target)
{
	const struct xfr_in *x = &s->conns[target].xfr;
	char owner[NAME_TEXT_MAX];

	if (x->rcode == RCODE_SERVFAIL)
		session_fail(s, target,
		    "AXFR failed (SERVFAIL); see the server's log. Causes "
		    "include an RRset over 64 kB in Knot, and "
		    "outgoing-axfr-expand-alias in PowerDNS");
	else if (x->rcode != RCODE_NOERROR)
		session_fail(s, target,
		    "AXFR refused (%s); allow it for our key: "
		    "TSIG-ALLOW-AXFR in PowerDNS, allow-transfer in BIND, "
		    "\"action: transfer\" in Knot%s",
		    rcode_text(x->rcode),
		    x->rcode == RCODE_REFUSED
			? ". PowerDNS also refuses it in NSEC3 narrow mode"
			: "");
	else if (x->bad_owner.len > 0)
		session_fail(s, target, "AXFR failed: %s at %.200s", x->error,
		    name_text(&x->bad_owner, owner));
	else
		session_fail(s, target, "AXFR failed: %s", x->error);
}

/* Adds the messages received so far to d. Returns whether more are expected. */
static bool
read_transfer(struct session *s, size_t target, struct diff *d)
{
	struct session_conn *c = &s->conns[target];
	uint64_t now_s = wall_s();
	struct record record;
	const uint8_t *msg;
	size_t len;

	while (c->xfr.state < XFR_ENDED &&
	       (msg = stream_next(&c->in, &len)) != NULL &&
	       xfr_in_handle_response(&c->xfr, msg, len, now_s)) {
		c->received += len;
		while (xfr_in_next_canonical(&c->xfr, &record)) {
			if (diff_add(d, target, &record))
				continue;
			fail_comparison(s, target, d);
			return false;
		}
	}
	if (c->xfr.state == XFR_FAILED)
		fail_transfer(s, target);
	return c->xfr.state < XFR_ENDED;
}

/* Abandons the running transfers if they are overdue and delay other work. */
static void
yield_if_overdue(struct session *s, uint32_t running, uint64_t start_us)
{
	uint64_t received = 0, due_us, now_us = mono_us();
	size_t t;

	TARGETS_FOREACH (t, s->targets) {
		if (s->conns[t].received > received)
			received = s->conns[t].received;
	}
	due_us = start_us + OVERDUE_US + received;
	if (running == 0 || now_us < due_us || s->must_yield == NULL)
		return;
	s->was_overdue = true;
	if (!s->must_yield(s->arg, now_us - due_us, s->targets & ~running))
		return;
	s->abandoned |= running;
	s->targets &= ~running;
}

void
session_transfer(struct session *s, struct diff *d)
{
	uint64_t start_us = mono_us();
	uint32_t running = s->targets;
	size_t t;

	d->zone = s->zone;
	if (!d->is_second && d->baseline == NULL)
		arc4random_buf(d->key, sizeof(d->key));
	TARGETS_FOREACH (t, running)
		send_request(s, t,
		    xfr_in_start(&s->conns[t].xfr, s->zone,
			&s->conf->targets[t].tsig, s->conns[t].hmac,
			(uint16_t)arc4random(), wall_s(), s->signed_request));
	while ((running &= s->targets) != 0) {
		poll_targets(s, running, TRANSFER_IDLE, TRANSFER_DURATION);
		TARGETS_FOREACH (t, running & s->targets) {
			if (!read_transfer(s, t, d))
				running &= ~target_bit(t);
		}
		yield_if_overdue(s, running & s->targets, start_us);
	}
	session_disconnect(s);
	if (d->is_second) {
		diff_end_second(d, s->targets);
	} else if (!diff_end_first(d, s->targets)) {
		TARGETS_FOREACH (t, s->targets)
			session_fail(s, t, "out of memory");
	}
	TARGETS_FOREACH (t, d->too_large & s->targets)
		fail_comparison(s, t, d);
}

uint32_t
session_transfer_serial(const struct session *s, size_t target)
{
	return s->conns[target].xfr.serial;
}
