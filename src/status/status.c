/* SPDX-License-Identifier: ISC */
#include "status/status.h"

#include <string.h>

#include "base/json.h"
#include "base/mono.h"
#include "dns/text.h"
#include "status/age.h"

#define COLUMNS 80
#define ZONES_LISTED_MAX 8

static const char *const zone_states[] = {
    "unverified", "in sync", "conflict", "behind", "failed"};
static const char *const daemon_states[] = {"OK", "degraded", "down"};

void
status_read(struct status *v, const struct supervisor *s,
    const struct totals *sum, const struct health *h)
{
	const struct stats *w = &sum->worker;
	const struct conf *conf = s->current->conf;
	size_t up = 0, serving = 0, need, i;

	*v = (struct status){.uptime_s = (mono_us() - s->start_us) / 1000000,
	    .received =
		w->count[STAT_RECEIVED_UDP] + w->count[STAT_RECEIVED_TCP],
	    .responded = w->count[STAT_RESPONSES],
	    .accepted = w->count[STAT_ACCEPTED],
	    .inflight = w->gauge[GAUGE_INFLIGHT_UPDATES],
	    .no_response = w->count[STAT_NO_RESPONSE],
	    .rcode_mismatch = w->count[STAT_RCODE_MISMATCH],
	    .partially_applied = w->count[STAT_PARTIALLY_APPLIED],
	    .p50_s = hist_quantile(w->responses + RESPONSES_BUCKET, 50),
	    .p99_s = hist_quantile(w->responses + RESPONSES_BUCKET, 99)};
	for (i = 0; i < conf->workers; i++)
		v->workers += s->current->children[i].pid != 0 &&
			      s->current->children[i].is_ready;
	for (i = 0; i < conf->ntargets; i++) {
		enum target_state state = h->targets[i].state;

		up += state == TARGET_UP;
		serving += health_is_serving(state);
	}
	need = conf_confirmations(conf->require_confirmation,
	    (unsigned)conf->ntargets -
		targets_count(s->current->live_settings.disabled));
	if (v->workers == 0 || serving < need)
		v->state = STATE_DOWN;
	else if (v->workers < conf->workers || up < conf->ntargets ||
		 !s->reload.is_ok || s->compared.result > COMPARED_EQUAL)
		v->state = STATE_DEGRADED;
	else
		v->state = STATE_OK;
}

/* Text output */

static const char *
quantile_text(const char *quantile)
{
	return strcmp(quantile, "+Inf") == 0 ? "> 5" : quantile;
}

void
status_describe_daemon(FILE *out, const struct status *v,
    const struct supervisor *s,
    void (*line)(FILE *out, const char *label, const char *text))
{
	static const char *const results[] = {[COMPARED_EQUAL] = "equal",
	    [COMPARED_DIFFERENT] = "DIFFERENT: see \"ddns-muxctl compare\"",
	    [COMPARED_FAILED] = "FAILED: see \"ddns-muxctl compare\""};
	char age[AGE_TEXT_MAX], text[200];

	snprintf(text, sizeof(text), "%s, up for %s", PACKAGE_VERSION,
	    age_text(v->uptime_s, age));
	line(out, "ddns-mux", text);
	line(out, "state", daemon_states[v->state]);
	snprintf(text, sizeof(text), "%zu of %u, %llu restarts", v->workers,
	    s->current->conf->workers, (unsigned long long)s->restarts);
	line(out, "workers", text);
	if (s->reload.started > 0) {
		snprintf(text, sizeof(text), "%s%s ago",
		    s->reload.is_ok
			? "succeeded "
			: "FAILED (see the log); configuration loaded ",
		    age_since(s->current->serving_since_s, age));
		line(out, "reload", text);
	}
	if (s->compared.at_s != 0) {
		snprintf(text, sizeof(text), "%s ago: %s",
		    age_since(s->compared.at_s, age),
		    results[s->compared.result]);
		line(out, "compared", text);
	}
	snprintf(text, sizeof(text), "%llu received, %llu responses",
	    v->received, v->responded);
	line(out, "messages", text);
	snprintf(text, sizeof(text),
	    "%llu accepted, %llu in flight, %llu without a response",
	    v->accepted, v->inflight, v->no_response);
	line(out, "updates", text);
	if (v->p50_s == NULL)
		return;
	snprintf(text, sizeof(text), "p50 %s s, p99 %s s",
	    quantile_text(v->p50_s), quantile_text(v->p99_s));
	line(out, "latency", text);
}

