/* SPDX-License-Identifier: ISC */
#include "worker/proxy/xfr_proxy.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "lib/base/compat.h"
#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/base/sbuf.h"
#include "lib/base/thread.h"
#include "lib/dns/text.h"
#include "lib/forward/xfr_in.h"
#include "lib/net/sock.h"
#include "lib/net/stream.h"
#include "lib/net/wakeup.h"
#include "lib/request/response.h"
#include "worker/proxy/lease_filter.h"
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
	struct lease_filter filter; /* for a key with static_only */
	struct xfr_out xfr_out;
	struct stream_in in;
	struct stream_out out;
	uint8_t in_buf[2 * STREAM_FRAME_MAX];
	uint8_t out_buf[STREAM_FRAME_MAX];
};

struct xfr_proxy {
	struct xfr_thread threads[XFR_PROXY_THREADS];
};

/* Waits for events on fd. Returns false at until_us, even if fd is ready, and
 * on shutdown. */
static bool
wait_for(struct xfr_thread *thread, int fd, short events, uint64_t until_us)
{
	struct pollfd pfd[] = {{.fd = fd, .events = events},
	    {.fd = thread->wakeup.fds[0], .events = POLLIN}};
	bool is_stopping;

	if (mono_us() >= until_us)
		return false;
	do {
		wakeup_begin_wait(&thread->wakeup);
		is_stopping = atomic_load(&thread->wakeup.is_stopping);
		sock_poll(pfd, 2, is_stopping ? 0 : until_us);
		wakeup_end_wait(&thread->wakeup, pfd[1].revents != 0);
		/* Ignore a late wakeup for the current job. */
	} while (pfd[0].revents == 0 && pfd[1].revents != 0 && !is_stopping);
	return pfd[0].revents != 0 && !is_stopping;
}

static bool
send_message(struct xfr_thread *thread, const uint8_t *wire, size_t len)
{
	uint64_t until_us = mono_us() + WRITE_TIMEOUT_US;
	enum stream_io io;

	if (len == 0 || !stream_put(&thread->out, wire, len))
		return false;
	while ((io = stream_flush(&thread->out, thread->job.fd)) ==
	       STREAM_AGAIN) {
		if (!wait_for(thread, thread->job.fd, POLLOUT, until_us))
			return false;
	}
	return io == STREAM_OK;
}

static bool
end_message(struct xfr_thread *thread)
{
	size_t len = xfr_out_end(&thread->xfr_out, wall_s());

	return send_message(thread, thread->xfr_out.data, len);
}

/* Adds a record to the response; arg is the thread. Returns an error, or NULL.
 */
static const char *
send_record(void *arg, const struct rr *rr)
{
	struct xfr_thread *thread = arg;

	thread->nrecords++;
	if (xfr_out_add(&thread->xfr_out, rr))
		return NULL;
	if (!end_message(thread))
		return "cannot send to the client";
	return xfr_out_add(&thread->xfr_out, rr) ? NULL : "record too long";
}

/* Verifies a message and forwards its records. Returns an error, or NULL. */
static const char *
forward_records(struct xfr_thread *thread, const uint8_t *wire, size_t len)
{
	const char *error;
	struct rr rr;

	if (!xfr_in_handle_response(&thread->xfr, wire, len, wall_s()))
		return thread->xfr.error;
	/* Never sign records that are not yet authenticated. */
	if (!thread->xfr.is_authenticated)
		return "target does not sign every message";
	while (xfr_in_next_rr(&thread->xfr, &rr)) {
		if (conf_is_sync_metadata(thread->conf, &rr.owner))
			continue;
		if (thread->job.query.client->static_only)
			error = lease_filter_add(&thread->filter, &rr);
		else
			error = send_record(thread, &rr);
		if (error != NULL)
			return error;
	}
	if (thread->xfr.state == XFR_ENDED && !end_message(thread))
		return "cannot send to the client";
	return thread->xfr.error;
}

