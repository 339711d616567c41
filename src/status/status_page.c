/* SPDX-License-Identifier: ISC */
#include "status/status_page.h"

#include <string.h>
#include <time.h>

#include "base/mono.h"
#include "parent/parent_stats.h"
#include "status/age.h"
#include "status/svg.h"

#define REFRESH_S 10

/* The Content-Security-Policy blocks scripts, even if one were injected. */
static const char head[] =
    "<meta charset='utf-8'/>\n"
    "<meta name='viewport' content='width=device-width, initial-scale=1'/>\n"
    "<meta name='color-scheme' content='light dark'/>\n"
    "<meta name='robots' content='noindex'/>\n"
    "<meta http-equiv='Content-Security-Policy' content=\"default-src 'none'; "
    "style-src 'unsafe-inline'; img-src data:\"/>\n"
    "<link rel='icon' href='data:,'/>\n"
    "<style>\n"
    ":root { --page: #fff; --ink: #1d2329; --soft: #59636e; --line: #d5dade;\n"
    "  --ok: #1b7f6b; --warn: #a86200; --bad: #c5283d }\n"
    "@media (prefers-color-scheme: dark) { :root { --page: #14181c;\n"
    "  --ink: #e4e8eb; --soft: #9aa5af; --line: #343c44; --ok: #4fb8a0;\n"
    "  --warn: #e0a03c; --bad: #ff7a80 } }\n"
    "body { margin: 0 auto; max-width: 46rem; padding: 2.5rem 1.25rem;\n"
    "  background: var(--page); color: var(--ink);\n"
    "  font: 1rem/1.5 system-ui, sans-serif; overflow-wrap: anywhere }\n"
    "h1, h2, p, figure, dl, dd { margin: 0 }\n"
    "h1 { font-size: 1.6rem; line-height: 1.25; font-weight: 600 }\n"
    "h2 { font-size: 1.15rem; font-weight: 600 }\n"
    "h1, h2 { display: flex; gap: .6rem; align-items: center }\n"
    "header p { margin-top: .5rem }\n"
    "section { margin-top: 2.5rem; padding-top: 1.5rem;\n"
    "  border-top: 1px solid var(--line) }\n"
    ".soft, figcaption, dt, .axis { color: var(--soft);\n"
    "  font-size: .875rem; font-weight: 400 }\n"
    ".mark { width: 1.25em; height: 1.25em; flex: none }\n"
    ".mark path { stroke-width: 2 }\n"
    ".s0, .s5 { color: var(--soft); fill: var(--soft) }\n"
    ".s1 { color: var(--ok); fill: var(--ok) }\n"
    ".s2 { color: var(--warn); fill: var(--warn) }\n"
    ".s3, .s4 { color: var(--bad); fill: var(--bad) }\n"
    ".degraded .s3 { color: var(--warn) }\n"
    ".legend { display: flex; flex-wrap: wrap; gap: .25rem 1.25rem;\n"
    "  margin-top: 1.5rem }\n"
    ".legend svg { width: 1rem; height: 1rem; margin-right: .4rem;\n"
    "  vertical-align: -.1rem }\n"
    ".band, figure, .axis { margin-right: 3rem }\n"
    ".band { display: block; width: calc(100% - 3rem); height: 1.5rem;\n"
    "  margin-top: 1rem }\n"
    "figure { position: relative; margin-top: .75rem }\n"
    "figure svg { display: block; width: 100%; height: 2.5rem;\n"
    "  border: 1px solid var(--line); border-left: 0; overflow: visible;\n"
    "  background: repeating-linear-gradient(90deg, var(--line) 0 1px,\n"
    "  transparent 1px 25%) }\n"
    "path { fill: none; stroke: currentColor; stroke-width: 1.5;\n"
    "  stroke-linecap: round; stroke-linejoin: round;\n"
    "  vector-effect: non-scaling-stroke }\n"
    "figure b { position: absolute; left: 100%; bottom: -.6em;\n"
    "  padding-left: .5rem; font: .75rem/1.2 system-ui, sans-serif;\n"
    "  color: var(--soft); white-space: nowrap }\n"
    "figure b:first-of-type { bottom: calc(2.5rem - .5em) }\n"
    ".axis { display: flex; justify-content: space-between;\n"
    "  margin-top: .4rem; font-size: .75rem }\n"
    ".axis span { width: 0; white-space: nowrap; display: flex;\n"
    "  justify-content: center }\n"
    ".axis :first-child { justify-content: start }\n"
    ".axis :last-child { justify-content: end }\n"
    "dl { display: grid; grid-template-columns: 6rem 1fr; gap: .4rem 1rem;\n"
    "  align-items: baseline }\n"
    "</style>\n";

