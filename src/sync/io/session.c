/* SPDX-License-Identifier: ISC */
#include "sync/io/session.h"

#include <assert.h>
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
#define EXCHANGE_DURATION 1 /* of a query or update, in the same unit */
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
	struct session *session = calloc(1, sizeof(*session));
	bool ok = true;
	size_t t;

	if (session == NULL)
		return NULL;
	session->conf = conf;
	session->addrs = addrs;
	session->timeout_max_ms = UINT_MAX;
	atomic_init(&session->usable, TARGETS_ALL);
	session->conns = calloc(conf->ntargets, sizeof(*session->conns));
	for (t = 0; session->conns != NULL && t < conf->ntargets; t++) {
		session->conns[t].fd = -1;
		ok &= conf_tsig_hmac(
		    &conf->targets[t].tsig, &session->conns[t].hmac);
	}
	if (session->conns != NULL && ok)
		return session;
	session_free(session);
	return NULL;
}

static void
disconnect(struct session_conn *conn)
{
	if (conn->fd != -1)
		sock_close(conn->fd);
	conn->fd = -1;
}

void
session_free(struct session *session)
{
	size_t t;

	if (session == NULL)
		return;
	for (t = 0; session->conns != NULL && t < session->conf->ntargets;
	     t++) {
		disconnect(&session->conns[t]);
		hmac_free(session->conns[t].hmac);
	}
	free(session->conns);
	free(session);
}

void
session_begin(
    struct session *session, const struct name *zone, target_set targets)
{
	size_t t;

	session->zone = zone;
	session->targets = targets;
	session->was_overdue = false;
	session->abandoned = TARGETS_EMPTY;
	memset(session->errors, 0, sizeof(session->errors));
	for (t = 0; t < session->conf->ntargets; t++) {
		struct addr addr = addr_table_get(session->addrs, t);

		/*
		 * A target's host name now resolves to another server. Over the
		 * old connection, the pass would read the old server's serial.
		 * The address changes only here, so that no pass transfers from
		 * one server and then repairs another.
		 * Test: test_new_address_gets_a_new_connection.
		 */
		if (!addr_eq(&addr, &session->conns[t].addr))
			disconnect(&session->conns[t]);
		session->conns[t].addr = addr;
	}
}

void
session_disconnect(struct session *session)
{
	size_t t;

	for (t = 0; t < session->conf->ntargets; t++)
		disconnect(&session->conns[t]);
}

void
session_fail(struct session *session, size_t target, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(session->errors[target], SESSION_ERROR_SIZE, fmt, ap);
	va_end(ap);
	targets_remove(&session->targets, target);
	/*
	 * A response may still arrive. On the same connection, the next pass
	 * would take it for the response to its own request, and fail again.
	 * Test: test_failed_target_loses_its_connection.
	 */
	disconnect(&session->conns[target]);
}

void
session_sleep(struct session *session, uint64_t duration_us)
{
	uint64_t until_us = mono_us() + duration_us;

	while (mono_us() < until_us &&
	       targets_overlap(session->targets, session->usable))
		sock_poll(
		    NULL, 0, mono_min(until_us, mono_us() + ABORT_CHECK_US));
}

bool
session_delays_urgent_work(struct session *session)
{
	return session->must_yield != NULL &&
	       session->must_yield(session->arg, 0, session->targets);
}

