/* SPDX-License-Identifier: ISC */
#include "query/xfr_proxy.h"

#include <errno.h>
#include <stdlib.h>

#include "base/compat.h"
#include "base/log.h"
#include "base/mono.h"
#include "base/sbuf.h"
#include "base/thread.h"
#include "dns/text.h"
#include "net/queue.h"
#include "net/sock.h"
#include "net/stream.h"
#include "query/xfr_out.h"
#include "request/response.h"
#include "target/xfr_in.h"

#define CONNECT_US 1000000
/* In units of the target's timeout_ms, which is meant for one update: it may
 * read the whole zone before it answers. */
#define SILENCE 12
#define UNREAD_US 5000000 /* for a client to take 64 kilobytes */
#define LINGER_US 2000000 /* and then to close */

struct carrier {
	const struct conf *conf;
	struct wakeup wakeup;
	atomic_bool is_busy; /* job is the thread's */
	struct thread thread;

	struct xfr_proxy_job job;
	struct hmac *hmac; /* of the client's key */
	bool is_refused; /* by a target */
	struct log_rate rate; /* of failures */
	uint64_t nrecords;
	struct xfr_in xfr;
	struct xfr_out xfr_out;
	struct stream_in in;
	struct stream_out out;
	uint8_t in_octets[2 * STREAM_FRAME_MAX];
	uint8_t out_octets[STREAM_FRAME_MAX];
};

struct xfr_proxy {
	struct carrier all[XFR_PROXY_THREADS];
};

/* false: not within that time, or the worker ends. */
static bool
wait_for(struct carrier *c, int fd, short events, uint64_t us)
{
	struct pollfd p[] = {{.fd = fd, .events = events},
	    {.fd = c->wakeup.fds[0], .events = POLLIN}};
	uint64_t until_us = mono_us() + us;
	bool is_stopping;

	do {
		wakeup_begin_wait(&c->wakeup);
		is_stopping = atomic_load(&c->wakeup.is_stopping);
		sock_poll(p, 2, is_stopping ? 0 : until_us);
		wakeup_end_wait(&c->wakeup, p[1].revents != 0);
		/* The ring for this job may have come late. */
	} while (p[0].revents == 0 && p[1].revents != 0 && !is_stopping);
	return p[0].revents != 0 && !is_stopping;
}

static bool
send_message(struct carrier *c, const uint8_t *wire, size_t len)
{
	uint64_t until_us = mono_us() + UNREAD_US, now_us;
	enum stream_io io;

	if (len == 0 || !stream_put(&c->out, wire, len))
		return false;
	while ((io = stream_flush(&c->out, c->job.fd)) == STREAM_AGAIN) {
		now_us = mono_us();
		if (now_us >= until_us ||
		    !wait_for(c, c->job.fd, POLLOUT, until_us - now_us))
			return false;
	}
	return io == STREAM_OK;
}

static bool
end_message(struct carrier *c)
{
	size_t len = xfr_out_end(&c->xfr_out, wall_s());

	return send_message(c, c->xfr_out.data, len);
}

/* NULL, or what went wrong. */
static const char *
pass_on(struct carrier *c, const uint8_t *wire, size_t len)
{
	struct rr rr;

	if (!xfr_in_handle_response(&c->xfr, wire, len, wall_s()))
		return c->xfr.error;
	/* What is not verified yet can't get our signature. */
	if (!c->xfr.is_verified)
		return "target does not sign every message";
	while (xfr_in_next_rr(&c->xfr, &rr)) {
		if (conf_is_sync_metadata(c->conf, &rr.owner))
			continue;
		c->nrecords++;
		if (xfr_out_add(&c->xfr_out, &rr))
			continue;
		if (!end_message(c))
			return "cannot send to the client";
		if (!xfr_out_add(&c->xfr_out, &rr))
			return "record too long";
	}
	if (c->xfr.state == XFR_ENDED && !end_message(c))
		return "cannot send to the client";
	return c->xfr.error;
}

