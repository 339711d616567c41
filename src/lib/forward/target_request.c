/* SPDX-License-Identifier: ISC */
/* One request to a target: ID, TSIG, response, outcome, counters and log. */
#include "lib/forward/target_internal.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/compat.h"
#include "lib/base/mono.h"
#include "lib/base/sbuf.h"
#include "lib/dns/dns.h"
#include "lib/dns/text.h"

#define LOGGED_NAME_MAX 200 /* characters */

#define ID_TRIES 65536 /* enough to skip any run of consecutive IDs in use */

static void handle_authenticated(struct target *target, struct pending *pending,
    size_t response_len);
static void handle_invalid(struct target *target, struct pending *pending);
static void retry_over_tcp(struct target *target, struct pending *pending);
static void finish(struct target *target, struct pending *pending,
    struct outcome outcome, size_t response_len);

const struct conf_tsig *
target_request_key(const struct target *target, const struct request *req)
{
	static const struct conf_tsig no_key = {.is_unsigned = true};

	return req->is_anonymous ? &no_key : &target->target->tsig;
}

void
target_request_count(struct target *target, enum target_counter counter)
{
	atomic_fetch_add_explicit(&target->stats.count[counter], 1,
	    memory_order_relaxed);
}

/* Records the RCODE and latency of a response to a client's request. */
static void
count_response(struct target *target, unsigned rcode, uint64_t us)
{
	_Atomic uint64_t *responses = target->stats.responses;

	atomic_fetch_add_explicit(&responses[rcode], 1, memory_order_relaxed);
	atomic_fetch_add_explicit(
	    &responses[RESPONSES_BUCKET + histogram_bucket(us)], 1,
	    memory_order_relaxed);
	atomic_fetch_add_explicit(&responses[RESPONSES_SUM_US], us,
	    memory_order_relaxed);
}

/* Connectivity failures are logged at level info, because the parent already
 * reports when a target goes down or up. */
static enum log_level
level_of(enum target_counter cause)
{
	return counters_target_has(cause,
		   TCAUSE_UNREACHABLE | TCAUSE_INTERRUPTED)
		   ? LEVEL_INFO
		   : LEVEL_WARNING;
}

/* Logs "event: detail; remedy". The event and the remedy come from the cause's
 * message. */
static void
log_failure(const struct target *target, const struct request *req,
    enum target_counter cause, const char *detail, unsigned suppressed)
{
	char addr[ADDR_TEXT_MAX], name_buf[NAME_TEXT_MAX], buf[LOG_LINE_MAX];
	const char *message = counters_target_message(cause);
	size_t event_len = strcspn(message, ";");
	struct sbuf line;
	struct name name;

	sbuf_init(&line, buf, sizeof(buf));
	sbuf_addf(&line, "target %s", target->target->name);
	if (strcmp(target->target->name, addr_text(&target->addr, addr)) != 0)
		sbuf_addf(&line, " %s", addr);
	sbuf_addf(&line, ": %.*s%s%s%s", (int)event_len, message,
	    detail[0] != '\0' ? ": " : "", detail, message + event_len);
	/* Identify the update, so that an operator can check the zone. */
	if (req != NULL && req->id != 0) {
		sbuf_addf(&line, " (update id=%s%llu zone=%.*s",
		    target->id_prefix, (unsigned long long)req->id,
		    LOGGED_NAME_MAX, name_text(&req->msg.zone, name_buf));
		if (update_first_name(req->data, req->len, &req->msg, &name))
			sbuf_addf(&line, " name=%.*s", LOGGED_NAME_MAX,
			    name_text(&name, name_buf));
		sbuf_add(&line, ")");
	}
	if (suppressed > 0)
		sbuf_addf(&line, " (%u more suppressed)", suppressed);
	log_line(level_of(cause), "%s", buf);
}

void
target_request_warn(struct target *target, const struct pending *pending,
    enum target_counter cause, const char *fmt, ...)
{
	unsigned suppressed;
	char detail[256];
	va_list ap;

