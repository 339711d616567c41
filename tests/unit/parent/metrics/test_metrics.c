/* SPDX-License-Identifier: ISC */
/*
 * Tests that text and Prometheus reports are well-formed and complete for any
 * names and values.
 */
#include "parent/metrics/metrics.h"

#include "stats_build.h"

static const bool no_key_blocked[UINT16_MAX];
static const struct metrics_info info = {.is_key_blocked = no_key_blocked,
    .version = "1.2.3",
    .start_time_s = 1700000000,
    .generation = 4,
    .reload_time_s = 1700000100,
    .is_reload_ok = 1,
    .workers = 2,
    .restarts = 3};

/* Allocates totals like totals_new(), and fills them unless first is 0. */
static struct totals *
make_totals(const struct build *b, uint64_t first)
{
	struct totals *t = calloc(1, sizeof(*t));

	assert_non_null(t);
	t->ntargets = b->conf.ntargets;
	t->nkeys = b->conf.nclients;
	t->targets = calloc(t->ntargets + 1, sizeof(*t->targets));
	t->keys = calloc(t->nkeys + 1, sizeof(*t->keys));
	assert_true(t->targets != NULL && t->keys != NULL);
	if (first > 0)
		build_fill(t, first);
	return t;
}

static void
free_totals(struct totals *t)
{
	free(t->targets);
	free(t->keys);
	free(t);
}

typedef void report_function(FILE *out, const struct conf *conf,
    const struct totals *sum, const struct metrics_info *info);

/* Returns the report. The caller frees it. */
static char *
render(report_function *report, const struct build *b, const struct totals *sum)
{
	char *text = NULL;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	assert_non_null(out);
	report(out, &b->conf, sum, &info);
	assert_int_equal(fclose(out), 0);
	assert_int_equal(strlen(text), len);
	return text;
}

static void
check_contains(const char *text, const char *line)
{
	if (strstr(text, line) == NULL)
		fail_msg("missing: %s\n%s", line, text);
}

static void
check_omits(const char *text, const char *line)
{
	if (strstr(text, line) != NULL)
		fail_msg("unexpected: %s\n%s", line, text);
}

/*
 * A validator for the Prometheus text format: each family must appear once,
 * with HELP and TYPE before its samples.
 */

static const char *
read_string(const char *p)
{
	if (*p++ != '"')
		return NULL;
	for (; *p != '"'; p++) {
		if (*p == '\\' && *++p != '\\' && *p != '"')
			return NULL;
		if ((unsigned char)*p < 0x20 || (unsigned char)*p > 0x7e)
			return NULL;
	}
	return p + 1;
}

static const char *
read_number(const char *p)
{
	size_t n = strspn(p += *p == '-', "0123456789");

	if (n == 0 || (n > 1 && *p == '0'))
		return NULL;
	p += n;
	if (*p == '.') {
		n = strspn(++p, "0123456789");
		p = n > 0 ? p + n : NULL;
	}
	return p;
}

struct family {
	char name[100];
	char type[16];
};

#define NAME_CHARS "abcdefghijklmnopqrstuvwxyz_"

static void
start_family(const char *line, const char *type, struct family *f)
{
	size_t n = strspn(line, NAME_CHARS);
	char want[160];

	assert_true(strncmp(line, "ddns_mux_", 9) == 0);
	assert_true(line[n] == ' ' && line[n + 1] != '\n' && n < 90);
	assert_null(memchr(line, '\\', (size_t)(type - line)));
	memcpy(f->name, line, n);
	f->name[n] = '\0';
	snprintf(want, sizeof(want), "# TYPE %s ", f->name);
	assert_true(strncmp(type, want, strlen(want)) == 0);
	type += strlen(want);
	n = strspn(type, NAME_CHARS);
	assert_true(type[n] == '\n' && n < sizeof(f->type));
	memcpy(f->type, type, n);
	f->type[n] = '\0';
	n = strlen(f->name);
	assert_int_equal(strcmp(f->type, "counter") == 0,
	    n > 6 && strcmp(f->name + n - 6, "_total") == 0);
}

static const char *
check_labels(const char *p)
{
	do {
		p += strspn(p, NAME_CHARS);
		assert_true(*p == '=');
		p = read_string(p + 1);
		assert_non_null(p);
	} while (*p++ == ',');
	assert_true(p[-1] == '}');
	return p;
}

