/* SPDX-License-Identifier: ISC */
#include "worker/frontend/request_log.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/mono.h"
#include "lib/base/sbuf.h"
#include "lib/dns/text.h"
#include "lib/request/audit.h"

/* Escaped names are truncated to this many characters. */
#define LOGGED_NAME_MAX 200
#define CLIENT_TEXT_MAX (ADDR_TEXT_MAX + sizeof("/tcp"))

static void
add_name(struct sbuf *line, const char *label, const struct name *name)
{
	char text[NAME_TEXT_MAX];

	sbuf_addf(
	    line, " %s=%.*s", label, LOGGED_NAME_MAX, name_text(name, text));
}

/* Adds who has sent a request, and the details that explain this cause. */
static void
add_request(struct sbuf *line, enum counter cause, const struct addr *from,
    const struct request *req)
{
	char addr[ADDR_TEXT_MAX];

	sbuf_addf(line, "client %s/%s", addr_text(from, addr),
	    req->is_tcp ? "tcp" : "udp");
	if (req->has_tsig)
		add_name(line, "key", &req->tsig.key);
	else if (req->client != NULL) /* relayed by another worker */
		add_name(line, "key", &req->client->tsig.name);
	if (cause == STAT_BAD_TIME)
		sbuf_addf(line, " signed=%llu now=%llu",
		    (unsigned long long)req->tsig.time_signed,
		    (unsigned long long)wall_s());
	if (cause == STAT_UNKNOWN_ZONE || cause == STAT_ZONE_DENIED ||
	    cause == STAT_OUT_OF_ZONE || cause == STAT_NAME_DENIED ||
	    cause == STAT_TYPE_DENIED)
		add_name(line, "zone", &req->msg.zone);
}

static void
warn(struct sbuf *line, unsigned nsuppressed)
{
	if (nsuppressed > 0)
		sbuf_addf(line, " (%u more suppressed)", nsuppressed);
	log_warn("%s", line->text);
}

void
request_log_cause(struct worker_stats *st, enum counter cause,
    const struct addr *from, const struct request *req)
{
	char buf[LOG_LINE_MAX];
	unsigned nsuppressed;
	struct sbuf line;
	struct name first;

	if (!log_is_enabled(LEVEL_WARNING) ||
	    !log_rate_allow(&st->rates[cause], *st->now_us, &nsuppressed))
		return;
	sbuf_init(&line, buf, sizeof(buf));
	add_request(&line, cause, from, req);
	if (req->id != 0 &&
	    update_first_name(req->data, req->len, &req->msg, &first))
		add_name(&line, "name", &first);
	sbuf_addf(&line, ": %s", counters_hint(cause));
	warn(&line, nsuppressed);
}

void
request_log_problem(const struct conf *conf, const struct slot *s,
    const struct problem *p, unsigned nsuppressed)
{
	char addr[ADDR_TEXT_MAX], type[TYPE_TEXT_MAX], buf[LOG_LINE_MAX];
	struct sbuf line;
	struct rr rr;
	struct rd r;

	sbuf_init(&line, buf, sizeof(buf));
	add_request(&line, (enum counter)p->cause, &s->origin.from, &s->req);
	if (p->address.sa.sa_family != AF_UNSPEC)
		sbuf_addf(
		    &line, " address=%s", addr_host_text(&p->address, addr));
	if (p->cause == STAT_NAME_DENIED || p->cause == STAT_TYPE_DENIED) {
		rd_init(&r, s->req.data, s->req.len);
		r.pos = s->req.denied;
		rr_read(&r, &rr);
		add_name(&line, "name", &rr.owner);
		sbuf_addf(&line, " type=%s", type_text(rr.type, type));
	} else {
		add_name(&line, "name", &p->name);
	}
	sbuf_add(&line, ": ");
	problem_add_reason(&line, p, conf);
	warn(&line, nsuppressed);
}

static const char *
response_text(const struct update *u)
{
	return u->is_silent ? "none" : rcode_text(u->rcode);
}

/* Returns the result of the last UPDATE that was meant for a target. */
static const char *
outcome_text(const struct fanout *f, size_t target)
{
	const struct outcome *o = &f->outcomes[target];

	if (!targets_contain(f->sent, target))
		return "not-sent";
	if (o->class == OUTCOME_PENDING)
		return "abandoned";
	if (o->class == OUTCOME_FAILED)
		return counters_target_name((enum target_counter)o->cause);
	return rcode_text(o->rcode);
}

static void
format_update(
    struct sbuf *line, const struct frontend *fe, const struct slot *s)
{
	const struct request *req = &s->req;
	const struct fanout *f = &s->update.fanout;
	char addr[ADDR_TEXT_MAX];
	struct name first;
	size_t i;

	sbuf_addf(line, "update id=%s%llu client=%s/%s", fe->id_prefix,
	    (unsigned long long)req->id, addr_text(&s->origin.from, addr),
	    req->is_tcp ? "tcp" : "udp");
	add_name(line, "key", &req->client->tsig.name);
	add_name(line, "zone", &req->msg.zone);
	if (update_first_name(req->data, req->len, &req->msg, &first))
		add_name(line, "name", &first);
	sbuf_addf(line, " records=%u", (unsigned)req->msg.counts[MSG_UPDATE]);
	if (f->strategy == CONFIRM_ALL)
		sbuf_add(line, " strategy=all");
	else if (f->strategy == CONFIRM_AVAILABLE)
		sbuf_add(line, " strategy=available");
	else
		sbuf_addf(line, " strategy=%u", f->strategy);
	sbuf_addf(line, " rcode=%s", response_text(&s->update));
	TARGETS_FOREACH (i, req->targets) {
		sbuf_addf(line, " %s=%s", fe->conf->targets[i].name,
		    outcome_text(f, i));
		if (targets_contain(f->sent, i) &&
		    f->outcomes[i].class != OUTCOME_PENDING)
			sbuf_addf(line, "/%ums", f->outcomes[i].ms);
	}
}