	if (!log_is_enabled(level_of(cause)) ||
	    !log_rate_allow(&target->rates[cause], target->now_us, &suppressed))
		return;
	va_start(ap, fmt);
	vsnprintf(detail, sizeof(detail), fmt, ap);
	va_end(ap);
	log_failure(target, pending != NULL ? pending->req : NULL, cause,
	    detail, suppressed);
}

void
target_request_refill_ids(struct target *target)
{
	arc4random_buf(target->ids, sizeof(target->ids));
	target->ids_left = TARGET_ID_POOL_SIZE;
}

/*
 * Returns a candidate for a message ID. Over TCP the IDs are consecutive, since
 * the target may still respond to a request that was cancelled or timed out.
 */
static uint16_t
next_id(struct target *target, enum proto proto)
{
	uint16_t random_id;

	if (target->ids_left == 0)
		target_request_refill_ids(target);
	random_id = target->ids[--target->ids_left];
	return proto == PROTO_TCP ? target->tcp.next_id++ : random_id;
}

size_t
target_request_sign(struct target *target, struct pending *pending,
    const struct request *req, uint8_t wire[DNS_MSG_MAX])
{
	const struct conf_tsig *key = target_request_key(target, req);
	int tries = ID_TRIES;
	size_t len;

	if (forward_len(req, key) > DNS_MSG_MAX) {
		target_request_warn(target, pending, TSTAT_TOO_LARGE, "%s", "");
		target_request_count(target, TSTAT_TOO_LARGE);
		finish(target, pending,
		    (struct outcome){.class = OUTCOME_REFUSED,
			.rcode = RCODE_SERVFAIL,
			.cause = TSTAT_TOO_LARGE},
		    0);
		return 0;
	}
	while (tries > 0 && !pending_mark_sent(&target->table, pending,
				next_id(target, pending->proto)))
		tries--;
	if (tries == 0) {
		target_request_fail(target, pending, TSTAT_LOCAL_ERROR);
		return 0;
	}
	pending->sent_us = target->now_us;
	pending->forward.time_signed = wall_s();
	pending->is_grouped = req != pending->req;
	len = forward_write(req, key, target->hmac, &pending->forward, wire);
	if (len == 0)
		target_request_fail(target, pending, TSTAT_CRYPTO_ERROR);
	return len;
}

/* Returns the Unix time for the response to a request. It is derived from Time
 * Signed, in case the clock was stepped. */
static uint64_t
response_time_s(const struct target *target, const struct pending *pending)
{
	return pending->forward.time_signed +
	       (target->now_us - pending->sent_us) / 1000000;
}

/* Checks a response, and stores the result in pending->received. */
static void
check_response(struct target *target, struct pending *pending,
    const uint8_t *wire, size_t len)
{
	struct forward_context ctx = {.req = pending->req,
	    .tsig = target_request_key(target, pending->req),
	    .hmac = target->hmac,
	    .forward = &pending->forward,
	    .now_s = response_time_s(target, pending)};

	forward_check_response(&ctx, wire, len, &pending->received);
	if (pending->received.kind == FORWARD_IGNORED)
		target->invalid_us = target->now_us;
	else if (pending->received.target_time != 0)
		atomic_store_explicit(
		    &target->stats.gauge[TGAUGE_CLOCK_OFFSET_S],
		    pending->received.target_time - ctx.now_s,
		    memory_order_relaxed);
}

/* Handles the response in pending->received as the result of that request. */
static void
handle_result(struct target *target, struct pending *pending,
    const uint8_t *wire, size_t len)
{
	switch (pending->received.kind) {
	case FORWARD_VALID:
		if (pending->response != NULL)
			memcpy(pending->response, wire, len);
		handle_authenticated(target, pending, len);
		break;
	case FORWARD_TRUNCATED:
		retry_over_tcp(target, pending);
		break;
	case FORWARD_FAILED:
		target_request_warn(target, pending, pending->received.cause,
		    "remote time %llu, local %llu",
		    (unsigned long long)pending->received.target_time,
		    (unsigned long long)response_time_s(target, pending));
		target_request_fail(target, pending, pending->received.cause);
		break;
	case FORWARD_IGNORED:
		handle_invalid(target, pending);
		break;
	case FORWARD_NO_RESPONSE:
		break;
	}
}