/* Queues len bytes of session->signed_request, and connects if necessary. */
static void
send_request(struct session *session, size_t target, size_t len)
{
	const struct conf_target *conf = &session->conf->targets[target];
	struct session_conn *conn = &session->conns[target];

	if (len == 0) {
		session_fail(session, target, "cannot sign the request");
		return;
	}
	/*
	 * The host name has not been resolved. The error of the socket would
	 * not tell the operator that.
	 * Test: test_missing_address_is_named.
	 */
	if (conn->addr.sa.sa_family == AF_UNSPEC) {
		session_fail(
		    session, target, "%s has no usable address", conf->host);
		return;
	}
	/*
	 * While we repaired another target, this server may have closed the
	 * idle connection. Requests are not retried, so a healthy target would
	 * fail with "connection closed".
	 * Test: test_idle_connection_is_not_reused.
	 */
	if (mono_us() - conn->active_us >= REUSE_US)
		disconnect(conn);
	conn->active_us = conn->start_us = mono_us();
	conn->received = 0;
	/*
	 * An earlier transfer broke off. If the server now closes the
	 * connection during a query, that must not be blamed on an AXFR.
	 * Test: test_only_a_transfer_is_reported_as_aborted.
	 */
	conn->xfr.state = XFR_REQUESTED;
	conn->in = (struct stream_in){
	    .buf = conn->in_buf, .cap = sizeof(conn->in_buf)};
	conn->out = (struct stream_out){
	    .buf = conn->out_buf, .cap = sizeof(conn->out_buf)};
	(void)stream_put(&conn->out, session->signed_request, len);
	if (conn->fd == -1)
		conn->fd = sock_connect_tcp(&conn->addr, &conf->source_address);
	if (conn->fd == -1)
		session_fail(session, target, "TCP: %s", strerror(errno));
}

static void
handle_ready(struct session *session, size_t target)
{
	struct session_conn *conn = &session->conns[target];
	enum stream_io io = STREAM_ERROR;

	errno = sock_error(conn->fd);
	if (errno == 0)
		io = conn->out.start < conn->out.end
			 ? stream_flush(&conn->out, conn->fd)
			 : stream_fill(&conn->in, conn->fd);
	if (io == STREAM_ERROR) {
		session_fail(session, target, "TCP: %s", strerror(errno));
	} else if (io == STREAM_CLOSED && conn->xfr.state == XFR_STARTED) {
		/*
		 * PowerDNS sends the SOA, and then closes the connection if 100
		 * records exceed one message, or if one is malformed.
		 * "Connection closed" would point the operator to the network.
		 * Test: test_large_records_on_powerdns_are_diagnosed.
		 */
		session_fail(session, target,
		    "AXFR aborted by the server; see its log. For large "
		    "records in PowerDNS, set workaround-11804=yes (4.8 or "
		    "later); for malformed ones, run \"pdnsutil check-zone\"");
	} else if (io == STREAM_CLOSED) {
		session_fail(
		    session, target, "connection closed by the server");
	} else if (conn->out.start == conn->out.end) {
		/* PowerDNS uses Nagle's algorithm, and holds the rest of its
		 * response until our ACK. A delayed ACK would cost 40 ms. */
		sock_quickack(conn->fd);
	}
	conn->active_us = mono_us();
}

/* Polls once, and sends or receives. Both limits are in units of timeout_ms. */
static void
poll_targets(struct session *session, target_set targets, unsigned max_idle,
    unsigned max_duration)
{
	struct pollfd pfds[CONF_TARGETS_MAX], *pfd = pfds;
	uint64_t now_us;
	size_t t;

	TARGETS_FOREACH (t, targets) {
		const struct session_conn *conn = &session->conns[t];

		*pfd++ = (struct pollfd){.fd = conn->fd,
		    .events =
			conn->out.start < conn->out.end ? POLLOUT : POLLIN};
	}
	sock_poll(pfds, (size_t)(pfd - pfds), mono_us() + ABORT_CHECK_US);
	now_us = mono_us();
	pfd = pfds;
	TARGETS_FOREACH (t, targets) {
		const struct session_conn *conn = &session->conns[t];
		uint64_t unit_us =
		    UINT64_C(1000) *
		    mono_min(session->conf->targets[t].timeout_ms,
			session->timeout_max_ms);
		/*
		 * A firewall drops our SYN. Only a server that has the request
		 * can be busy reading the zone, so do not hold up the pass for
		 * the long limit of a transfer.
		 * Test: test_only_a_connected_server_gets_time_for_a_transfer.
		 */
		uint64_t idle_us =
		    conn->out.sent > 0 ? max_idle * unit_us : unit_us;
		/*
		 * A server sends records without end. It is never idle, so
		 * without this limit the pass would never end either.
		 * Test: test_endless_transfer_times_out.
		 */
		bool is_too_long =
		    conn->active_us - conn->start_us >= max_duration * unit_us;
		bool is_ready = pfd++->revents != 0;

		/*
		 * The main thread has found the target down, or the worker is
		 * stopping. A reload would otherwise wait for our timeout.
		 * Test: test_unusable_target_is_not_awaited.
		 */
		if (!targets_contain(session->usable, t))
			session_fail(session, t, "down or disabled");
		else if (is_too_long)
			session_fail(
			    session, t, "timeout while receiving its response");
		else if (is_ready)
			handle_ready(session, t);
		else if (now_us - conn->active_us >= idle_us)
			session_fail(session, t,
			    "timeout over TCP: check the server and any "
			    "firewall");
	}
}

