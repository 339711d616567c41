/* SPDX-License-Identifier: ISC */
#include "worker/proxy/xfr_proxy.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/base/compat.h"
#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/base/sbuf.h"
#include "lib/base/thread.h"
#include "lib/dns/text.h"
#include "lib/net/sock.h"
#include "lib/net/stream.h"
#include "lib/net/wakeup.h"
#include "lib/request/response.h"
#include "lib/target/xfr_in.h"
#include "worker/proxy/xfr_out.h"

#define CONNECT_TIMEOUT_US 1000000
/* Multiplies the target's timeout_ms, which is sized for one update: a server
 * may load the whole zone before it responds. */
#define READ_TIMEOUT_FACTOR 12
#define WRITE_TIMEOUT_US 5000000 /* per message to the client */
#define LINGER_US 2000000 /* wait for the client to close */

struct xfr_thread {
	const struct conf *conf;
	struct addr_table *addrs;
	struct wakeup wakeup;
	atomic_bool is_busy; /* while set, the thread owns job */
	struct thread thread;

	struct xfr_proxy_job job;
	struct hmac *hmac; /* of the client's key */
	bool is_refused; /* a target returned an error RCODE */
	struct log_rate rate; /* limits failure messages */
	uint64_t nrecords;
	struct xfr_in xfr;
	struct xfr_out xfr_out;
	struct stream_in in;
	struct stream_out out;
	uint8_t in_buf[2 * STREAM_FRAME_MAX];
	uint8_t out_buf[STREAM_FRAME_MAX];
};

struct xfr_proxy {
	struct xfr_thread threads[XFR_PROXY_THREADS];
};

/* Waits for events on fd. Returns false on timeout or shutdown. */
static bool
wait_for(struct xfr_thread *x, int fd, short events, uint64_t us)
{
	struct pollfd p[] = {{.fd = fd, .events = events},
	    {.fd = x->wakeup.fds[0], .events = POLLIN}};
	uint64_t until_us = mono_us() + us;
	bool is_stopping;

	do {
		wakeup_begin_wait(&x->wakeup);
		is_stopping = atomic_load(&x->wakeup.is_stopping);
		sock_poll(p, 2, is_stopping ? 0 : until_us);
		wakeup_end_wait(&x->wakeup, p[1].revents != 0);
		/* Ignore a late wakeup for the current job. */
	} while (p[0].revents == 0 && p[1].revents != 0 && !is_stopping);
	return p[0].revents != 0 && !is_stopping;
}

static bool
send_message(struct xfr_thread *x, const uint8_t *wire, size_t len)
{
	uint64_t until_us = mono_us() + WRITE_TIMEOUT_US, now_us;
	enum stream_io io;

	if (len == 0 || !stream_put(&x->out, wire, len))
		return false;
	while ((io = stream_flush(&x->out, x->job.fd)) == STREAM_AGAIN) {
		now_us = mono_us();
		if (now_us >= until_us ||
		    !wait_for(x, x->job.fd, POLLOUT, until_us - now_us))
			return false;
	}
	return io == STREAM_OK;
}

static bool
end_message(struct xfr_thread *x)
{
	size_t len = xfr_out_end(&x->xfr_out, wall_s());

	return send_message(x, x->xfr_out.data, len);
}

/* Verifies a message and forwards its records. Returns an error, or NULL. */
static const char *
forward_records(struct xfr_thread *x, const uint8_t *wire, size_t len)
{
	struct rr rr;

	if (!xfr_in_handle_response(&x->xfr, wire, len, wall_s()))
		return x->xfr.error;
	/* Never sign records that are not yet verified. */
	if (!x->xfr.is_verified)
		return "target does not sign every message";
	while (xfr_in_next_rr(&x->xfr, &rr)) {
		if (conf_is_sync_metadata(x->conf, &rr.owner))
			continue;
		x->nrecords++;
		if (xfr_out_add(&x->xfr_out, &rr))
			continue;
		if (!end_message(x))
			return "cannot send to the client";
		if (!xfr_out_add(&x->xfr_out, &rr))
			return "record too long";
	}
	if (x->xfr.state == XFR_ENDED && !end_message(x))
		return "cannot send to the client";
	return x->xfr.error;
}