/* Requeues a member of a rejected group, as if it had not been sent yet. */
static void
retry_alone(struct target *target, struct pending *pending)
{
	pending->must_go_alone = true;
	pending->times_sent = 0;
	pending->received =
	    (struct forward_response){.kind = FORWARD_NO_RESPONSE};
	pending_requeue(&target->table, pending);
}

bool
target_request_handle_response(struct target *target, enum proto proto,
    const uint8_t *wire, size_t len)
{
	struct forward_response received;
	struct pending *pending, *next;

	if (len < DNS_HEADER_LEN) {
		target_request_count(target, TSTAT_SHORT_RESPONSE);
		return false;
	}
	target->last_seen_us = target->now_us;
	pending = pending_find(&target->table, proto,
	    (uint16_t)(wire[0] << 8 | wire[1]));
	if (pending == NULL) {
		target_request_count(target, TSTAT_UNKNOWN_ID);
		return true;
	}
	pending_note_response(&target->table, pending);
	check_response(target, pending, wire, len);
	received = pending->received;
	if (proto == PROTO_TCP)
		target_group_measure(target, pending);
	/* The last member comes first, so requeued members keep their order. */
	for (; pending != NULL; pending = next) {
		next = pending_find_next(pending);
		pending->received = received;
		if (pending->is_grouped && !target_is_success(&received))
			retry_alone(target, pending);
		else
			handle_result(target, pending, wire, len);
	}
	return received.kind != FORWARD_IGNORED ||
	       received.cause != TSTAT_MALFORMED;
}

/* Completes the request with the RCODE of its authenticated response. */
static void
handle_authenticated(struct target *target, struct pending *pending,
    size_t response_len)
{
	static const enum target_counter counters[] = {
	    [OUTCOME_APPLIED] = TSTAT_APPLIED,
	    [OUTCOME_PREREQUISITE] = TSTAT_PREREQ_FAILED,
	    [OUTCOME_REFUSED] = TSTAT_REFUSED,
	    [OUTCOME_FAILED] = TSTAT_SERVER_FAILURE,
	};
	unsigned rcode = pending->received.rcode;
	enum outcome_class class =
	    aggregate_classify(rcode, route_classify(&pending->req->forms));
	enum target_counter counter = counters[class];

	/* An error RCODE for a query is not counted as a target failure. */
	if (DNS_OPCODE(pending->req->msg.flags) == OPCODE_QUERY)
		counter = TSTAT_QUERIES;
	else if (class == OUTCOME_REFUSED || class == OUTCOME_FAILED)
		target_request_warn(target, pending, counter, "RCODE %s",
		    rcode_text(rcode));
	/* A dry run that passes is followed by the update itself. */
	if (!pending->req->is_internal &&
	    !(pending->req->is_dry_run && class == OUTCOME_APPLIED)) {
		target_request_count(target, counter);
		count_response(target, rcode,
		    target->now_us - pending->start_us);
	}
	finish(target, pending,
	    (struct outcome){.class = (uint8_t) class,
		.rcode = (uint8_t)rcode,
		.cause = (uint16_t)counter},
	    response_len);
}

/* Handles an invalid response. Over UDP it may be spoofed, so the request keeps
 * waiting. Over TCP no other response will follow, so the request fails. */