/* Proxies the zone over a new connection. Returns an error, or NULL. */
static const char *
stream_zone(struct xfr_thread *thread, size_t target, struct hmac *hmac)
{
	const struct conf_target *target_conf = &thread->conf->targets[target];
	struct addr addr = addr_table_get(thread->addrs, target);
	uint8_t wire[STREAM_PREFIX_LEN + XFR_REQUEST_SIZE];
	struct stream_out out = {.buf = wire, .cap = sizeof(wire)};
	uint64_t timeout_us =
	    (uint64_t)target_conf->timeout_ms * 1000 * READ_TIMEOUT_FACTOR;
	uint64_t until_us, sent = thread->out.sent;
	uint8_t *request = thread->in_buf; /* free until the response */
	const char *error = NULL;
	const uint8_t *message;
	enum stream_io io;
	size_t len;
	int fd;

	len = xfr_in_start(&thread->xfr, &thread->job.query.msg.zone,
	    &target_conf->tsig, hmac, (uint16_t)arc4random(), wall_s(),
	    request);
	if (len == 0)
		return "HMAC computation failed";
	fd = sock_connect_tcp(&addr, &target_conf->source_address);
	if (fd == -1)
		return "connection failed";
	thread->in.start = thread->in.end = 0;
	(void)stream_put(&out, request, len);
	if (!wait_for(thread, fd, POLLOUT, mono_us() + CONNECT_TIMEOUT_US) ||
	    sock_error(fd) != 0 || stream_flush(&out, fd) != STREAM_OK)
		error = "connection failed";
	until_us = mono_us() + timeout_us;
	while (error == NULL && thread->xfr.state != XFR_ENDED) {
		/* Only forwarded data resets the timeout, not a trickle. */
		if (thread->out.sent != sent)
			until_us = mono_us() + timeout_us;
		sent = thread->out.sent;
		message = stream_next(&thread->in, &len);
		if (message != NULL) {
			error = forward_records(thread, message, len);
		} else if (!wait_for(thread, fd, POLLIN, until_us)) {
			error = "read timeout";
		} else {
			io = stream_fill(&thread->in, fd);
			if (io == STREAM_CLOSED || io == STREAM_ERROR)
				error = "connection closed by the target";
		}
	}
	sock_abort(fd);
	return error;
}

/* Logs a failed transfer, rate-limited because clients may retry at once. */
static void
log_failure(struct xfr_thread *thread, const char *target, const char *zone,
    const char *from, const char *error)
{
	char buf[LOG_LINE_MAX];
	struct sbuf line;
	unsigned suppressed;

	if (!log_rate_allow(&thread->rate, mono_us(), &suppressed))
		return;
	sbuf_init(&line, buf, sizeof(buf));
	sbuf_addf(&line,
	    "zone %.200s: transfer failed from target %s to client %s: %s",
	    zone, target, from, error);
	if (thread->xfr.rcode != RCODE_NOERROR)
		sbuf_add(&line, "; allow AXFR on the target");
	if (suppressed > 0)
		sbuf_addf(&line, " (%u more suppressed)", suppressed);
	log_warn("%s", line.text);
}

static bool
transfer_from(struct xfr_thread *thread, size_t target)
{
	const struct conf_target *target_conf = &thread->conf->targets[target];
	struct hmac *hmac;
	char zone[NAME_TEXT_MAX], from[ADDR_TEXT_MAX];
	const char *error = "out of memory";

	thread->nrecords = 0;
	if (thread->job.query.client->static_only)
		lease_filter_init(&thread->filter, send_record, thread);
	xfr_out_init(&thread->xfr_out, &thread->job.query, thread->hmac);
	if (conf_tsig_hmac(&target_conf->tsig, &hmac))
		error = stream_zone(thread, target, hmac);
	hmac_free(hmac);
	name_text(&thread->job.query.msg.zone, zone);
	addr_text(&thread->job.from, from);
	if (error == NULL)
		log_info("zone %.200s: transferred %llu records "
			 "from target %s to client %s",
		    zone, (unsigned long long)thread->nrecords,
		    target_conf->name, from);
	else
		log_failure(thread, target_conf->name, zone, from, error);
	thread->is_refused |= thread->xfr.rcode != RCODE_NOERROR;
	return error == NULL;
}

/* Closes the client connection. Lingering discards unread input, which would
 * otherwise cause a reset and lose the end of the response. */
static void
close_client(struct xfr_thread *thread, bool should_linger)
{
	uint64_t until_us = mono_us() + LINGER_US;

	if (should_linger && sock_shutdown_write(thread->job.fd) == 0) {
		while (wait_for(thread, thread->job.fd, POLLIN, until_us) &&
		       sock_receive(thread->job.fd, thread->in_buf,
			   sizeof(thread->in_buf)) > 0)
			continue;
	}
	sock_close(thread->job.fd);
}