/* Proxies the zone over a new connection. Returns an error, or NULL. */
static const char *
stream_zone(struct xfr_thread *x, size_t target, struct hmac *hmac)
{
	const struct conf_target *t = &x->conf->targets[target];
	struct addr addr = addr_table_get(x->addrs, target);
	uint8_t wire[STREAM_PREFIX_LEN + XFR_REQUEST_SIZE];
	struct stream_out out = {.buf = wire, .cap = sizeof(wire)};
	uint64_t timeout_us =
	    (uint64_t)t->timeout_ms * 1000 * READ_TIMEOUT_FACTOR;
	uint64_t until_us, sent = x->out.sent;
	uint8_t request[XFR_REQUEST_SIZE];
	const char *error = NULL;
	const uint8_t *message;
	enum stream_io io;
	size_t len;
	int fd;

	len = xfr_in_start(&x->xfr, &x->job.query.msg.zone, &t->tsig, hmac,
	    (uint16_t)arc4random(), wall_s(), request);
	if (len == 0)
		return "HMAC computation failed";
	fd = sock_connect_tcp(&addr, &t->source_address);
	if (fd == -1)
		return "connection failed";
	x->in.start = x->in.end = 0;
	(void)stream_put(&out, request, len);
	if (!wait_for(x, fd, POLLOUT, CONNECT_TIMEOUT_US) ||
	    sock_error(fd) != 0 || stream_flush(&out, fd) != STREAM_OK)
		error = "connection failed";
	until_us = mono_us() + timeout_us;
	while (error == NULL && x->xfr.state != XFR_ENDED) {
		/* Only forwarded data resets the timeout, not a trickle. */
		if (x->out.sent != sent)
			until_us = mono_us() + timeout_us;
		sent = x->out.sent;
		message = stream_next(&x->in, &len);
		if (message != NULL) {
			error = forward_records(x, message, len);
		} else if (mono_us() >= until_us ||
			   !wait_for(x, fd, POLLIN, until_us - mono_us())) {
			error = "read timeout";
		} else {
			io = stream_fill(&x->in, fd);
			if (io == STREAM_CLOSED || io == STREAM_ERROR)
				error = "connection closed by the target";
		}
	}
	sock_abort(fd);
	return error;
}

/* Logs a failed transfer, rate-limited because clients may retry at once. */
static void
log_failure(struct xfr_thread *x, const char *target, const char *zone,
    const char *from, const char *error)
{
	char buf[LOG_LINE_MAX];
	struct sbuf line;
	unsigned suppressed;

	if (!log_rate_allow(&x->rate, mono_us(), &suppressed))
		return;
	sbuf_init(&line, buf, sizeof(buf));
	sbuf_addf(&line,
	    "zone %.200s: transfer failed from target %s to client %s: %s",
	    zone, target, from, error);
	if (x->xfr.rcode != RCODE_NOERROR)
		sbuf_add(&line, "; allow AXFR on the target");
	if (suppressed > 0)
		sbuf_addf(&line, " (%u more suppressed)", suppressed);
	log_warn("%s", line.text);
}

static bool
transfer_from(struct xfr_thread *x, size_t target)
{
	const struct conf_target *t = &x->conf->targets[target];
	struct hmac *hmac;
	char zone[NAME_TEXT_MAX], from[ADDR_TEXT_MAX];
	const char *error = "out of memory";

	x->nrecords = 0;
	xfr_out_init(&x->xfr_out, &x->job.query, x->hmac);
	if (conf_tsig_hmac(&t->tsig, &hmac))
		error = stream_zone(x, target, hmac);
	hmac_free(hmac);
	name_text(&x->job.query.msg.zone, zone);
	addr_text(&x->job.from, from);
	if (error == NULL)
		log_info("zone %.200s: transferred %llu records "
			 "from target %s to client %s",
		    zone, (unsigned long long)x->nrecords, t->name, from);
	else
		log_failure(x, t->name, zone, from, error);
	x->is_refused |= x->xfr.rcode != RCODE_NOERROR;
	return error == NULL;
}

/* Closes the client connection. Lingering discards unread input, which would
 * otherwise cause a reset and lose the end of the response. */
static void
close_client(struct xfr_thread *x, bool should_linger)
{
	uint64_t until_us = mono_us() + LINGER_US;

	if (should_linger && sock_shutdown_write(x->job.fd) == 0) {
		while (
		    mono_us() < until_us &&
		    wait_for(x, x->job.fd, POLLIN, until_us - mono_us()) &&
		    sock_receive(x->job.fd, x->in_buf, sizeof(x->in_buf)) > 0)
			continue;
	}
	sock_close(x->job.fd);
}