struct builder *
session_request(struct session *session, unsigned opcode)
{
	builder_init(&session->builder, session->request, opcode, session->zone,
	    TYPE_SOA);
	return &session->builder;
}

bool
session_accepts_response(const struct forward_response *response)
{
	if (response->kind == FORWARD_VALID)
		return true;
	/*
	 * Knot's ACL denies one type, and Knot does not sign the refusal. As an
	 * invalid response, it would fail the whole target, blame the key, and
	 * stop the repair of all other RRsets. A forged refusal only causes a
	 * retry.
	 * Test: test_only_refusals_may_be_unsigned, "unsigned REFUSED".
	 */
	return response->cause == TSTAT_UNSIGNED &&
	       (response->rcode == RCODE_NOTAUTH ||
		   response->rcode == RCODE_REFUSED);
}

int
session_exchange(struct session *session, size_t target)
{
	struct forward_state sent = {
	    .id = (uint16_t)arc4random(), .time_signed = wall_s()};
	struct session_conn *conn = &session->conns[target];
	struct request request;
	struct forward_context expected = {&request,
	    &session->conf->targets[target].tsig, conn->hmac, &sent,
	    sent.time_signed};
	struct forward_response response;

	/*
	 * The target has failed earlier in this pass, and callers do not check
	 * after each step. It must get no further write from that plan.
	 * Test: test_failed_target_loses_its_connection.
	 */
	if (!targets_contain(session->targets, target))
		return SESSION_FAILED;
	if (!metadata_end_request(&session->builder, &request))
		return SESSION_TOO_LARGE;
	send_request(session, target,
	    forward_write(&request, expected.tsig, conn->hmac, &sent,
		session->signed_request));
	do {
		if (!targets_contain(session->targets, target))
			return SESSION_FAILED;
		poll_targets(session, targets_only(target), EXCHANGE_DURATION,
		    EXCHANGE_DURATION);
	} while ((session->response = stream_next(
		      &conn->in, &session->response_len)) == NULL);

	forward_check_response(
	    &expected, session->response, session->response_len, &response);
	if (!session_accepts_response(&response)) {
		session_fail(session, target,
		    "invalid response (%s); check the key and the clock",
		    rcode_text(response.rcode));
		return SESSION_FAILED;
	}
	/*
	 * An attacker may have injected the unsigned refusal. Its records must
	 * not be read as a serial or a marker, and the real response, which may
	 * follow, must not be taken for that of the next request.
	 * Test: test_unsigned_refusal_gives_only_its_rcode.
	 */
	if (response.kind != FORWARD_VALID) {
		disconnect(conn);
		session->response_len = 0;
	}
	return (int)response.rcode;
}

bool
session_query_soa(
    struct session *session, size_t target, struct rr *soa, uint32_t *serial)
{
	int rcode;

