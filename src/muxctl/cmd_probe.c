/* SPDX-License-Identifier: ISC */
#include "muxctl/cmd_probe.h"

#include <stdlib.h>

#include "lib/base/json.h"
#include "lib/base/mono.h"
#include "lib/net/sock.h"
#include "lib/request/route.h"
#include "muxctl/cmd_compare.h"
#include "muxctl/ctl_client.h"
#include "muxctl/export_format.h"
#include "muxctl/probe_trial.h"
#include "sync/rules/metadata.h"

#define TIMEOUT_MAX_MS 5000 /* an operator is waiting */
#define SLOW_MS 350 /* close to the default client_deadline_ms */
#define TEXT_SIZE 1024

enum { EXIT_USABLE = 0, EXIT_UNUSABLE = 1 };

/* One run of the command. */
struct run {
	struct session *session;
	struct conf conf; /* the session's, with shorter timeouts */
	uint32_t targets;
	struct name named; /* the zone on the command line; len 0: none */
	struct probe_client *clients[CONF_TARGETS_MAX];
	struct probe first_queries[CONF_TARGETS_MAX];
	bool is_json;
	struct json json;
	int status;
};

/* The result for one target and zone. */
struct verdict {
	bool is_ok;
	struct sbuf text, warning;
	char text_buf[TEXT_SIZE], warning_buf[TEXT_SIZE];
};

static void
init_verdict(struct verdict *v)
{
	v->is_ok = false;
	sbuf_init(&v->text, v->text_buf, sizeof(v->text_buf));
	sbuf_init(&v->warning, v->warning_buf, sizeof(v->warning_buf));
}

/* Returns the buffer for one more warning. */
static struct sbuf *
begin_warning(struct verdict *v)
{
	if (v->warning.len > 0)
		sbuf_add(&v->warning, "; ");
	return &v->warning;
}

/* zone is NULL if the target has none. */
static void
report(
    struct run *r, size_t t, const struct name *zone, const struct verdict *v)
{
	const char *target = r->conf.targets[t].name;
	char buf[NAME_TEXT_MAX];
	const char *zone_text = zone != NULL ? name_text(zone, buf) : NULL;
	bool has_warning = v->warning.len > 0;

	if (!v->is_ok)
		r->status = EXIT_UNUSABLE;
	if (r->is_json) {
		json_begin_object(&r->json, NULL);
		json_string(&r->json, "target", target);
		json_string(&r->json, "zone", zone_text);
		json_bool(&r->json, "ok", v->is_ok);
		json_string(&r->json, "result", v->text.text);
		json_string(
		    &r->json, "warning", has_warning ? v->warning.text : NULL);
		json_end_object(&r->json);
		return;
	}
	if (zone == NULL)
		printf("%s: ", target);
	else if (r->named.len == 0)
		printf("%s %s: ", target, zone_text);
	printf("%s%s%s\n", v->text.text, has_warning ? "; warning: " : "",
	    v->warning.text);
	(void)fflush(stdout);
}

/* Iterates over the zones to probe on a target. */
static const struct name *
next_zone(const struct run *r, size_t t, const struct name *last)
{
	if (r->named.len > 0)
		return last == NULL ? &r->named : NULL;
	do
		last = cmd_compare_next_zone(&r->conf, last);
	while (
	    last != NULL && !targets_contain(route_targets(&r->conf, last), t));
	return last;
}

/* Returns whether a name is a synced zone's parent domain, or is below one. A
 * "zones" setting may list such a name, although it is not a zone. */
static bool
overlaps_synced_zone(const struct conf *conf, const struct name *name)
{
	size_t i;

	for (i = 0; i < conf->sync_zones.count; i++) {
		const struct name *zone = &conf->sync_zones.names[i];

		if (name_is_subdomain(zone, name) ||
		    name_is_subdomain(name, zone))
			return true;
	}
	return false;
}