static void
serve_transfer(struct xfr_thread *x)
{
	const struct conf_tsig *key = &x->job.query.client->tsig;
	struct response refusal = {.sign = RESPONSE_SIGNED, .has_zone = true};
	uint32_t untried = x->job.targets, set;
	uint8_t wire[RESPONSE_LEN_MAX];
	bool is_done = false;
	size_t t, len;

	x->hmac = hmac_new(key->alg->hash, key->secret, key->secret_len);
	x->out.start = x->out.end = 0;
	x->out.sent = 0;
	x->is_refused = false;
	/* Failover is possible only until the first message has been queued for
	 * the client. */
	while (x->hmac != NULL && untried != 0 && !is_done && x->out.end == 0) {
		set = (untried & x->job.preferred) != 0
			  ? untried & x->job.preferred
			  : untried;
		for (t = 0; (set >> t & 1) == 0; t++)
			continue;
		untried &= ~target_bit(t);
		is_done = transfer_from(x, t);
	}
	if (x->hmac != NULL && x->out.end == 0) {
		refusal.rcode = x->is_refused ? RCODE_REFUSED : RCODE_SERVFAIL;
		len = response_write(&x->job.query, &refusal, x->hmac, wall_s(),
		    sizeof(wire), wire);
		(void)send_message(x, wire, len);
	}
	close_client(x, is_done || x->out.start == x->out.end);
	hmac_free(x->hmac);
}

static void
thread_main(void *arg)
{
	struct xfr_thread *x = arg;
	struct pollfd pfd = {.fd = x->wakeup.fds[0], .events = POLLIN};

	while (!atomic_load(&x->wakeup.is_stopping)) {
		wakeup_begin_wait(&x->wakeup);
		sock_poll(&pfd, 1, atomic_load(&x->is_busy) ? 0 : UINT64_MAX);
		wakeup_end_wait(&x->wakeup, pfd.revents != 0);
		if (!atomic_load(&x->is_busy))
			continue;
		serve_transfer(x);
		atomic_store(&x->is_busy, false);
	}
}

struct xfr_proxy *
xfr_proxy_new(const struct conf *conf, struct addr_table *addrs)
{
	struct xfr_proxy *proxy = calloc(1, sizeof(*proxy));
	size_t i;

	for (i = 0; proxy != NULL && i < XFR_PROXY_THREADS; i++) {
		struct xfr_thread *x = &proxy->threads[i];

		x->conf = conf;
		x->addrs = addrs;
		x->in.buf = x->in_buf;
		x->in.cap = sizeof(x->in_buf);
		x->out.buf = x->out_buf;
		x->out.cap = sizeof(x->out_buf);
		x->wakeup.fds[0] = x->wakeup.fds[1] = -1;
	}
	for (i = 0; proxy != NULL && i < XFR_PROXY_THREADS; i++) {
		if (!wakeup_init(&proxy->threads[i].wakeup)) {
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
		struct xfr_thread *x = &proxy->threads[i];

		if (!thread_start(&x->thread, thread_main, x))
			return false;
	}
	return true;
}

void
xfr_proxy_stop(struct xfr_proxy *proxy)
{
	size_t i;

	for (i = 0; i < XFR_PROXY_THREADS; i++)
		wakeup_stop(&proxy->threads[i].wakeup);
	for (i = 0; i < XFR_PROXY_THREADS; i++)
		thread_join(&proxy->threads[i].thread);
}

void
xfr_proxy_free(struct xfr_proxy *proxy)
{
	size_t i;

	for (i = 0; proxy != NULL && i < XFR_PROXY_THREADS; i++)
		wakeup_free(&proxy->threads[i].wakeup);
	free(proxy);
}

static struct xfr_thread *
find_idle(struct xfr_proxy *proxy)
{
	size_t i;

	for (i = 0; i < XFR_PROXY_THREADS; i++) {
		if (!atomic_load(&proxy->threads[i].is_busy))
			return &proxy->threads[i];
	}
	return NULL;
}

bool
xfr_proxy_has_capacity(
    struct xfr_proxy *proxy, const struct conf_client *key, uint32_t targets)
{
	const struct conf *conf = proxy->threads[0].conf;
	size_t i, inflight_by_key = 0, inflight_by_targets = 0;

	for (i = 0; i < XFR_PROXY_THREADS; i++) {
		const struct xfr_proxy_job *job = &proxy->threads[i].job;

		if (!atomic_load(&proxy->threads[i].is_busy))
			continue;
		inflight_by_key += job->query.client == key;
		inflight_by_targets += (job->targets & ~targets) == 0;
	}
	return find_idle(proxy) != NULL &&
	       (conf->nclients == 1 ||
		   inflight_by_key < XFR_PROXY_THREADS / 2) &&
	       (targets_count(targets) == conf->ntargets ||
		   inflight_by_targets < XFR_PROXY_THREADS / 2);
}

void
xfr_proxy_submit(struct xfr_proxy *proxy, const struct xfr_proxy_job *job)
{
	struct xfr_thread *x = find_idle(proxy);

	if (x == NULL) {
		sock_close(job->fd);
		return;
	}
	x->job = *job;
	atomic_store(&x->is_busy, true);
	wakeup_signal(&x->wakeup);
}
