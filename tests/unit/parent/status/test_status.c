/* SPDX-License-Identifier: ISC */
/*
 * Compares the status of a healthy daemon, as text and as a page, with the
 * files in expected/. The test plays the part of the worker. Nine zones are the
 * fewest whose rows are combined.
 */
#include "parent/status/status.h"

#include <unistd.h>

#include "expected.h"
#include "fake_clock.h"
#include "parent/status/status_page.h"

#define UPTIME_S 600
#define TICK_S 10 /* between updates, and between writes of the page */
#define CLIENT_LATENCY_US 4000
#define TARGET_LATENCY_US 1500
#define PASS_AGE_S 5 /* of the first zone, and between two zones */

static const char settings[] =
    "listen_udp = [ \"127.0.0.1:0\" ];\n"
    "workers = 1;\n"
    "require_confirmation = \"available\";\n"
    "sync_zones = [ \"a.example\", \"b.example\", \"c.example\",\n"
    "  \"d.example\", \"e.example\", \"f.example\", \"g.example\",\n"
    "  \"h.example\", \"2.0.192.in-addr.arpa\" ];\n"
    "sync_edits_from = [ \"ns1\" ];\n"
    "incoming_tsig = ({ name = \"kea.\";\n"
    "  key = \"dGhlIGNsaWVudCdzIGtleSwgb25seSBmb3IgdGVzdHM=\"; });\n"
    "targets = (\n"
    "{ name = \"ns1\"; address = \"192.0.2.1\"; tsig = { name = \"mux1.\";\n"
    "  key = \"dGhlIGtleSBvZiBuczEsIG9ubHkgZm9yIHRlc3RzLi4=\"; }; },\n"
    "{ name = \"ns2\"; address = \"192.0.2.2\"; tsig = { name = \"mux2.\";\n"
    "  key = \"dGhlIGtleSBvZiBuczIsIG9ubHkgZm9yIHRlc3RzLi4=\"; }; });\n";

static char page_path[] = "/tmp/test_status.XXXXXX";
static struct supervisor supervisor;

static void
print_diagnostic(void *arg, enum conf_severity severity, const char *file,
    unsigned line, const char *message)
{
	(void)arg;
	if (severity == CONF_ERROR)
		print_error("%s:%u: %s\n", file, line, message);
}

static struct conf *
load_conf(void)
{
	static const struct conf_sink sink = {print_diagnostic, NULL};
	char path[] = "/tmp/test_status.XXXXXX";
	FILE *file = fdopen(mkstemp(path), "w");
	struct conf *conf = conf_new();

	assert_true(file != NULL && conf != NULL);
	fprintf(file, "%sstatus_page = \"%s\";\n", settings, page_path);
	assert_int_equal(fclose(file), 0);
	assert_true(conf_load(conf, path, &sink));
	assert_int_equal(unlink(path), 0);
	return conf;
}

/* Reports that a target is up, and has passed the check of each zone. */
static void
report_target(struct child *child, uint32_t target)
{
	struct report zone = {.type = REPORT_ZONE};
	struct report health = {.type = REPORT_HEALTH};
	size_t i;

	zone.zone.target = target;
	zone.zone.is_synced = true;
	for (i = 0; i < PROBE_STEPS; i++)
		zone.zone.steps[i] = (struct probe_step){.is_done = true,
		    .has_response = true,
		    .is_authenticated = true,
		    .shows_zone = i == PROBE_QUERY};
	for (i = 0; i < child->conf->sync_zones.count; i++) {
		zone.zone.zone = child->conf->sync_zones.names[i];
		assert_true(child_store(child, &zone));
	}
	health.health = (struct probe_health){PROBE_UP, mono_us(), zone.zone};
	assert_true(child_store(child, &health));
}

/* Records that a recent pass has found each zone in sync on each target. */
static void
record_passes(struct generation *generation)
{
	const struct conf *conf = generation->conf;
	size_t i;

	for (i = 0; i < generation->nzones; i++) {
		const struct metrics_zone *zone = &generation->zones[i];
		struct sync_status *status = &generation->sync_status[i];
		uint64_t age_s = PASS_AGE_S * (1 + i / conf->ntargets);

		status->state = SYNC_IN_SYNC;
		status->has_edit_right =
		    zone->target == conf_edit_source(conf, zone->name);
		status->verified_s = wall_s() - age_s;
		status->pass_us = mono_us() - age_s * SECOND;
	}
}