static void
check_sample(const char *line, const struct family *f)
{
	bool is_histogram = strcmp(f->type, "histogram") == 0;
	size_t n = strlen(f->name), more;
	const char *p = line + n;

	assert_true(strncmp(line, f->name, n) == 0);
	more = strspn(p, NAME_CHARS);
	assert_int_equal(more > 0, is_histogram);
	p += more;
	if (*p == '{')
		p = check_labels(p + 1);
	assert_true(*p++ == ' ');
	p = read_number(p);
	assert_true(p != NULL && *p == '\n');
}

static size_t
check_prometheus(const char *text)
{
	const char *line = text, *next;
	struct family f = {"", ""};
	char before[120];
	size_t samples = 0;

	for (; *line != '\0'; line = next) {
		next = strchr(line, '\n');
		assert_non_null(next++);
		if (strncmp(line, "# HELP ", 7) != 0) {
			check_sample(line, &f);
			samples++;
			continue;
		}
		start_family(line + 7, next, &f);
		snprintf(before, sizeof(before), "# HELP %s ", f.name);
		assert_ptr_equal(strstr(text, before), line);
		next = strchr(next, '\n') + 1;
		assert_true(*next == 'd');
	}
	return samples;
}

static void
test_prometheus_output_is_well_formed(void **state)
{
	struct build *b = build_new(2, 3);
	struct totals *sum = make_totals(b, 1000);
	char *text;

	(void)state;
	sum->targets[1].gauge[TGAUGE_CLOCK_OFFSET_S] = (uint64_t)-7;
	memset(sum->worker.responses, 0, sizeof(sum->worker.responses));
	sum->worker.responses[RCODE_BADVERS] = 5;
	sum->worker.responses[RESPONSES_BUCKET] = 2;
	sum->worker.responses[RESPONSES_BUCKET + 3] = 1;
	sum->worker.responses[RESPONSES_BUCKET + HISTOGRAM_BUCKETS - 1] = 4;
	sum->worker.responses[RESPONSES_SUM_US] = 61000007;
	text = render(metrics_prometheus, b, sum);
	(void)check_prometheus(text);
	check_contains(text, "ddns_mux_build_info{version=\"1.2.3\"} 1\n");
	check_contains(text, "# TYPE ddns_mux_build_info gauge\n");
	check_contains(text, "\nddns_mux_start_time_seconds 1700000000\n");
	check_omits(text, "config_generation");
	check_contains(text, "\nddns_mux_config_last_reload_successful 1\n");
	check_contains(text, "\nddns_mux_worker_restarts_total 3\n");
	check_contains(text,
	    "# TYPE ddns_mux_requests_total counter\n"
	    "ddns_mux_requests_total{protocol=\"udp\"} 1002\n");
	check_contains(text, "ddns_mux_tcp_connections 1001\n");
	check_contains(text, "ddns_mux_responses_total{rcode=\"NOERROR\"} 0\n");
	check_contains(text, "ddns_mux_responses_total{rcode=\"BADVERS\"} 5\n");
	check_omits(text, "ddns_mux_responses_total{rcode=\"RCODE11\"}");
	check_contains(text, "_seconds_bucket{le=\"0.0001\"} 2\n");
	check_contains(text, "_seconds_bucket{le=\"0.001\"} 3\n");
	check_contains(text, "_seconds_bucket{le=\"5\"} 3\n");
	check_contains(text, "_seconds_bucket{le=\"+Inf\"} 7\n"
			     "ddns_mux_update_duration_seconds_sum 61.000007\n"
			     "ddns_mux_update_duration_seconds_count 7\n");
	check_contains(text,
	    "ddns_mux_target_clock_offset_seconds{target=\"t0\"} 1002\n"
	    "ddns_mux_target_clock_offset_seconds{target=\"t1\"} -7\n");
	check_contains(text, "{target=\"t1\",rcode=\"RCODE11\"} 1011\n");
	check_contains(text, "_total{key=\"k00000.\",result=\"noerror\"} 1001\n"
			     "ddns_mux_key_requests_total"
			     "{key=\"k00001.\",result=\"noerror\"} 1001\n");
	check_omits(text, "_none_total");
	free(text);
	free_totals(sum);
	build_free(b);
}