/* Prints text with HTML metacharacters escaped. */
static void
put_escaped(FILE *out, const char *text)
{
	for (; *text != '\0'; text++) {
		if (strchr("<>&'\"", *text) != NULL)
			fprintf(out, "&#%d;", *text);
		else
			fputc(*text, out);
	}
}

/* Prints a state icon. Shapes differ for the benefit of colour-blind users. */
static void
put_mark(FILE *out, enum target_state state)
{
#define CIRCLE "M18 10a8 8 0 1 1-16 0a8 8 0 1 1 16 0"
	static const char *const shapes[] = {[TARGET_UNKNOWN] = CIRCLE,
	    [TARGET_UP] = CIRCLE "M6.5 10.5l2.5 2.5 4.5-5",
	    [TARGET_OUT_OF_SYNC] = CIRCLE "M10 5.5v5l3 1.5",
	    [TARGET_REFUSING] = "M10 2l8.5 15.5h-17zM10 8v4M10 14.5v0",
	    [TARGET_DOWN] = "M2.5 2.5h15v15h-15zM7 7l6 6M13 7l-6 6",
	    [TARGET_DISABLED] = CIRCLE "M6.5 10h7"};
#undef CIRCLE

	fprintf(out,
	    "<svg class='mark s%d' viewBox='0 0 20 20'><path d='%s'/></svg>",
	    state, shapes[state]);
}

static void
put_history(FILE *out, const struct history *d)
{
	svg_line_chart(out, d, "Updates per minute", svg_updates);
	svg_line_chart(out, d, "Latency (ms)", svg_latency);
	fputs("<p class='axis'><span>24 h</span><span>18 h</span>"
	      "<span>12 h</span><span>6 h</span><span>now</span></p>\n",
	    out);
}

static void
put_line(FILE *out, const char *label, const char *text)
{
	fprintf(out, "<dt>%s</dt><dd>", label);
	put_escaped(out, text);
	fputs("</dd>\n", out);
}

static void
put_paragraph(FILE *out, const char *text)
{
	fputs("<p>", out);
	put_escaped(out, text);
	fputs("</p>\n", out);
}

static void
put_header(FILE *out, enum daemon_state state, bool is_last,
    const struct conf *conf, const struct health *h)
{
	static const struct {
		const char *title, *text;
		enum target_state mark;
	} headings[] = {
	    [STATE_OK] = {"OK", "All targets are up", TARGET_UP},
	    [STATE_DEGRADED] = {"degraded", "Service is degraded",
		TARGET_REFUSING},
	    [STATE_DOWN] = {"down", "Service is down", TARGET_DOWN},
	    [STATE_DOWN + 1] = {"stopped", "ddns-mux was stopped",
		TARGET_DISABLED},
	};
	unsigned kind = is_last ? STATE_DOWN + 1 : state;
	time_t now = (time_t)wall_s();
	const char *separator = "<p>";
	char date[64];
	struct tm tm;
	size_t i;

	fprintf(out,
	    "<!DOCTYPE html>\n<html lang='en'><head>\n"
	    "<title>%s: ddns-mux</title>\n"
	    "<meta http-equiv='refresh' content='%d'/>\n%s</head><body>\n"
	    "<header class='%s'><h1>",
	    headings[kind].title, REFRESH_S, head, headings[kind].title);
	put_mark(out, headings[kind].mark);
	fprintf(out, "%s</h1>\n", headings[kind].text);
	/* List only the targets that are not up. */
	for (i = 0; i < conf->ntargets; i++) {
		if (h->targets[i].state == TARGET_UP)
			continue;
		fputs(separator, out);
		put_escaped(out, conf->targets[i].name);
		fprintf(out, " is %s", health_state_name(h->targets[i].state));
		separator = ", ";
	}
	if (separator[0] == ',')
		fputs("</p>\n", out);
	/* The timestamp lets readers recognise a stale page. */
	gmtime_r(&now, &tm);
	strftime(date, sizeof(date), "%e %B %Y, %H:%M:%S UTC", &tm);
	fprintf(out, "<p class='soft'>ddns-mux, %s</p>\n", date);
	svg_legend(out);
	fputs("</header>\n", out);
}