	(void)session_request(session, OPCODE_QUERY);
	rcode = session_exchange(session, target);
	if (!session_is_rcode(rcode))
		return false;
	if (msg_find_soa(session->response, session->response_len, soa, serial))
		return true;
	if (rcode == RCODE_NOTAUTH)
		session_fail(session, target,
		    "our key is rejected (NOTAUTH); check its name and secret, "
		    "and the clock");
	else
		session_fail(session, target,
		    "no SOA record (%s); check that the zone exists there, and "
		    "that our key may query it",
		    rcode_text((unsigned)rcode));
	return false;
}

enum msg_answer
session_query(struct session *session, size_t target, const struct name *name,
    uint16_t type, struct rr *rr)
{
	builder_init(
	    &session->builder, session->request, OPCODE_QUERY, name, type);
	if (!session_is_rcode(session_exchange(session, target)))
		return MSG_ANSWER_FAILED;
	return msg_find_answer(session->response, session->response_len, rr);
}

bool
session_query_marker(
    struct session *session, size_t target, struct marker *marker)
{
	struct name owner = metadata_owner(session->zone, NULL);
	struct rr rr;

	return session_query(session, target, &owner, TYPE_TXT, &rr) ==
		   MSG_ANSWER_FOUND &&
	       metadata_parse_marker(rr.rdata, marker);
}

/* Fails a target whose records the comparison could not keep. */
static void
fail_comparison(struct session *session, size_t target, const struct diff *diff)
{
	if (targets_contain(diff->too_large, target))
		session_fail(session, target,
		    "too large to compare: over %zu million names, or over %zu "
		    "MiB of differences; if its zone is correct, load it into "
		    "the other servers",
		    NAME_SUMS_MAX / 2 / 1000000, DIFF_SIZE_MAX >> 20);
	else
		session_fail(session, target, "out of memory");
}

/* Fails a target whose transfer has failed, with the likely cause. */
static void
fail_transfer(struct session *session, size_t target)
{
	const struct xfr_in *transfer = &session->conns[target].xfr;
	char owner[NAME_TEXT_MAX];

	if (transfer->rcode == RCODE_SERVFAIL)
		session_fail(session, target,
		    "AXFR failed (SERVFAIL); see the server's log. Causes "
		    "include an RRset over 64 kB in Knot, and "
		    "outgoing-axfr-expand-alias in PowerDNS");
	else if (transfer->rcode != RCODE_NOERROR)
		session_fail(session, target,
		    "AXFR refused (%s); allow it for our key: "
		    "TSIG-ALLOW-AXFR in PowerDNS, allow-transfer in BIND, "
		    "\"action: transfer\" in Knot%s",
		    rcode_text(transfer->rcode),
		    transfer->rcode == RCODE_REFUSED
			? ". PowerDNS also refuses it in NSEC3 narrow mode"
			: ". Other causes are that the server has no such "
			  "zone, and disable-axfr in PowerDNS");
	else if (transfer->bad_owner.len > 0)
		session_fail(session, target, "AXFR failed: %s at %.200s",
		    transfer->error, name_text(&transfer->bad_owner, owner));
	else
		session_fail(
		    session, target, "AXFR failed: %s", transfer->error);
}

static bool
is_transferring(const struct session_conn *conn)
{
	return conn->xfr.state == XFR_REQUESTED ||
	       conn->xfr.state == XFR_STARTED;
}

/* Passes on the records received so far. Returns whether more are
 * expected. */
static bool
read_transfer(struct session *session, size_t target,
    const struct session_receiver *receiver)
{
	struct session_conn *conn = &session->conns[target];
	uint64_t now_s = wall_s();
	struct record record;
	const uint8_t *msg;
	size_t len;

	while (is_transferring(conn) &&
	       (msg = stream_next(&conn->in, &len)) != NULL &&
	       xfr_in_handle_response(&conn->xfr, msg, len, now_s)) {
		conn->received += len;
		while (xfr_in_next_canonical(&conn->xfr, &record)) {
			receiver->receive(
			    session, target, &record, receiver->arg);
			if (!targets_contain(session->targets, target))
				return false;
		}
	}
	if (conn->xfr.state == XFR_FAILED)
		fail_transfer(session, target);
	return is_transferring(conn);
}