/* Returns the address from which this host sends to a target. */
static const char *
source_text(const struct run *r, size_t t, char buf[ADDR_TEXT_MAX])
{
	struct addr remote = addr_table_get(r->session->addrs, t), local;
	int fd = sock_connect_udp(&remote, &r->conf.targets[t].source_address);
	bool is_known = fd != -1 && sock_local_addr(fd, &local) == 0;

	if (fd != -1)
		sock_close(fd);
	return is_known ? addr_host_text(&local, buf) : "unknown";
}

/* Sends the query and the update of the daemon's own checks. */
static struct probe_result
check_zone(struct run *r, size_t t, const struct name *zone)
{
	struct probe_result result = {
	    .zone = *zone, .is_synced = conf_is_synced(&r->conf, zone)};
	struct probe probe;

	probe_build(&probe, PROBE_QUERY, zone);
	result.steps[PROBE_QUERY] =
	    probe_client_exchange(r->clients[t], &probe.req);
	if (probe_is_fatal(&result.steps[PROBE_QUERY]))
		return result;
	if (result.is_synced)
		metadata_build_probe(&probe, zone);
	else
		probe_build(&probe, PROBE_UPDATE, zone);
	result.steps[PROBE_UPDATE] =
	    probe_client_exchange(r->clients[t], &probe.req);
	return result;
}

static void
warn_if_slow(const struct probe_result *check, struct verdict *v)
{
	/* The faster exchange is the better estimate of the round-trip time. */
	unsigned ms = 2 * (unsigned)mono_min(check->steps[PROBE_QUERY].ms,
			      check->steps[PROBE_UPDATE].ms);
	unsigned deadline_ms = ms / 100 * 200; /* twice as long, rounded */

	if (ms >= SLOW_MS)
		sbuf_addf(begin_warning(v),
		    "a synced update takes two round trips, %u ms: set "
		    "client_deadline_ms to at least %u, and Kea's "
		    "dns-server-timeout to %u",
		    ms, deadline_ms, export_format_kea_timeout_ms(deadline_ms));
}

/* Judges a zone whose check is done. A synced one must also pass a trial. */
static void
judge_zone(struct run *r, size_t t, const struct probe_result *check,
    struct verdict *v)
{
	char diagnosis[PROBE_TEXT_MAX], source[ADDR_TEXT_MAX];

	if (probe_is_ok(check) && check->is_synced) {
		enum probe_trial_result trial = probe_trial_run(
		    r->clients[t], r->session, t, &check->zone, &v->text);

		if (trial == TRIAL_FAILED)
			return;
		if (trial == TRIAL_UNPROTECTED)
			sbuf_addf(begin_warning(v),
			    "the server also accepts unsigned updates from our "
			    "address, %s, and sync can spread them: require "
			    "the "
			    "key (in PowerDNS, set the zone's "
			    "TSIG-ALLOW-DNSUPDATE)",
			    source_text(r, t, source));
		warn_if_slow(check, v);
	}
	v->is_ok = probe_is_ok(check);
	sbuf_add(&v->text, probe_text(check, diagnosis));
	if (probe_is_refused(check))
		sbuf_addf(&v->text,
		    "; our address is %s, which in PowerDNS must be in "
		    "allow-dnsupdate-from or the zone's ALLOW-DNSUPDATE-FROM",
		    source_text(r, t, source));
}

/* Probes a zone. *last is the target's previous check. Once a query has had no
 * response, that result stands for the remaining zones. */
static void
probe_zone(
    struct run *r, size_t t, const struct name *zone, struct probe_result *last)
{
	const struct probe_step *query = &last->steps[PROBE_QUERY];
	bool may_be_no_zone =
	    r->named.len == 0 && !conf_is_synced(&r->conf, zone);
	bool is_absent;
	struct verdict v;

	if (!probe_is_fatal(query))
		*last = check_zone(r, t, zone);
	is_absent = may_be_no_zone && query->has_response &&
		    !query->has_records && !probe_is_tsig_error(query) &&
		    !probe_is_ok(last);
	if (is_absent && overlaps_synced_zone(&r->conf, zone))
		return;
	init_verdict(&v);
	judge_zone(r, t, last, &v);
	if (is_absent)
		sbuf_add(&v.text,
		    "; if this name in \"zones\" is not itself a "
		    "zone, run \"ddns-muxctl probe TARGET ZONE\"");
	report(r, t, zone, &v);
}