/* Returns the number of the update's anomalies, and stores their counters. */
static size_t
find_anomalies(const struct update *u, enum counter found[3])
{
	size_t n = 0;

	if (u->applied != u->req->targets && fanout_is_divergent(&u->fanout))
		found[n++] = STAT_RCODE_MISMATCH;
	if (u->applied != 0 && u->applied != u->req->targets)
		found[n++] = STAT_PARTIALLY_APPLIED;
	if (u->applied != 0 && u->rcode == RCODE_SERVFAIL)
		found[n++] = STAT_APPLIED_UNCONFIRMED;
	return n;
}

bool
request_log_is_needed(const struct slot *s)
{
	enum counter found[3];

	return log_is_enabled(LEVEL_INFO) ||
	       find_anomalies(&s->update, found) > 0;
}

void
request_log_update(struct frontend *fe, const struct slot *s)
{
	enum counter found[3];
	size_t nfound = find_anomalies(&s->update, found);
	unsigned suppressed;
	enum log_level level = LEVEL_INFO;
	struct worker_stats *st = &fe->stats;
	char buf[LOG_LINE_MAX];
	struct sbuf line;
	size_t i;

	sbuf_init(&line, buf, sizeof(buf));
	format_update(&line, fe, s);
	for (i = 0; i < nfound; i++) {
		enum counter c = found[i];

		st->worker.count[c]++;
		sbuf_addf(&line, ": %s", counters_hint(c));
		suppressed = 0;
		/* In a synced zone a missed update is repaired. */
		if (log_rate_allow(&st->rates[c], fe->now_us, &suppressed) &&
		    (c != STAT_PARTIALLY_APPLIED || s->update.zone == NULL))
			level = LEVEL_WARNING;
		if (suppressed > 0)
			sbuf_addf(&line, " (%u more suppressed)", suppressed);
	}
	log_line(level, "%s", line.text);
}

/* Returns NOERROR exactly if the target is known to have applied the update. In
 * a synced zone the last UPDATE can be a retry or a dry run. */
static const char *
audit_result(const struct update *u, size_t target)
{
	if (targets_contain(u->applied, target))
		return rcode_text(RCODE_NOERROR);
	if (u->fanout.outcomes[target].class == OUTCOME_APPLIED)
		return "not-sent";
	return outcome_text(&u->fanout, target);
}

/* Sets what the lines of an update have in common, apart from the results.
 * Returns its update section. */
static struct rd
begin_audit(struct frontend *fe, const struct slot *s, struct audit *a,
    char client[CLIENT_TEXT_MAX])
{
	const struct request *req = &s->req;
	char addr[ADDR_TEXT_MAX];
	struct rd records;

	a->client = client;
	a->key = &req->client->tsig.name;
	a->zone = &req->msg.zone;
	a->conf = fe->conf;
	a->scratch = fe->audit_scratch;
	snprintf(a->id, sizeof(a->id), "%s%llu", fe->id_prefix,
	    (unsigned long long)req->id);
	snprintf(client, CLIENT_TEXT_MAX, "%s/%s",
	    addr_text(&s->origin.from, addr), req->is_tcp ? "tcp" : "udp");
	rd_init(&records, req->data, req->msg.additional_start);
	records.pos = req->msg.update_start;
	return records;
}

enum counter
request_log_reserve_audit(struct frontend *fe, struct slot *s)
{
	const char *longest = counters_target_name(TSTAT_INVALID_TSIG_ERROR);
	struct audit a = {.rcode = longest};
	char client[CLIENT_TEXT_MAX];
	struct rd records;
	size_t size, i;

	s->audit_size = 0;
	if (!fe->conf->audit_log)
		return STAT_ACCEPTED;
	/* No result has a longer text. */
	TARGETS_FOREACH (i, s->req.targets)
		a.results[i] = longest;
	records = begin_audit(fe, s, &a, client);
	size = audit_bound_size(&a, records);
	if (size > LOG_RESERVATION_MAX)
		return STAT_AUDIT_TOO_LARGE;
	if (size > 0 && !log_reserve(s->key, size))
		return STAT_AUDIT_BACKLOG;
	s->audit_size = size;
	return STAT_ACCEPTED;
}

static void
emit_reserved(void *arg, const char *line)
{
	const uint32_t *key = arg;

	log_record_reserved(*key, line);
}

void
request_log_audit(struct frontend *fe, const struct slot *s)
{
	uint32_t key = s->key;
	struct audit a = {.emit = emit_reserved, .arg = &key};
	char client[CLIENT_TEXT_MAX];
	struct rd records;
	struct rr rr;
	size_t i;

	if (s->audit_size == 0)
		return;
	a.rcode = response_text(&s->update);
	TARGETS_FOREACH (i, s->req.targets)
		a.results[i] = audit_result(&s->update, i);
	records = begin_audit(fe, s, &a, client);
	for (i = 1; i <= s->req.msg.counts[MSG_UPDATE]; i++) {
		rr_read(&records, &rr);
		audit_record(&a, i, &rr);
	}
	log_unreserve(key, s->audit_size);
}