static void
test_text_omits_zero_counters(void **state)
{
	struct build *b = build_new(2, 3);
	struct totals *sum = make_totals(b, 0);
	char *text;

	(void)state;
	sum->worker.count[STAT_ACCEPTED] = 12;
	sum->worker.responses[RCODE_REFUSED] = 4;
	sum->worker.responses[RESPONSES_BUCKET + 1] = 98;
	sum->worker.responses[RESPONSES_BUCKET + 5] = 2;
	sum->worker.responses[RESPONSES_SUM_US] = 1000000;
	sum->targets[1].count[TSTAT_SENT_TCP] = 3;
	sum->keys[1].count[KSTAT_BAD_SIG] = 7;
	text = render(metrics_text, b, sum);
	check_contains(text,
	    "version                                      1.2.3\n");
	check_contains(text,
	    "\naccepted                                     12\n");
	check_contains(text,
	    "\nresponses REFUSED                            4\n");
	check_contains(text,
	    " 100, mean 0.010000, p50 <= 0.0002, p99 <= 0.005\n");
	check_contains(text,
	    "\ntarget t1\n    sent_tcp                       ");
	check_contains(text,
	    "\nkey k00001.\n    bad_sig                         ");
	check_omits(text, "t0");
	check_omits(text, "k00000.");
	check_omits(text, "k00002.");
	check_omits(text, "received_udp");
	free(text);
	free_totals(sum);
	build_free(b);
}

/* Uses the largest values, and the longest names with characters to escape. */
static void
test_extreme_input_is_escaped(void **state)
{
	static const char special[] = "\"\\{}=\n\r\t\x7f\x80\xff ";
	struct build *b = build_new(CONF_TARGETS_MAX, 2);
	struct name *name = &b->clients[0].tsig.name;
	struct totals *sum;
	size_t i;
	unsigned f;

	(void)state;
	memset(name, 0, sizeof(*name));
	for (i = 0; i < 254; i++)
		name->data[i] = i % 64 == 0 ? (i < 192 ? 63 : 61)
					    : (uint8_t)special[i % 13];
	name->len = 255;
	for (i = 0; i < CONF_TARGETS_MAX; i++)
		memset(b->conf.targets[i].name, 'n', CONF_NAME_MAX - 1);
	sum = make_totals(b, UINT64_MAX);
	memset(sum->targets, 0xff, CONF_TARGETS_MAX * sizeof(*sum->targets));
	memset(&sum->worker, 0xff, sizeof(sum->worker));
	memset(sum->keys, 0xff, 2 * sizeof(*sum->keys));
	/* report_is_valid() rejects invalid causes. */
	sum->keys[0].error.cause = sum->keys[1].error.cause = STAT_COUNT - 1;
	for (f = 0; f < 2; f++) {
		char *text =
		    render(f == 0 ? metrics_text : metrics_prometheus, b, sum);

		for (i = 0; text[i] != '\0'; i++)
			check_row("printable",
			    text[i] == '\n' ||
				(text[i] >= 0x20 && text[i] < 0x7f));
		if (f == 1) {
			(void)check_prometheus(text);
			check_contains(text, "\\\\034\\\\\\\\{}");
		}
		free(text);
	}
	free_totals(sum);
	build_free(b);
}

static void
test_every_key_is_exported(void **state)
{
	enum { KEYS = 10000 };
	struct build *b = build_new(1, KEYS), *one = build_new(1, 1);
	struct totals *sum = make_totals(b, 1), *few = make_totals(one, 1);
	char *text = render(metrics_prometheus, b, sum);
	size_t samples = check_prometheus(text);

	(void)state;
	check_contains(text, "{key=\"k09999.\",result=\"acl_denied\"} 14\n");
	free(text);
	text = render(metrics_prometheus, one, few);
	/* Each key has key_failing, but neither "accepted" nor "not_applied".
	 */
	check_row_int("samples", samples - check_prometheus(text),
	    (KEYS - 1) * (KSTAT_COUNT - 1));
	free(text);
	free_totals(sum);
	free_totals(few);
	build_free(b);
	build_free(one);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_prometheus_output_is_well_formed),
	    cmocka_unit_test(test_text_omits_zero_counters),
	    cmocka_unit_test(test_extreme_input_is_escaped),
	    cmocka_unit_test(test_every_key_is_exported),
	};

	return cmocka_run_group_tests_name("report", tests, NULL, NULL);
}