/* The same, for all of the zone, over a connection of its own. */
static const char *
fetch(struct carrier *c, const struct conf_target *t, struct hmac *hmac)
{
	uint8_t wire[STREAM_PREFIX_LEN + XFR_REQUEST_SIZE];
	struct stream_out out = {.buf = wire, .cap = sizeof(wire)};
	uint64_t silence_us = (uint64_t)t->timeout_ms * 1000 * SILENCE;
	uint64_t until_us, sent = c->out.sent;
	uint8_t request[XFR_REQUEST_SIZE];
	const char *error = NULL;
	const uint8_t *message;
	enum stream_io io;
	size_t len;
	int fd;

	len = xfr_in_start(&c->xfr, &c->job.query.msg.zone, &t->tsig, hmac,
	    (uint16_t)arc4random(), wall_s(), request);
	if (len == 0)
		return "HMAC computation failed";
	fd = sock_connect_tcp(&t->addr, &t->source_address);
	if (fd == -1)
		return "connection failed";
	c->in.start = c->in.end = 0;
	(void)stream_put(&out, request, len);
	if (!wait_for(c, fd, POLLOUT, CONNECT_US) || sock_error(fd) != 0 ||
	    stream_flush(&out, fd) != STREAM_OK)
		error = "connection failed";
	until_us = mono_us() + silence_us;
	while (error == NULL && c->xfr.state != XFR_ENDED) {
		/* An octet now and then is no answer. */
		if (c->out.sent != sent)
			until_us = mono_us() + silence_us;
		sent = c->out.sent;
		message = stream_next(&c->in, &len);
		if (message != NULL) {
			error = pass_on(c, message, len);
		} else if (mono_us() >= until_us ||
			   !wait_for(c, fd, POLLIN, until_us - mono_us())) {
			error = "read timeout";
		} else {
			io = stream_fill(&c->in, fd);
			if (io == STREAM_CLOSED || io == STREAM_ERROR)
				error = "connection closed by the target";
		}
	}
	sock_abort(fd);
	return error;
}

/* A client that asks again at once shall not fill the log. */
static void
log_failure(struct carrier *c, const char *target, const char *zone,
    const char *from, const char *error)
{
	char buf[LOG_LINE_MAX];
	struct sbuf line;
	unsigned suppressed;

	if (!log_rate_allow(&c->rate, mono_us(), &suppressed))
		return;
	sbuf_init(&line, buf, sizeof(buf));
	sbuf_addf(&line,
	    "zone %.200s: transfer failed from target %s to client %s: %s",
	    zone, target, from, error);
	if (c->xfr.rcode != RCODE_NOERROR)
		sbuf_add(&line, "; allow AXFR on the target");
	if (suppressed > 0)
		sbuf_addf(&line, " (%u more suppressed)", suppressed);
	log_warn("%s", line.text);
}

static bool
carry_from(struct carrier *c, size_t target)
{
	const struct conf_target *t = &c->conf->targets[target];
	struct hmac *hmac;
	char zone[NAME_TEXT_MAX], from[ADDR_TEXT_MAX];
	const char *error = "out of memory";

	c->nrecords = 0;
	xfr_out_init(&c->xfr_out, &c->job.query, c->hmac);
	if (conf_tsig_hmac(&t->tsig, &hmac))
		error = fetch(c, t, hmac);
	hmac_free(hmac);
	name_text(&c->job.query.msg.zone, zone);
	addr_text(&c->job.from, from);
	if (error == NULL)
		log_info("zone %.200s: transferred %llu records from target %s "
			 "to client "
			 "%s",
		    zone, (unsigned long long)c->nrecords, t->name, from);
	else
		log_failure(c, t->name, zone, from, error);
	c->is_refused |= c->xfr.rcode != RCODE_NOERROR;
	return error == NULL;
}

/* To close a connection with unread octets would take the last ones from the
 * client. */
static void
close_client(struct carrier *c, bool is_good)
{
	uint64_t until_us = mono_us() + LINGER_US;

	if (is_good && sock_shutdown_write(c->job.fd) == 0) {
		while (mono_us() < until_us &&
		       wait_for(c, c->job.fd, POLLIN, until_us - mono_us()) &&
		       sock_receive(
			   c->job.fd, c->in_octets, sizeof(c->in_octets)) > 0)
			continue;
	}
	sock_close(c->job.fd);
}

static void
carry(struct carrier *c)
{
	const struct conf_tsig *key = &c->job.query.client->tsig;
	struct response refusal = {.sign = RESPONSE_SIGNED, .has_zone = true};
	uint32_t left = c->job.targets, set;
	uint8_t wire[RESPONSE_LEN_MAX];
	bool is_done = false;
	size_t t, len;

	c->hmac = hmac_new(key->alg->hash, key->secret, key->secret_len);
	c->out.start = c->out.end = 0;
	c->out.sent = 0;
	c->is_refused = false;
	/* After the first message for the client, sent or not, no other target
	 * can begin anew: there is no room for it. */
	while (c->hmac != NULL && left != 0 && !is_done && c->out.end == 0) {
		set = (left & c->job.preferred) != 0 ? left & c->job.preferred
						     : left;
		for (t = 0; (set >> t & 1) == 0; t++)
			continue;
		left &= ~target_bit(t);
		is_done = carry_from(c, t);
	}
	if (c->hmac != NULL && c->out.end == 0) {
		refusal.rcode = c->is_refused ? RCODE_REFUSED : RCODE_SERVFAIL;
		len = response_write(&c->job.query, &refusal, c->hmac, wall_s(),
		    sizeof(wire), wire);
		(void)send_message(c, wire, len);
	}
	close_client(c, is_done || c->out.start == c->out.end);
	hmac_free(c->hmac);
}