/* Abandons the running transfers if they are overdue and delay other work. */
static void
yield_if_overdue(struct session *session, target_set running, uint64_t start_us)
{
	uint64_t received = 0, due_us, now_us = mono_us();
	size_t t;

	/*
	 * A large zone takes long even on a healthy server, and with a fixed
	 * limit it would always be abandoned. The target that has sent the most
	 * shows the size, also for one that is still reading its database.
	 */
	TARGETS_FOREACH (t, session->targets) {
		if (session->conns[t].received > received)
			received = session->conns[t].received;
	}
	due_us = start_us + OVERDUE_US + received;
	if (targets_is_empty(running) || now_us < due_us ||
	    session->must_yield == NULL)
		return;
	session->was_overdue = true;
	if (!session->must_yield(session->arg, now_us - due_us,
		targets_without(session->targets, running)))
		return;
	session->abandoned |= running;
	session->targets = targets_without(session->targets, running);
}

void
session_read_zone(
    struct session *session, const struct session_receiver *receiver)
{
	uint64_t start_us = mono_us();
	target_set running = session->targets;
	size_t t;

	TARGETS_FOREACH (t, running)
		send_request(session, t,
		    xfr_in_start(&session->conns[t].xfr, session->zone,
			&session->conf->targets[t].tsig, session->conns[t].hmac,
			(uint16_t)arc4random(), wall_s(),
			session->signed_request));
	running &= session->targets;
	while (!targets_is_empty(running)) {
		poll_targets(
		    session, running, TRANSFER_IDLE, TRANSFER_DURATION);
		TARGETS_FOREACH (t, running & session->targets) {
			if (!read_transfer(session, t, receiver))
				targets_remove(&running, t);
		}
		/*
		 * One server stalls in the transfer of one zone. There is only
		 * one sync thread, so all other repairs would wait for the
		 * timeout, which can be a minute or more.
		 * Test: test_overdue_transfer_is_abandoned_without_an_error.
		 */
		yield_if_overdue(session, running & session->targets, start_us);
		running &= session->targets;
	}
	assert(!targets_overlap(session->abandoned, session->targets));
	/*
	 * The rest of an abandoned transfer is still arriving. The next zone's
	 * SOA query would read it as its response, and fail the target.
	 * Test: test_overdue_transfer_is_abandoned_without_an_error.
	 */
	session_disconnect(session);
}

static void
add_to_diff(struct session *session, size_t target, const struct record *record,
    void *diff)
{
	if (!diff_add(diff, target, record))
		fail_comparison(session, target, diff);
}

void
session_transfer(struct session *session, struct diff *diff)
{
	struct session_receiver receiver = {
	    .receive = add_to_diff, .arg = diff};
	size_t t;

	diff->zone = session->zone;
	/*
	 * Digests are comparable only under one key. With a new key, every name
	 * would seem to have changed since the baseline or the first transfer.
	 * Test: test_key_of_a_baseline_is_kept.
	 */
	if (!diff->is_second && diff->baseline == NULL)
		arc4random_buf(diff->key, sizeof(diff->key));
	session_read_zone(session, &receiver);
	if (diff->is_second) {
		diff_end_second(diff, session->targets);
	} else if (!diff_end_first(diff, session->targets)) {
		TARGETS_FOREACH (t, session->targets)
			session_fail(session, t, "out of memory");
	}
	/* A target has sent so many differing names that diff_end_first() has
	 * left it out. Unless it fails, it would seem to have no difference. */
	TARGETS_FOREACH (t, diff->too_large & session->targets)
		fail_comparison(session, t, diff);
}

uint32_t
session_transfer_serial(const struct session *session, size_t target)
{
	return session->conns[target].xfr.serial;
}

struct signing
session_transfer_signing(const struct session *session, size_t target)
{
	return session->conns[target].xfr.signing;
}
