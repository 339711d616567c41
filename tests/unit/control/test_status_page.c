/* SPDX-License-Identifier: ISC */
/* The page in each situation. DDNS_MUX_PAGES, if set, names a folder that gets
 * the pages: to be looked at. */
#include "control/status_page.h"
#include "base/mono.h"
#include "hex.h"

#define HOSTILE "<script>alert('x')</script>&amp;\\\"<b>.example.org"

struct site {
	struct conf conf;
	struct generation generation;
	struct supervisor supervisor;
	struct health health;
	struct status_page page;
	uint64_t now_s;
};

/* A day of updates: more by day than by night. */
static void
live(struct site *site, struct day *day, unsigned phase, uint8_t state)
{
	uint64_t answers[ANSWERS_COUNT] = {0}, at;
	unsigned i, n, some = phase;

	for (i = 0; i <= 1440; i++) {
		at = site->now_s - (1440 - i) * 60;
		some = some * 1103515245 + 12345;
		n = 3 + i * (1440 - i) / 40000 + (some >> 16) % 8;
		answers[ANSWERS_BUCKET + 3] += n;
		answers[ANSWERS_SUM_US] +=
		    (uint64_t)n * (900 + 300 * phase + (some >> 20) % 900);
		day_note(day, at, state, answers);
	}
}

static void
set_state(struct site *site, size_t i, enum target_state state, unsigned s)
{
	struct target_health *t = &site->health.targets[i];
	struct day_point *p;

	t->state = state;
	t->since_s = wall_s() - s;
	for (; s > 0; s -= s < 600 ? s : 600) {
		p = &t->day
			 .points[(site->now_s - s) / DAY_POINT_S % DAY_POINTS];
		p->state = (uint8_t)state;
		if (state == TARGET_DOWN)
			p->answers = 0;
	}
}

static void
lack(struct site *site, const char *text, unsigned seconds)
{
	struct doubt_given given = {.since_s = wall_s() - seconds};

	assert_true(name_from_text(text, &given.name));
	assert_true(name_from_text("example.org", &given.zone));
	assert_true(records_give(&site->supervisor.env.shared.records, &given));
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
	site->now_s = 1000 * DAY_POINT_S + 400;
	conf->state_dir = none;
	conf->records = 1024;
	conf->workers = 2;
	conf->require_confirmation = CONFIRM_ALL;
	conf->ntargets = 2;
	site->generation.conf = conf;
	s->current = &site->generation;
	s->reload.is_good = true;
	assert_true(records_open(&s->env.shared.records, conf));
	for (i = 0; i < conf->ntargets; i++) {
		struct target_health *t = &site->health.targets[i];

		snprintf(
		    conf->targets[i].name, CONF_NAME_MAX, "pdns-%zu", i + 1);
		assert_true(addr_parse(i == 0 ? "192.0.2.11" : "[2001:db8::12]",
		    53, &conf->targets[i].addr));
		t->answers = 0xff;
		t->nanswers = 8;
		t->is_known = true;
		live(site, &t->day, (unsigned)i + 1, TARGET_UP);
		set_state(site, i, TARGET_UP, 500000);
	}
	records_adapt(&s->env.shared.records, conf);
	live(site, &site->page.clients, 3, 0);
	return site;
}

static void
site_free(struct site *site)
{
	records_close(&site->supervisor.env.shared.records);
	free(site);
}

/* To be freed. */
static char *
render(struct site *site, const char *name, enum daemon_state state)
{
	const struct status v = {.state = state,
	    .uptime_s = 500000,
	    .workers = 2,
	    .received = 81236,
	    .answered = 81236,
	    .received_per_s = 1.4,
	    .answered_per_s = 1.4,
	    .accepted = 81230,
	    .p50_s = "0.002",
	    .p99_s = "0.005"};
	const char *folder = getenv("DDNS_MUX_PAGES");
	char *text = NULL, path[PATH_MAX];
	size_t len;
	FILE *out = open_memstream(&text, &len);

	assert_non_null(out);
	status_page_print(
	    out, &site->page, &v, &site->supervisor, &site->health);
	assert_int_equal(fclose(out), 0);
	if (folder != NULL) {
		snprintf(path, sizeof(path), "%s/%s.html", folder, name);
		out = fopen(path, "w");
		assert_non_null(out);
		assert_true(fputs(text, out) >= 0 && fclose(out) == 0);
	}
	return text;
}

