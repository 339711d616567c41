/* SPDX-License-Identifier: ISC */
/*
 * Tests the status page in each state. If DDNS_MUX_PAGES names a directory, the
 * pages are saved there for inspection.
 */
#include "lib/base/mono.h"
#include "parent/status/status_page.h"
#include "conf_build.h"
#include "check.h"

#define HOSTILE "<script>alert('x')</script>&amp;\\\"<b>.example.org"

struct site {
	struct conf conf;
	struct generation generation;
	struct supervisor supervisor;
	struct name zone_name;
	struct metrics_zone zone;
	struct status_page page;
	uint64_t now_s;
};

/* Simulates 24 hours of updates, with a peak in the middle. */
static void
fill_history(struct site *site, struct history *history, unsigned phase,
    uint8_t state)
{
	uint64_t responses[RESPONSES_COUNT] = {0}, at;
	unsigned i, n, seed = phase;

	for (i = 0; i <= 2880; i++) {
		at = site->now_s - (2880 - i) * 30;
		seed = seed * 1103515245 + 12345;
		n = 3 + i * (2880 - i) / 160000 + (seed >> 16) % 8;
		responses[RESPONSES_BUCKET + 3] += n;
		responses[RESPONSES_SUM_US] +=
		    (uint64_t)n * (900 + 300 * phase + (seed >> 20) % 900);
		history_sample(history, at, state, responses);
	}
}

static void
set_state(struct site *site, size_t i, enum target_state state, unsigned s)
{
	struct target_health *t = &site->supervisor.health.targets[i];
	const uint64_t responses[RESPONSES_COUNT] = {0};

	t->state = state;
	t->since_s = wall_s() - s;
	history_sample(&t->history, site->now_s, (uint8_t)state, responses);
}

static void
set_zone(struct site *site, enum sync_state state, const char *reason)
{
	assert_true(name_from_text("example.org", &site->zone_name));
	site->zone = (struct metrics_zone){.name = &site->zone_name,
	    .target = 1,
	    .state = state,
	    .verified_s = wall_s() - 4000};
	strlcpy(site->zone.reason, reason, sizeof(site->zone.reason));
	site->generation.nzones = 1;
}

static struct site *
site_new(void)
{
	static char none[] = "";
	struct site *site = calloc(1, sizeof(*site));
	struct conf *conf = &site->conf;
	struct supervisor *s = &site->supervisor;
	size_t i;

	assert_non_null(site);
	site->now_s = 86410;
	strlcpy(site->page.host, "<dhcp-1>", sizeof(site->page.host));
	conf_build(conf, 2, NULL, 0);
	conf->state_dir = none;
	conf->workers = 2;
	site->generation.conf = conf;
	site->generation.zones = &site->zone;
	s->current = &site->generation;
	s->reload.is_ok = true;
	for (i = 0; i < conf->ntargets; i++) {
		struct target_health *t = &site->supervisor.health.targets[i];

		snprintf(conf->targets[i].name, CONF_NAME_MAX, "pdns-%zu",
		    i + 1);
		assert_true(addr_parse(i == 0 ? "192.0.2.11" : "[2001:db8::12]",
		    53, &conf->targets[i].addr));
		fill_history(site, &t->history, (unsigned)i + 1, TARGET_UP);
		set_state(site, i, TARGET_UP, 500000);
	}
	fill_history(site, &site->page.clients, 3, 0);
	return site;
}

/* Returns the page. The caller frees it. */
static char *
render(struct site *site, const char *name, enum daemon_state state)
{
	static const struct totals no_keys;
	const struct status v = {.state = state,
	    .sum = &no_keys,
	    .keys.sum = &no_keys,
	    .uptime_s = 500000,
	    .workers = 2,
	    .received = 81236,
	    .responded = 81236,
	    .accepted = 81230,
	    .p50_s = "0.002",
	    .p99_s = "0.005"};
	const char *directory = getenv("DDNS_MUX_PAGES");
	char *text = NULL, path[PATH_MAX];
	size_t len;
	FILE *out = open_memstream(&text, &len);

	assert_non_null(out);
	status_page_print(out, &site->page, &v, &site->supervisor);
	assert_int_equal(fclose(out), 0);
	if (directory != NULL) {
		snprintf(path, sizeof(path), "%s/%s.html", directory, name);
		out = fopen(path, "w");
		assert_non_null(out);
		assert_true(fputs(text, out) >= 0 && fclose(out) == 0);
	}
	return text;
}

static void
check_contains(const char *text, const char *part)
{
	if (strstr(text, part) == NULL)
		fail_msg("missing: %s\n%s", part, text);
}