static void
handle_invalid(struct target *target, struct pending *pending)
{
	const struct forward_response *resp = &pending->received;
	unsigned not_served =
	    DNS_OPCODE(pending->req->msg.flags) == OPCODE_QUERY ? RCODE_REFUSED
								: RCODE_NOTAUTH;

	/* A liveness probe queries the root. Any response will do, so do not
	 * log or count an error. */
	if (pending->req->is_internal &&
	    name_is_root(&pending->req->msg.zone)) {
		target_request_fail(target, pending, TSTAT_NO_CAUSE);
		return;
	}
	target_request_warn(target, pending, resp->cause, "%s",
	    rcode_text(resp->rcode));
	/* Knot does not sign its response for a zone that it does not serve,
	 * and no server signs one to a request that it cannot parse. A datagram
	 * could be forged, so it is confirmed over TCP. */
	if (!pending->req->is_internal && resp->cause == TSTAT_UNSIGNED &&
	    (resp->rcode == not_served || resp->rcode == RCODE_FORMERR) &&
	    resp->error == TSIG_ERROR_NONE &&
	    (pending->proto == PROTO_TCP ||
		target->target->transport == TRANSPORT_UDP)) {
		target_request_count(target, resp->cause);
		if (pending->proto == PROTO_UDP) {
			pending_requeue(&target->table, pending);
			pending->proto = PROTO_TCP;
			return;
		}
		finish(target, pending,
		    (struct outcome){.class = OUTCOME_REFUSED,
			.rcode = (uint8_t)resp->rcode,
			.cause = TSTAT_UNSIGNED},
		    0);
		return;
	}
	if (pending->proto == PROTO_TCP && resp->cause != TSTAT_MALFORMED)
		target_request_fail(target, pending, resp->cause);
	else
		target_request_count(target, resp->cause);
}

/* Handles a truncated response: retries over TCP, or fails if TCP was used. */
static void
retry_over_tcp(struct target *target, struct pending *pending)
{
	target_request_warn(target, pending, TSTAT_TRUNCATED, "%s",
	    pending->received.is_authenticated ? "possibly already applied"
					       : "unsigned");
	if (pending->proto == PROTO_TCP) {
		target_request_fail(target, pending, TSTAT_TRUNCATED_TCP);
		return;
	}
	target_request_count(target, TSTAT_TRUNCATED);
	pending_requeue(&target->table, pending);
	pending->proto = PROTO_TCP;
}

void
target_request_fail(struct target *target, struct pending *pending,
    enum target_counter cause)
{
	struct outcome outcome = {
	    .class = OUTCOME_FAILED, .cause = (uint16_t)cause};

	/* An invalid response is a more specific cause than a timeout. */
	if (pending->received.kind == FORWARD_IGNORED)
		outcome.cause = (uint16_t)pending->received.cause;
	if (cause != TSTAT_NO_CAUSE)
		target_request_count(target, cause);
	finish(target, pending, outcome, 0);
}

/* Queues the result and releases the request. The worker may then reuse the
 * request. */
static void
finish(struct target *target, struct pending *pending, struct outcome outcome,
    size_t response_len)
{
	struct target_result result = {
	    pending->job_id, outcome, pending->received, response_len, false};

	result.is_unreachable =
	    counters_target_has(outcome.cause, TCAUSE_UNREACHABLE) ||
	    (outcome.cause == TSTAT_TIMEOUT && !pending->is_cancelled &&
		target->now_us - target->last_seen_us >= target->timeout_us);
	/* A proxy without a backend accepts each connection and closes it.
	 * Only a probe that was first on the connection shows this: otherwise,
	 * an earlier request (still awaited) may have caused the close. */
	result.is_unreachable |=
	    outcome.cause == TSTAT_CLOSED && pending->req->is_internal &&
	    !target->tcp.has_responded && target->table.awaited[PROTO_TCP] <= 1;

	if (pending->received.kind != FORWARD_NO_RESPONSE &&
	    !pending->is_follower)
		window_add_sample(&target->window,
		    target->now_us - pending->sent_us);
	result.outcome.ms =
	    (uint32_t)((target->now_us - pending->start_us) / 1000);
	pending_remove(&target->table, pending);
	/* Cannot fail: the queue holds max_inflight results. */
	(void)queue_push(&target->results, &result);
}