void
status_page_print(FILE *out, const struct status_page *p,
    const struct status *v, const struct supervisor *s, const struct health *h)
{
	const struct conf *conf = s->current->conf;
	char age[AGE_TEXT_MAX], address[CONF_ADDRESS_TEXT_MAX];
	char polls[HEALTH_RECENT_POLLS + 1];
	size_t i;

	put_header(out, v->state, p->is_last, conf, h);
	for (i = 0; i < conf->ntargets; i++) {
		const struct target_health *t = &h->targets[i];

		fputs("<section><h2>", out);
		put_mark(out, t->state);
		put_escaped(out, conf->targets[i].name);
		fprintf(out, "</h2>\n<p>%s for %s</p>\n",
		    health_state_name(t->state), age_since(t->since_s, age));
		status_describe_target(
		    out, s->current, h, i, false, put_paragraph);
		fprintf(out,
		    "<p class='soft'>%s, recent polls <code>%s</code> "
		    "(+ response, . none)</p>\n",
		    conf_target_address(&conf->targets[i], address),
		    status_recent_polls(t, polls));
		svg_state_timeline(out, &t->history);
		put_history(out, &t->history);
		fputs("</section>\n", out);
	}
	fputs("<section><h2>Clients</h2>\n", out);
	put_history(out, &p->clients);
	fputs("</section>\n<section><dl>\n", out);
	status_describe_daemon(out, v, s, put_line);
	fputs("</dl></section>\n</body></html>\n", out);
}

void
status_page_tick(
    struct status_page *p, const struct supervisor *s, struct health *h)
{
	bool is_last = s->state == SUPERVISOR_STOPPING;
	uint64_t now_us = mono_us();
	const struct conf *conf;
	struct totals *sum;
	struct status v;
	FILE *out;
	size_t i;

	/* After a graceful restart, only the new daemon writes the page. */
	if (s->current == NULL || s->current->conf->status_page[0] == '\0' ||
	    s->state == SUPERVISOR_HANDED_OVER || p->is_last ||
	    !health_is_known(h, s))
		return;
	if (now_us < p->file.due_us && h->changes == p->changes && !is_last)
		return;
	p->file.due_us = now_us + REFRESH_S * UINT64_C(1000000);
	p->changes = h->changes;
	p->is_last = is_last;
	sum = parent_stats_collect(s);
	if (sum == NULL)
		return;
	conf = s->current->conf;
	for (i = 0; i < conf->ntargets; i++)
		history_sample(&h->targets[i].history, now_us / 1000000,
		    (uint8_t)h->targets[i].state, sum->targets[i].responses);
	history_sample(&p->clients, now_us / 1000000, 0, sum->worker.responses);
	status_read(&v, s, sum, h);
	out = out_file_begin(conf->status_page);
	if (out != NULL)
		status_page_print(out, p, &v, s, h);
	out_file_end(&p->file, "status_page", conf->status_page, out);
	totals_free(sum);
}