/* Prints a label, and then text from column indent on, wrapped at spaces. */
static void
print_wrapped(FILE *out, const char *label, int indent, const char *text)
{
	size_t width = (size_t)(COLUMNS - indent), len;

	for (; *text != '\0'; text += len + strspn(text + len, " ")) {
		len = strnlen(text, width);
		while (len > 0 && text[len] != ' ' && text[len] != '\0')
			len--;
		len += strcspn(text + len, " ");
		fprintf(out, "%-*s%.*s\n", indent, label, (int)len, text);
		label = "";
	}
}

static void
print_line(FILE *out, const char *label, const char *text)
{
	print_wrapped(out, label, 11, text);
}

static void
print_detail(FILE *out, const char *text)
{
	print_wrapped(out, "", 4, text);
}

void
status_describe_target(FILE *out, const struct generation *g,
    const struct health *h, size_t target, bool is_full,
    void (*line)(FILE *out, const char *text))
{
	char buf[HEALTH_TEXT_MAX], zone[NAME_TEXT_MAX], age[AGE_TEXT_MAX];
	const struct report_zone *z;
	struct sbuf text;

	line(out, health_reason(&h->targets[target], buf));
	is_full |= g->conf->sync_zones.count <= ZONES_LISTED_MAX;
	for (z = g->zones; z < g->zones + g->nzones; z++) {
		if (z->target != target ||
		    (z->state == SYNC_IN_SYNC && !is_full))
			continue;
		sbuf_init(&text, buf, sizeof(buf));
		sbuf_addf(&text, "zone %s: %s", name_text(z->name, zone),
		    zone_states[z->state]);
		if (z->pending > 0)
			sbuf_addf(
			    &text, ", %u to repair", (unsigned)z->pending);
		if (z->conflicts > 0)
			sbuf_addf(
			    &text, ", %u to resolve", (unsigned)z->conflicts);
		if (z->verified_s != 0)
			sbuf_addf(&text, ", last verified %s ago",
			    age_since(z->verified_s, age));
		line(out, buf);
		line(out, z->reason);
	}
}

void
status_print_targets(
    FILE *out, const struct generation *g, const struct health *h, bool is_full)
{
	static const char *const marks[] = {"?", "+", "~", "!", "x", "-"};
	char address[CONF_ADDRESS_TEXT_MAX], polls[HEALTH_RECENT_POLLS + 1];
	char text[HEALTH_TEXT_MAX], age[AGE_TEXT_MAX];
	size_t i;

	fprintf(out, "  %-18s %-22s polls     state\n", "target", "address");
	for (i = 0; i < g->conf->ntargets; i++) {
		const struct conf_target *conf = &g->conf->targets[i];
		const struct target_health *t = &h->targets[i];

		snprintf(text, sizeof(text), "%-18s %-22s %-8s  %s for %s",
		    conf->name, conf_target_address(conf, address),
		    status_recent_polls(t, polls), health_state_name(t->state),
		    age_since(t->since_s, age));
		print_wrapped(out, marks[t->state], 2, text);
		status_describe_target(out, g, h, i, is_full, print_detail);
	}
}

const char *
status_recent_polls(
    const struct target_health *t, char text[HEALTH_RECENT_POLLS + 1])
{
	unsigned i;

	for (i = 0; i < t->nresponses; i++)
		text[i] = (t->responses >> (t->nresponses - 1 - i) & 1) != 0
			      ? '+'
			      : '.';
	text[i] = '\0';
	return text;
}