/* Counts an update that all targets have applied. */
static void
count_update(struct totals *totals)
{
	size_t t;

	totals->worker.count[STAT_RECEIVED_UDP]++;
	totals->worker.count[STAT_ACCEPTED]++;
	counters_count_response(&totals->worker, RCODE_NOERROR);
	counters_record_latency(&totals->worker, CLIENT_LATENCY_US);
	totals->keys[0].count[KSTAT_ACCEPTED]++;
	totals->keys[0].count[KSTAT_NOERROR]++;
	totals->keys[0].accepted_us = mono_us();
	for (t = 0; t < totals->ntargets; t++) {
		uint64_t *responses = totals->targets[t].responses;

		responses[RCODE_NOERROR]++;
		responses[RESPONSES_BUCKET +
			  histogram_bucket(TARGET_LATENCY_US)]++;
		responses[RESPONSES_SUM_US] += TARGET_LATENCY_US;
	}
}

static int
run_daemon(void **state)
{
	static struct status_page page = {.host = "dhcp-1"};
	struct child *child;
	struct conf *conf;
	uint32_t t, s;

	(void)state;
	assert_int_equal(close(mkstemp(page_path)), 0);
	conf = load_conf();
	supervisor_init(&supervisor, conf, LEVEL_ERROR);
	supervisor.current = generation_new(&supervisor.env, conf, NULL);
	assert_non_null(supervisor.current);
	supervisor.current->state = GENERATION_SERVING;
	child = &supervisor.current->children[0];
	child->pid = getpid();
	child->is_ready = true;
	for (t = 0; t < conf->ntargets; t++)
		report_target(child, t);
	for (s = 0; s <= UPTIME_S; s += TICK_S) {
		if (s > 0) {
			count_update(child->totals);
			clock_us += TICK_S * SECOND;
		}
		record_passes(supervisor.current);
		health_tick(&supervisor.health, supervisor.current, true);
		status_page_tick(&page, &supervisor);
	}
	return 0;
}

static int
stop_daemon(void **state)
{
	(void)state;
	if (supervisor.current != NULL)
		generation_free(supervisor.current, NULL);
	return unlink(page_path);
}

/* Replaces what is between the first "before" and the next "after" with "*". */
static void
mask(char *text, const char *before, const char *after)
{
	char *start = strstr(text, before), *end;

	assert_non_null(start);
	start += strlen(before);
	end = strstr(start, after);
	assert_true(end != NULL && end > start);
	*start = '*';
	memmove(start + 1, end, strlen(end) + 1);
}

static void
check_text(enum status_format format, const char *name)
{
	char text[EXPECTED_SIZE];
	enum daemon_state state;
	FILE *out = tmpfile();

	assert_non_null(out);
	state = status_print(out, &supervisor, format);
	expected_read(out, text);
	mask(text, "version    ", ",");
	expected_check("parent/status", name, text);
	assert_int_equal(status_exit_code(state), 0);
}

static void
test_healthy_text_combines_the_zones(void **state)
{
	(void)state;
	check_text(STATUS_TEXT, "healthy");
}

static void
test_healthy_full_text_lists_the_zones(void **state)
{
	(void)state;
	check_text(STATUS_FULL, "healthy-full");
}

static void
test_healthy_page_shows_no_fault(void **state)
{
	char text[EXPECTED_SIZE];

	(void)state;
	expected_read(fopen(page_path, "r"), text);
	mask(text, "<p>ddns-mux ", " on "); /* the version */
	mask(text, "'nonce-", "'");
	mask(text, "nonce='", "'");
	mask(text, "<style>", "</style>"); /* the same in every state */
	expected_check("parent/status", "healthy-page", text);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_healthy_text_combines_the_zones),
	    cmocka_unit_test(test_healthy_full_text_lists_the_zones),
	    cmocka_unit_test(test_healthy_page_shows_no_fault),
	};

	return cmocka_run_group_tests_name("status", tests, run_daemon,
	    stop_daemon);
}