static void
test_shows_ok_and_stopped(void **state)
{
	struct site *site = site_new();
	char *text;

	(void)state;
	/* A short outage earlier in the day. */
	site->supervisor.health.targets[1]
	    .history.points[HISTORY_DAY][20]
	    .state = TARGET_DOWN;
	text = render(site, "good", STATE_OK);
	check_contains(text, "<title>OK: ddns-mux on &#60;dhcp-1&#62;<");
	check_contains(text, "ddns-mux " PACKAGE_VERSION " on ");
	check_contains(text, "up for 5 days");
	check_contains(text, "60 min ago");
	check_contains(text, "24 h ago");
	assert_null(strstr(text, "equal"));
	free(text);
	site->page.is_last = true;
	text = render(site, "stopped", STATE_DOWN);
	check_contains(text, "<title>stopped: ddns-mux on ");
	free(text);
	free(site);
}

static void
test_shows_one_target_down(void **state)
{
	struct site *site = site_new();
	struct target_health *t = &site->supervisor.health.targets[1];
	char *text;

	(void)state;
	set_state(site, 1, TARGET_DOWN, 42);
	t->report.result.steps[PROBE_QUERY] =
	    (struct probe_step){.is_done = true, .cause = TSTAT_TIMEOUT};
	set_zone(site, SYNC_FAILED, "connection refused");
	text = render(site, "rebooting", STATE_DEGRADED);
	check_contains(text, "down for 4");
	check_contains(text, "unverified</td><td>0</td><td>1 hour ago");
	check_contains(text, "<p>pdns-2: timeout");
	assert_null(strstr(text, "connection refused"));
	free(text);
	free(site);
}

static void
test_shows_pending_repairs(void **state)
{
	struct site *site = site_new();
	char *text;

	(void)state;
	set_state(site, 1, TARGET_DOWN, 4000);
	set_state(site, 1, TARGET_OUT_OF_SYNC, 4);
	set_zone(site, SYNC_BEHIND, "");
	site->zone.pending = 412;
	text = render(site, "behind", STATE_DEGRADED);
	check_contains(text, "412 names behind");
	free(text);
	free(site);
}

static void
test_untrusted_text_is_escaped(void **state)
{
	struct site *site = site_new();
	struct target_health *t = &site->supervisor.health.targets[1];
	char *text;

	(void)state;
	set_state(site, 1, TARGET_REFUSING, 7000);
	t->nrefused = 1;
	t->refusal.steps[PROBE_QUERY] = t->refusal.steps[PROBE_UPDATE] =
	    (struct probe_step){.is_done = true,
		.has_response = true,
		.is_authenticated = true,
		.shows_zone = true};
	t->refusal.steps[PROBE_UPDATE].rcode = RCODE_REFUSED;
	assert_true(name_from_text(HOSTILE, &t->refusal.zone));
	set_zone(site, SYNC_FAILED, HOSTILE);
	text = render(site, "refusing", STATE_DEGRADED);
	check_contains(text,
	    "&#60;script&#62;alert(&#39;x&#39;)&#60;/script&#62;&#38;amp;");
	check_contains(text, "\\060script\\062alert\\040\\039x");
	assert_null(strstr(text, "<script>"));
	assert_null(strstr(text, "<b>."));
	free(text);
	free(site);
}

static void
test_shows_all_targets_down(void **state)
{
	struct site *site = site_new();
	char *text;
	size_t i;

	(void)state;
	for (i = 0; i < 2; i++) {
		set_state(site, i, TARGET_DOWN, 1300 + 60 * (unsigned)i);
		site->supervisor.health.targets[i]
		    .report.result.steps[PROBE_QUERY] = (struct probe_step){
		    .is_done = true, .cause = TSTAT_UNREACHABLE};
	}
	text = render(site, "down", STATE_DOWN);
	check_contains(text, "<title>down: ddns-mux on ");
	free(text);
	free(site);
}

/* A compromised worker controls every byte of the shared table. */
static void
test_shared_memory_is_sanitised(void **state)
{
	struct site *site = site_new();
	struct generation *g = &site->generation;

	(void)state;
	set_zone(site, SYNC_IN_SYNC, "");
	site->conf.sync_zones = (struct zone_set){&site->zone_name, 1};
	g->sync_status = shared_status_new(&site->conf);
	assert_non_null(g->sync_status);
	memset(&g->sync_status[1], '\033', sizeof(struct sync_status));
	g->sync_status[1].reason[1] = '\233';
	generation_read_zones(g);
	assert_int_equal(site->zone.state, SYNC_UNVERIFIED);
	assert_int_equal(strspn(site->zone.reason, "?"), SYNC_REASON_SIZE - 1);
	free(render(site, "garbage", STATE_DEGRADED));
	shared_status_free(g->sync_status, &site->conf);
	free(site);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_shows_ok_and_stopped),
	    cmocka_unit_test(test_shows_one_target_down),
	    cmocka_unit_test(test_shows_pending_repairs),
	    cmocka_unit_test(test_untrusted_text_is_escaped),
	    cmocka_unit_test(test_shows_all_targets_down),
	    cmocka_unit_test(test_shared_memory_is_sanitised),
	};

	return cmocka_run_group_tests_name("status_page", tests, NULL, NULL);
}