/* JSON output. Target names contain no characters that need escaping. */

static const char *
quantile_json(const char *quantile)
{
	return quantile != NULL && strcmp(quantile, "+Inf") != 0 ? quantile
								 : "null";
}

static void
print_json(FILE *out, const struct status *v, const struct supervisor *s,
    const struct health *h)
{
	char address[CONF_ADDRESS_TEXT_MAX], polls[HEALTH_RECENT_POLLS + 1];
	const struct conf *conf = s->current->conf;
	char text[HEALTH_TEXT_MAX];
	size_t i;

	fprintf(out,
	    "{\"version\": \"%s\", \"generation\": %u, \"uptime_s\": %llu, "
	    "\"state\": \"%s\", \"workers\": %zu, \"workers_wanted\": %u, "
	    "\"restarts\": %llu, \"reload_ok\": %s, "
	    "\"received\": %llu, \"responses\": %llu, \"accepted\": %llu, "
	    "\"inflight_updates\": %llu, \"no_response\": %llu, "
	    "\"rcode_mismatch\": %llu, \"partially_applied\": %llu, "
	    "\"p50_s\": %s, \"p99_s\": %s, \"targets\": [",
	    PACKAGE_VERSION, s->current->number, v->uptime_s,
	    daemon_states[v->state], v->workers, conf->workers,
	    (unsigned long long)s->restarts, s->reload.is_ok ? "true" : "false",
	    v->received, v->responded, v->accepted, v->inflight, v->no_response,
	    v->rcode_mismatch, v->partially_applied, quantile_json(v->p50_s),
	    quantile_json(v->p99_s));
	for (i = 0; i < conf->ntargets; i++) {
		const struct target_health *t = &h->targets[i];

		fprintf(out,
		    "%s{\"name\": \"%s\", \"address\": \"%s\", "
		    "\"state\": \"%s\", \"changed_at\": %llu, "
		    "\"polls\": \"%s\"",
		    i > 0 ? ", " : "", conf->targets[i].name,
		    conf_target_address(&conf->targets[i], address),
		    health_state_name(t->state), (unsigned long long)t->since_s,
		    status_recent_polls(t, polls));
		json_print(out, ", \"reason\": ", health_reason(t, text));
		fputc('}', out);
	}
	fputs("], \"zones\": [", out);
	for (i = 0; i < s->current->nzones; i++) {
		const struct report_zone *z = &s->current->zones[i];

		json_print(out, i > 0 ? ", {\"zone\": " : "{\"zone\": ",
		    name_text(z->name, text));
		fprintf(out,
		    ", \"target\": \"%s\", \"state\": \"%s\", \"pending\": %u, "
		    "\"conflicts\": %u, \"verified_at\": %llu",
		    conf->targets[z->target].name, zone_states[z->state],
		    (unsigned)z->pending, (unsigned)z->conflicts,
		    (unsigned long long)z->verified_s);
		json_print(out, ", \"reason\": ", z->reason);
		fputc('}', out);
	}
	fputs("]}\n", out);
}

enum daemon_state
status_print(FILE *out, const struct supervisor *s, const struct totals *sum,
    const struct health *h, enum status_format format)
{
	struct status v;

	status_read(&v, s, sum, h);
	if (format == STATUS_JSON) {
		print_json(out, &v, s, h);
		return v.state;
	}
	status_describe_daemon(out, &v, s, print_line);
	fputc('\n', out);
	if (format == STATUS_EXPLAINED)
		fprintf(out,
		    ".-- + up, ~ not in sync, ! refuses updates, "
		    "x down, - disabled\n"
		    "|%43s.-- last eight polls, newest last:\n"
		    "|%43s|   + response, . none\n",
		    "", "");
	status_print_targets(out, s->current, h, format == STATUS_EXPLAINED);
	return v.state;
}