/* Probes a target to which send_first_queries() has been applied. */
static void
probe_target(struct run *r, size_t t)
{
	const struct name *zone = next_zone(r, t, NULL);
	struct addr addr = addr_table_get(r->session->addrs, t);
	struct probe_result last = {.is_synced = false};
	struct verdict v;

	init_verdict(&v);
	if (zone == NULL) {
		sbuf_add(&v.text, "no zone is known; specify one");
		report(r, t, NULL, &v);
		return;
	}
	last.steps[PROBE_QUERY] = probe_client_wait(r->clients[t]);
	sbuf_addf(&v.text, "cannot resolve %s", r->conf.targets[t].host);
	for (; zone != NULL; zone = next_zone(r, t, zone)) {
		if (addr.sa.sa_family == AF_UNSPEC)
			report(r, t, zone, &v);
		else
			probe_zone(r, t, zone, &last);
	}
}

/* Queries all targets at once, so that the timeouts of dead ones overlap. */
static void
send_first_queries(struct run *r)
{
	size_t t;

	TARGETS_FOREACH (t, r->targets) {
		const struct name *zone = next_zone(r, t, NULL);

		if (zone == NULL)
			continue;
		probe_build(&r->first_queries[t], PROBE_QUERY, zone);
		probe_client_send(r->clients[t], &r->first_queries[t].req);
	}
}

static void
probe_targets(struct run *r)
{
	size_t t;

	send_first_queries(r);
	if (r->is_json) {
		json_begin_object(&r->json, NULL);
		json_begin_array(&r->json, "results");
	}
	TARGETS_FOREACH (t, r->targets)
		probe_target(r, t);
	if (r->is_json) {
		json_end_array(&r->json);
		json_bool(&r->json, "ok", r->status == EXIT_USABLE);
		json_end_object(&r->json);
	}
}

/* Sets r->targets and r->named. Returns false after printing an error. */
static bool
parse_operands(struct run *r, char **words)
{
	const struct conf_target *target;
	size_t t;

	if (words[0] == NULL) {
		for (t = 0; t < r->conf.ntargets; t++)
			r->targets |= target_bit(t);
		return true;
	}
	target = conf_find_target(&r->conf, words[0]);
	if (target == NULL) {
		(void)ctl_client_fail(
		    words[0], "no such target in the configuration");
		return false;
	}
	r->targets = target_bit((size_t)(target - r->conf.targets));
	if (words[1] != NULL && !name_from_text(words[1], &r->named)) {
		(void)ctl_client_fail(words[1], "invalid zone name");
		return false;
	}
	name_lower(&r->named);
	return true;
}

/* Returns false after printing an error. */
static bool
start_clients(struct run *r)
{
	size_t t;

	TARGETS_FOREACH (t, r->targets) {
		struct conf_target *target = &r->conf.targets[t];

		if (target->timeout_ms > TIMEOUT_MAX_MS)
			target->timeout_ms = TIMEOUT_MAX_MS;
		r->clients[t] =
		    probe_client_new(&r->conf, r->session->addrs, t);
		if (r->clients[t] == NULL) {
			(void)ctl_client_fail(
			    target->name, "out of memory or descriptors");
			return false;
		}
	}
	return true;
}

int
cmd_probe_run(struct session *s, char **words, bool is_json)
{
	struct run r = {.session = s,
	    .conf = *s->conf,
	    .is_json = is_json,
	    .json.out = stdout,
	    .status = EXIT_USABLE};
	size_t t;

	if (parse_operands(&r, words) && start_clients(&r))
		probe_targets(&r);
	else
		r.status = EXIT_CTL_ERROR;
	TARGETS_FOREACH (t, r.targets)
		probe_client_free(r.clients[t]);
	/* The copy may include keys. */
	explicit_bzero(&r.conf, sizeof(r.conf));
	return r.status;
}