static void
serve_transfer(struct xfr_thread *thread)
{
	const struct conf_tsig *key = &thread->job.query.client->tsig;
	struct response refusal = {.sign = RESPONSE_SIGNED, .has_zone = true};
	target_set untried = thread->job.targets;
	uint8_t wire[RESPONSE_LEN_MAX];
	bool is_done = false;
	size_t t, len;

	thread->hmac = hmac_new(key->alg->hash, key->secret, key->secret_len);
	thread->out.start = thread->out.end = 0;
	thread->out.sent = 0;
	thread->is_refused = false;
	/* Failover is possible only until the first message has been queued for
	 * the client. */
	while (thread->hmac != NULL && !targets_is_empty(untried) && !is_done &&
	       thread->out.end == 0) {
		t = targets_first(untried & thread->job.preferred);
		if (t == TARGET_NONE)
			t = targets_first(untried);
		targets_remove(&untried, t);
		is_done = transfer_from(thread, t);
	}
	if (thread->hmac != NULL && thread->out.end == 0) {
		refusal.rcode =
		    thread->is_refused ? RCODE_REFUSED : RCODE_SERVFAIL;
		len = response_write(&thread->job.query, &refusal, thread->hmac,
		    wall_s(), sizeof(wire), wire);
		(void)send_message(thread, wire, len);
	}
	close_client(thread, is_done || thread->out.start == thread->out.end);
	hmac_free(thread->hmac);
}

static void
thread_main(void *arg)
{
	struct xfr_thread *thread = arg;
	struct pollfd pfd = {.fd = thread->wakeup.fds[0], .events = POLLIN};

	while (!atomic_load(&thread->wakeup.is_stopping)) {
		wakeup_begin_wait(&thread->wakeup);
		sock_poll(&pfd, 1,
		    atomic_load(&thread->is_busy) ? MONO_AT_ONCE : MONO_NEVER);
		wakeup_end_wait(&thread->wakeup, pfd.revents != 0);
		if (!atomic_load(&thread->is_busy))
			continue;
		serve_transfer(thread);
		atomic_store(&thread->is_busy, false);
	}
}

struct xfr_proxy *
xfr_proxy_new(const struct conf *conf, struct addr_table *addrs)
{
	struct xfr_proxy *proxy = calloc(1, sizeof(*proxy));
	size_t i;

	for (i = 0; proxy != NULL && i < XFR_PROXY_THREADS; i++) {
		struct xfr_thread *thread = &proxy->threads[i];

		thread->conf = conf;
		thread->addrs = addrs;
		arc4random_buf(thread->filter.hash_key,
		    sizeof(thread->filter.hash_key));
		thread->in.buf = thread->in_buf;
		thread->in.cap = sizeof(thread->in_buf);
		thread->out.buf = thread->out_buf;
		thread->out.cap = sizeof(thread->out_buf);
		if (!wakeup_init(&thread->wakeup)) {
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
		struct xfr_thread *thread = &proxy->threads[i];

		if (!thread_start(&thread->thread, thread_main, thread))
			return false;
	}
	return true;
}

void
xfr_proxy_free(struct xfr_proxy *proxy)
{
	size_t i;

	for (i = 0; proxy != NULL && i < XFR_PROXY_THREADS; i++) {
		if (proxy->threads[i].thread.is_running)
			wakeup_stop(&proxy->threads[i].wakeup);
	}
	for (i = 0; proxy != NULL && i < XFR_PROXY_THREADS; i++) {
		thread_join(&proxy->threads[i].thread);
		wakeup_free(&proxy->threads[i].wakeup);
	}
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
xfr_proxy_has_capacity(struct xfr_proxy *proxy, const struct conf_client *key,
    target_set targets)
{
	const struct conf *conf = proxy->threads[0].conf;
	size_t i, inflight_by_key = 0, inflight_by_targets = 0;

	for (i = 0; i < XFR_PROXY_THREADS; i++) {
		const struct xfr_proxy_job *job = &proxy->threads[i].job;

		if (!atomic_load(&proxy->threads[i].is_busy))
			continue;
		inflight_by_key += job->query.client == key;
		inflight_by_targets +=
		    targets_contain_all(targets, job->targets);
	}
	return find_idle(proxy) != NULL &&
	       (!conf_has_competing_keys(conf) ||
		   inflight_by_key < XFR_PROXY_THREADS / 2) &&
	       (targets_count(targets) == conf->ntargets ||
		   inflight_by_targets < XFR_PROXY_THREADS / 2);
}

void
xfr_proxy_submit(struct xfr_proxy *proxy, const struct xfr_proxy_job *job)
{
	struct xfr_thread *thread = find_idle(proxy);

	assert(targets_contain_all(job->targets, job->preferred));
	if (thread == NULL) {
		sock_close(job->fd);
		return;
	}
	thread->job = *job;
	atomic_store(&thread->is_busy, true);
	wakeup_signal(&thread->wakeup);
}