static void
run(void *arg)
{
	struct carrier *c = arg;
	struct pollfd pfd = {.fd = c->wakeup.fds[0], .events = POLLIN};

	while (!atomic_load(&c->wakeup.is_stopping)) {
		wakeup_begin_wait(&c->wakeup);
		sock_poll(&pfd, 1, atomic_load(&c->is_busy) ? 0 : UINT64_MAX);
		wakeup_end_wait(&c->wakeup, pfd.revents != 0);
		if (!atomic_load(&c->is_busy))
			continue;
		carry(c);
		atomic_store(&c->is_busy, false);
	}
}

struct xfr_proxy *
xfr_proxy_new(const struct conf *conf)
{
	struct xfr_proxy *proxy = calloc(1, sizeof(*proxy));
	size_t i;

	for (i = 0; proxy != NULL && i < XFR_PROXY_THREADS; i++) {
		struct carrier *c = &proxy->all[i];

		c->conf = conf;
		c->in.buf = c->in_octets;
		c->in.cap = sizeof(c->in_octets);
		c->out.buf = c->out_octets;
		c->out.cap = sizeof(c->out_octets);
		c->wakeup.fds[0] = c->wakeup.fds[1] = -1;
	}
	for (i = 0; proxy != NULL && i < XFR_PROXY_THREADS; i++) {
		if (!wakeup_init(&proxy->all[i].wakeup)) {
			xfr_proxy_free(proxy);
			return NULL;
		}
	}
	return proxy;
}

bool
xfr_proxy_start(struct xfr_proxy *proxy)
{
	size_t i;

	for (i = 0; i < XFR_PROXY_THREADS; i++) {
		struct carrier *c = &proxy->all[i];

		if (!thread_start(&c->thread, run, c))
			return false;
	}
	return true;
}

void
xfr_proxy_stop(struct xfr_proxy *proxy)
{
	size_t i;

	for (i = 0; i < XFR_PROXY_THREADS; i++)
		wakeup_stop(&proxy->all[i].wakeup);
	for (i = 0; i < XFR_PROXY_THREADS; i++)
		thread_join(&proxy->all[i].thread);
}

void
xfr_proxy_free(struct xfr_proxy *proxy)
{
	size_t i;

	for (i = 0; proxy != NULL && i < XFR_PROXY_THREADS; i++)
		wakeup_free(&proxy->all[i].wakeup);
	free(proxy);
}

static struct carrier *
find_idle(struct xfr_proxy *proxy)
{
	size_t i;

	for (i = 0; i < XFR_PROXY_THREADS; i++) {
		if (!atomic_load(&proxy->all[i].is_busy))
			return &proxy->all[i];
	}
	return NULL;
}

bool
xfr_proxy_has_capacity(
    struct xfr_proxy *proxy, const struct conf_client *key, uint32_t targets)
{
	const struct conf *conf = proxy->all[0].conf;
	size_t i, inflight_by_key = 0, of_targets = 0;

	for (i = 0; i < XFR_PROXY_THREADS; i++) {
		const struct xfr_proxy_job *job = &proxy->all[i].job;

		if (!atomic_load(&proxy->all[i].is_busy))
			continue;
		inflight_by_key += job->query.client == key;
		of_targets += (job->targets & ~targets) == 0;
	}
	return find_idle(proxy) != NULL &&
	       (conf->nclients == 1 ||
		   inflight_by_key < XFR_PROXY_THREADS / 2) &&
	       (targets_count(targets) == conf->ntargets ||
		   of_targets < XFR_PROXY_THREADS / 2);
}

void
xfr_proxy_submit(struct xfr_proxy *proxy, const struct xfr_proxy_job *job)
{
	struct carrier *c = find_idle(proxy);

	if (c == NULL) {
		sock_close(job->fd);
		return;
	}
	c->job = *job;
	atomic_store(&c->is_busy, true);
	wakeup_signal(&c->wakeup);
}