static void
check_has(const char *text, const char *part)
{
	if (strstr(text, part) == NULL)
		fail_msg("not there: %s\n%s", part, text);
}

static void
test_good(void **state)
{
	struct site *site = site_new();
	char *text;

	(void)state;
	/* It was away for two minutes this morning. */
	site->health.targets[1].day.points[20].state = TARGET_DOWN;
	text = render(site, "good", STATE_GOOD);
	check_has(text, "<title>good: ddns-mux</title>");
	check_has(text, "up for 5 days");
	assert_null(strstr(text, "Names that wait"));
	free(text);
	site->page.is_last = true;
	text = render(site, "stopped", STATE_DOWN);
	check_has(text, "<title>stopped: ddns-mux</title>");
	free(text);
	site_free(site);
}

static void
test_rebooting(void **state)
{
	struct site *site = site_new();
	struct target_health *t = &site->health.targets[1];
	char *text;

	(void)state;
	set_state(site, 1, TARGET_DOWN, 42);
	t->answers = 0xf8;
	t->last.steps[PROBE_QUERY] =
	    (struct probe_step){.is_done = true, .cause = TSTAT_FAIL_TIMEOUT};
	t->lag = (struct records_lag){3, wall_s() - 30};
	lack(site, "kitchen-tablet.example.org", 30);
	lack(site, "printer-2.example.org", 12);
	lack(site, "laptop-anna.example.org", 3);
	text = render(site, "rebooting", STATE_DEGRADED);
	check_has(text, "down for 42 seconds (3 names wait, the oldest for "
			"30");
	check_has(text, "<td>printer-2.example.org.</td><td>pdns-2 </td>");
	free(text);
	site_free(site);
}

static void
test_catching_up(void **state)
{
	struct site *site = site_new();
	char *text, name[64];
	unsigned i;

	(void)state;
	set_state(site, 1, TARGET_DOWN, 4000);
	set_state(site, 1, TARGET_OUT_OF_SYNC, 4);
	site->health.targets[1].lag =
	    (struct records_lag){412, wall_s() - 3900};
	for (i = 0; i < 412; i++) {
		snprintf(name, sizeof(name), "dhcp-%u.example.org", i);
		lack(site, name, 3900 - 9 * i);
	}
	text = render(site, "catching-up", STATE_DEGRADED);
	check_has(text, "dhcp-9.example.org.</td>");
	assert_null(strstr(text, "dhcp-10.example.org."));
	check_has(text, "and 402 more");
	free(text);
	site_free(site);
}

/* Nothing that others have chosen is more than text. */
static void
test_refusing(void **state)
{
	struct site *site = site_new();
	struct target_health *t = &site->health.targets[1];
	char *text;

	(void)state;
	set_state(site, 1, TARGET_REFUSING, 7000);
	t->lag = (struct records_lag){1, wall_s() - 6900};
	t->last.steps[PROBE_QUERY] = t->last.steps[PROBE_UPDATE] =
	    (struct probe_step){.is_done = true,
		.is_heard = true,
		.is_authentic = true,
		.has_records = true};
	t->last.steps[PROBE_UPDATE].rcode = RCODE_REFUSED;
	assert_true(name_from_text(HOSTILE, &t->last.zone));
	lack(site, HOSTILE, 6900);
	text = render(site, "refusing", STATE_DEGRADED);
	check_has(text,
	    "&#60;script&#62;alert\\(&#39;x&#39;\\)&#60;/script&#62;"
	    "&#38;amp\\;");
	assert_null(strstr(text, "<script"));
	assert_null(strstr(text, "<b>."));
	free(text);
	site_free(site);
}

static void
test_down(void **state)
{
	struct site *site = site_new();
	char *text;
	size_t i;

	(void)state;
	for (i = 0; i < 2; i++) {
		set_state(site, i, TARGET_DOWN, 1300 + 60 * (unsigned)i);
		site->health.targets[i].answers = 0;
		site->health.targets[i].last.steps[PROBE_QUERY] =
		    (struct probe_step){
			.is_done = true, .cause = TSTAT_FAIL_ICMP};
	}
	text = render(site, "down", STATE_DOWN);
	check_has(text, "<title>down: ddns-mux</title>");
	free(text);
	site_free(site);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_good),
	    cmocka_unit_test(test_rebooting),
	    cmocka_unit_test(test_catching_up),
	    cmocka_unit_test(test_refusing),
	    cmocka_unit_test(test_down),
	};

	return cmocka_run_group_tests_name("status_page", tests, NULL, NULL);
}
