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
#define ANOMALIES_MAX 3 /* of one update; see find_anomalies() */

static void
add_name(struct sbuf *line, const char *label, const struct name *name)
{
	char text[NAME_TEXT_MAX];

	sbuf_addf(line, " %s=%.*s", label, LOGGED_NAME_MAX,
	    name_text(name, text));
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
	if (counters_has(cause, CAUSE_LOGS_TIME))
		sbuf_addf(line, " signed=%llu now=%llu",
		    (unsigned long long)req->tsig.time_signed,
		    (unsigned long long)wall_s());
	if (counters_has(cause, CAUSE_LOGS_ZONE))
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
request_log_cause(struct worker_stats *stats, enum counter cause,
    const struct addr *from, const struct request *req)
{
	char buf[LOG_LINE_MAX];
	unsigned nsuppressed;
	struct sbuf line;
	struct name first;

	if (!log_is_enabled(LEVEL_WARNING) ||
	    !log_rate_allow(&stats->rates[cause], *stats->now_us, &nsuppressed))
		return;
	sbuf_init(&line, buf, sizeof(buf));
	add_request(&line, cause, from, req);
	if (req->id != 0 &&
	    update_first_name(req->data, req->len, &req->msg, &first))
		add_name(&line, "name", &first);
	sbuf_addf(&line, ": %s", counters_message(cause));
	warn(&line, nsuppressed);
}

void
request_log_problem(const struct conf *conf, const struct slot *slot,
    const struct problem *problem, unsigned nsuppressed)
{
	char addr[ADDR_TEXT_MAX], type[TYPE_TEXT_MAX], buf[LOG_LINE_MAX];
	struct sbuf line;
	struct rr rr;
	struct rd reader;

	sbuf_init(&line, buf, sizeof(buf));
	add_request(&line, (enum counter)problem->cause, &slot->origin.from,
	    &slot->req);
	if (problem->address.sa.sa_family != AF_UNSPEC)
		sbuf_addf(&line, " address=%s",
		    addr_host_text(&problem->address, addr));
	add_name(&line, "name", &problem->name);
	if (counters_has(problem->cause, CAUSE_LOGS_RECORD)) {
		reader =
		    rd_range(slot->req.data, slot->req.denied, slot->req.len);
		rr_read(&reader, &rr);
		sbuf_addf(&line, " type=%s", type_text(rr.type, type));
	}
	sbuf_add(&line, ": ");
	problem_add_reason(&line, problem, conf);
	warn(&line, nsuppressed);
}

static const char *
response_text(const struct conf *conf, const struct update *update)
{
	if (fanout_is_silent(conf, update->req, update->rcode))
		return "none";
	return rcode_text(update->rcode);
}

/* Returns the result of the last UPDATE that was meant for a target. */
static const char *
outcome_text(const struct fanout *fanout, size_t target)
{
	const struct outcome *outcome = &fanout->outcomes[target];

	if (!targets_contain(fanout->sent, target))
		return "not-sent";
	if (outcome->class == OUTCOME_PENDING)
		return "abandoned";
	if (outcome->class == OUTCOME_FAILED)
		return counters_target_name((enum target_counter)
						outcome->cause);
	return rcode_text(outcome->rcode);
}

static void
format_update(struct sbuf *line, const struct frontend *frontend,
    const struct slot *slot)
{
	const struct request *req = &slot->req;
	const struct fanout *fanout = &slot->update.fanout;
	char addr[ADDR_TEXT_MAX];
	struct name first;
	size_t i;

	sbuf_addf(line, "update id=%s%llu client=%s/%s", frontend->id_prefix,
	    (unsigned long long)req->id, addr_text(&slot->origin.from, addr),
	    req->is_tcp ? "tcp" : "udp");
	add_name(line, "key", &req->client->tsig.name);
	add_name(line, "zone", &req->msg.zone);
	if (update_first_name(req->data, req->len, &req->msg, &first))
		add_name(line, "name", &first);
	sbuf_addf(line, " records=%u", (unsigned)req->msg.counts[MSG_UPDATE]);
	if (fanout->strategy == CONFIRM_ALL)
		sbuf_add(line, " strategy=all");
	else if (fanout->strategy == CONFIRM_AVAILABLE)
		sbuf_add(line, " strategy=available");
	else
		sbuf_addf(line, " strategy=%u", fanout->strategy);
	sbuf_addf(line, " rcode=%s",
	    response_text(frontend->conf, &slot->update));
	TARGETS_FOREACH (i, req->targets) {
		sbuf_addf(line, " %s=%s", frontend->conf->targets[i].name,
		    outcome_text(fanout, i));
		if (targets_contain(fanout->sent, i) &&
		    fanout->outcomes[i].class != OUTCOME_PENDING)
			sbuf_addf(line, "/%ums", fanout->outcomes[i].ms);
	}
}

/* Returns the number of the update's anomalies, and stores their counters. */
static size_t
find_anomalies(const struct update *update, enum counter found[ANOMALIES_MAX])
{
	bool is_applied_by_any = !targets_is_empty(update->applied);
	bool is_applied_by_all = update->applied == update->req->targets;
	size_t n = 0;

	if (!is_applied_by_all && fanout_is_divergent(&update->fanout))
		found[n++] = STAT_RCODE_MISMATCH;
	if (is_applied_by_any && !is_applied_by_all)
		found[n++] = STAT_PARTIALLY_APPLIED;
	if (is_applied_by_any && update->rcode == RCODE_SERVFAIL)
		found[n++] = STAT_APPLIED_UNCONFIRMED;
	return n;
}

bool
request_log_is_needed(const struct slot *slot)
{
	enum counter found[ANOMALIES_MAX];

	return log_is_enabled(LEVEL_INFO) ||
	       find_anomalies(&slot->update, found) > 0;
}

/* Returns whether an anomaly is a missed update that sync repairs, and that
 * therefore needs no warning. */
static bool
is_left_to_sync(const struct update *update, enum counter anomaly)
{
	if (update->zone == NULL)
		return false;
	/* Warn of a refusal, but not of a guard that a pass may have broken. */
	if (anomaly == STAT_RCODE_MISMATCH)
		return update->rcode == RCODE_NOERROR &&
		       targets_is_empty(fanout_in_class(&update->fanout,
			   OUTCOME_REFUSED));
	return anomaly == STAT_PARTIALLY_APPLIED;
}

void
request_log_update(struct frontend *frontend, const struct slot *slot)
{
	enum counter found[ANOMALIES_MAX];
	size_t nfound = find_anomalies(&slot->update, found);
	unsigned suppressed;
	enum log_level level = LEVEL_INFO;
	struct worker_stats *stats = &frontend->stats;
	char buf[LOG_LINE_MAX];
	struct sbuf line;
	size_t i;

	sbuf_init(&line, buf, sizeof(buf));
	format_update(&line, frontend, slot);
	for (i = 0; i < nfound; i++) {
		enum counter counter = found[i];

		stats->worker.count[counter]++;
		sbuf_addf(&line, ": %s", counters_message(counter));
		suppressed = 0;
		if (log_rate_allow(&stats->rates[counter], frontend->now_us,
			&suppressed) &&
		    !is_left_to_sync(&slot->update, counter))
			level = LEVEL_WARNING;
		if (suppressed > 0)
			sbuf_addf(&line, " (%u more suppressed)", suppressed);
	}
	log_line(level, "%s", line.text);
}

/* Returns NOERROR exactly if the target is known to have applied the update. In
 * a synced zone the last UPDATE can be a retry or a dry run. */
static const char *
audit_result(const struct update *update, size_t target)
{
	if (targets_contain(update->applied, target))
		return rcode_text(RCODE_NOERROR);
	if (update->fanout.outcomes[target].class == OUTCOME_APPLIED)
		return "not-sent";
	return outcome_text(&update->fanout, target);
}

/* Sets what the lines of an update have in common, apart from the results.
 * Returns its update section. */
static struct rd
begin_audit(struct frontend *frontend, const struct slot *slot,
    struct audit *audit, char client[CLIENT_TEXT_MAX])
{
	const struct request *req = &slot->req;
	char addr[ADDR_TEXT_MAX];

	audit->client = client;
	audit->key = &req->client->tsig.name;
	audit->zone = &req->msg.zone;
	audit->conf = frontend->conf;
	audit->scratch = frontend->audit_scratch;
	snprintf(audit->id, sizeof(audit->id), "%s%llu", frontend->id_prefix,
	    (unsigned long long)req->id);
	snprintf(client, CLIENT_TEXT_MAX, "%s/%s",
	    addr_text(&slot->origin.from, addr), req->is_tcp ? "tcp" : "udp");
	return msg_records(req->data, &req->msg, MSG_UPDATE);
}

enum counter
request_log_reserve_audit(struct frontend *frontend, struct slot *slot)
{
	const char *longest = counters_target_name(TSTAT_INVALID_TSIG_ERROR);
	struct audit audit = {.rcode = longest};
	char client[CLIENT_TEXT_MAX];
	struct rd records;
	size_t size, i;

	if (!frontend->conf->audit_log)
		return STAT_NO_CAUSE;
	/* No result has a longer text. */
	TARGETS_FOREACH (i, slot->req.targets)
		audit.results[i] = longest;
	records = begin_audit(frontend, slot, &audit, client);
	size = audit_bound_size(&audit, records);
	if (size > LOG_RESERVATION_MAX)
		return STAT_AUDIT_TOO_LARGE;
	if (size > 0 && !log_reserve(slot->key, size))
		return STAT_AUDIT_BACKLOG;
	slot->audit_size = size;
	return STAT_NO_CAUSE;
}

static void
emit_reserved(void *arg, const char *line)
{
	const uint32_t *key = arg;

	log_record_reserved(*key, line);
}

void
request_log_audit(struct frontend *frontend, const struct slot *slot)
{
	uint32_t key = slot->key;
	struct audit audit = {.emit = emit_reserved, .arg = &key};
	char client[CLIENT_TEXT_MAX];
	struct rd records;
	struct rr rr;
	size_t i;

	if (slot->audit_size == 0)
		return;
	audit.rcode = response_text(frontend->conf, &slot->update);
	TARGETS_FOREACH (i, slot->req.targets)
		audit.results[i] = audit_result(&slot->update, i);
	records = begin_audit(frontend, slot, &audit, client);
	for (i = 1; i <= slot->req.msg.counts[MSG_UPDATE]; i++) {
		rr_read(&records, &rr);
		audit_record(&audit, i, &rr);
	}
	log_unreserve(key, slot->audit_size);
}
