/* SPDX-License-Identifier: ISC */
#include "parent/status/status_page.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/age.h"
#include "lib/base/compat.h"
#include "lib/base/mono.h"
#include "lib/counters/problem_text.h"
#include "parent/status/keys.h"
#include "parent/status/svg.h"
#include "parent/status/table.h"

#define REFRESH_S 10
#define STALE_S 60 /* allows for a difference between the clocks */

static const char head[] =
    "<meta charset='utf-8'/>\n"
    "<meta name='viewport' content='width=device-width, initial-scale=1'/>\n"
    "<meta name='color-scheme' content='light dark'/>\n"
    "<meta name='robots' content='noindex'/>\n"
    "<link rel='icon' href='data:,'/>\n";

static const char style[] =
    ":root { --page: #fff; --ink: #1d2329; --soft: #59636e; --line: #d5dade;\n"
    "  --ok: #1b7f6b; --warn: #a86200;\n"
    "  --refusing: #8a3fc2; --bad: #c5283d }\n"
    "@media (prefers-color-scheme: dark) { :root { --page: #14181c;\n"
    "  --ink: #e4e8eb; --soft: #9aa5af; --line: #343c44; --ok: #4fb8a0;\n"
    "  --warn: #e0a03c; --refusing: #c79bf2; --bad: #ff7a80 } }\n"
    "body { margin: 0 auto; max-width: 75rem; padding: 1rem 1.25rem;\n"
    "  background: var(--page); color: var(--ink);\n"
    "  font: .875rem/1.45 system-ui, sans-serif; overflow-wrap: anywhere }\n"
    "h1, h2, p, figure, dl, dd { margin: 0 }\n"
    "h1 { font-size: 1.4rem; font-weight: 600 }\n"
    "h2, .target { font-size: 1em; font-weight: 600 }\n"
    "header, main, .legend { display: flex; flex-wrap: wrap;\n"
    "  gap: .25rem 1.25rem; align-items: baseline }\n"
    "header { justify-content: space-between; margin-bottom: .5rem }\n"
    "main { gap: .75rem 2.5rem; align-items: start }\n"
    "main div { flex: 5 1 40rem }\n"
    ".reasons p { margin-bottom: .4rem; padding-left: .6rem;\n"
    "  border-left: 3px solid var(--warn) }\n"
    "main .notes { flex-basis: 100%; margin-top: -.75rem }\n"
    "main p { margin-top: .4rem }\n"
    "table { width: 100%; border-collapse: collapse }\n"
    "td, th { padding: 0 .75rem 0 0; text-align: left; vertical-align: top }\n"
    "tr :nth-child(3), .keys tr :nth-child(2), .keys tr :nth-child(4) {\n"
    "  text-align: right; padding-right: 1.5em }\n"
    "th { overflow-wrap: normal }\n"
    ".keys { margin-top: .6rem }\n"
    ".target, .key { border-top: 1px solid var(--line) }\n"
    ".zone td:first-child { padding-left: 1rem }\n"
    ".soft, th, dt, .axis { color: var(--soft); font-weight: 400 }\n"
    "dl { flex: 1 1 23rem; display: grid; gap: 0 1rem;\n"
    "  grid-template-columns: max-content 1fr }\n"
    ".mark, .legend svg { width: 1.1em; height: 1.1em; margin-right: .4em;\n"
    "  vertical-align: -.17em }\n"
    ".s0, .s5 { color: var(--soft); fill: var(--soft) }\n"
    "rect.s0 { opacity: .15 }\n"
    ".s1 { color: var(--ok); fill: var(--ok) }\n"
    ".s2, .degraded .s3 { color: var(--warn); fill: var(--warn) }\n"
    ".s3 { color: var(--refusing); fill: var(--refusing) }\n"
    "#stale, .notice { margin-bottom: .5rem; padding: .5rem 1rem;\n"
    "  font-weight: 600; background: var(--bad); color: var(--page) }\n"
    ".notice { background: var(--warn) }\n"
    "#stale:not([hidden]) ~ * { opacity: .55; filter: grayscale(1) }\n"
    ".s4 { color: var(--bad); fill: var(--bad) }\n"
    ".c1 { color: #2f7fd8 } .c2 { color: #d9730d } .c3 { color: #a05fd0 }\n"
    ".c4 { color: #1a9fb0 } .c5 { color: #d8569b }\n"
    "section { display: grid; gap: .5rem 2.75rem; align-items: center;\n"
    "  grid-template-columns: minmax(0, 1fr) repeat(2, minmax(0, 3.2fr));\n"
    "  margin-top: .75rem; padding: .5rem 2.5rem 0 0;\n"
    "  border-top: 1px solid var(--line) }\n"
    "aside { margin-top: .75rem; padding-top: .5rem;\n"
    "  border-top: 1px solid var(--line) }\n"
    "aside p { padding-left: 1rem; text-indent: -1rem }\n"
    ".legend { grid-column: 2 / 4; margin-top: -.25rem; font-size: .75rem }\n"
    "@media (max-width: 50rem) { section { grid-template-columns: 1fr 1fr }\n"
    "  section > :first-child, .axis :nth-child(3),\n"
    "  .axis :nth-child(even) { display: none }\n"
    "  table { font-size: .7rem }\n"
    "  .label, .legend { grid-column: 1 / 3 } }\n"
    "figure { position: relative; margin-top: .35rem }\n"
    ".band, figure svg { display: block; box-sizing: border-box;\n"
    "  width: 100%; height: 1.25rem; border: 1px solid var(--line);\n"
    "  border-left: 0; overflow: visible;\n"
    "  background: repeating-linear-gradient(90deg, var(--line) 0 1px,\n"
    "  transparent 1px 25%) }\n"
    "figure svg { height: 3.75rem }\n"
    "path { fill: none; stroke: currentColor; stroke-width: 1.5;\n"
    "  stroke-linecap: round; stroke-linejoin: round;\n"
    "  vector-effect: non-scaling-stroke }\n"
    ".dots { stroke-width: 5 }\n"
    "figure b { position: absolute; left: 100%; bottom: -.2em;\n"
    "  padding-left: .4rem; font: .75rem/1 system-ui, sans-serif;\n"
    "  color: var(--soft); white-space: nowrap }\n"
    "figure b:first-of-type { bottom: auto; top: -.1em }\n"
    ".axis { display: flex; justify-content: space-between;\n"
    "  margin-top: -.3rem; font-size: .75rem }\n"
    ".axis span { width: 0; white-space: nowrap; display: flex;\n"
    "  justify-content: center }\n"
    ".axis :first-child { justify-content: start }\n"
    ".axis :last-child { justify-content: end }\n";

/* A column of charts. Its time axis has four ticks. */
static const struct {
	const char *heading, *unit;
	unsigned tick; /* units between two ticks */
} columns[HISTORY_SPANS] = {
    [HISTORY_HOUR] = {"Last hour", "min", 15},
    [HISTORY_DAY] = {"Last 24 hours", "h", 6},
};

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
	static const char *const shapes[] = {[TARGET_CHECKING] = CIRCLE,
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
put_row(FILE *out, const struct table_row *row)
{
	fprintf(out, "<tr class='%s'><td>", row->is_target ? "target" : "zone");
	put_escaped(out, row->name);
	fprintf(out, "</td><td class='s%d'>", row->severity);
	put_mark(out, row->severity);
	fprintf(out, "%s</td><td>%s</td><td>%s</td></tr>\n", row->state,
	    row->conflicts, row->verified);
}

static void
put_key_row(FILE *out, const struct keys_row *row)
{
	const char *tag = row == &keys_heading ? "th" : "td";
	size_t i;

	fprintf(out, "<tr class='%s'>", row == &keys_heading ? "" : "key");
	for (i = 0; i < KEYS_COLUMNS; i++) {
		fprintf(out, "<%s>", tag);
		if (i == 0 && row->is_failing)
			put_mark(out, TARGET_DOWN);
		put_escaped(out, row->cells[i]);
		fprintf(out, "</%s>", tag);
	}
	fputs("</tr>\n", out);
}

static void
put_line(FILE *out, const char *label, const char *text)
{
	fprintf(out, "<dt>%s</dt><dd>", label);
	put_escaped(out, text);
	fputs("</dd>\n", out);
}

static void
put_notice(FILE *out, const char *label, const char *text)
{
	fprintf(out, "<p class='notice'>%s: ", label);
	put_escaped(out, text);
	fputs("</p>\n", out);
}

static void
put_paragraph(FILE *out, const char *text)
{
	fputs("<p>", out);
	put_escaped(out, text);
	fputs("</p>\n", out);
}

/* Prints the page's only script, which the Content-Security-Policy allows by
 * its nonce. Only the browser can notice that the file is no longer written. */
static void
put_stale_warning(FILE *out, const char *nonce, uint64_t now_s)
{
	fprintf(out,
	    "<p id='stale' hidden=''>This page is no longer being updated. "
	    "Check that ddns-mux is running.</p>\n"
	    "<script nonce='%s'>if (Date.now() / 1000 > %llu) {\n"
	    "  document.getElementById('stale').hidden = false;\n"
	    "  document.title = 'outdated: ' + document.title }</script>\n",
	    nonce, (unsigned long long)now_s + STALE_S);
}

static void
put_header(FILE *out, const struct status_page *page, enum daemon_state state)
{
	static const struct {
		const char *title, *text;
		enum target_state mark;
	} headings[] = {
	    [STATE_OK] = {"OK", "All name servers are up", TARGET_UP},
	    [STATE_CHECKING] = {"checking", "Checking the name servers",
		TARGET_CHECKING},
	    [STATE_DEGRADED] = {"degraded", "Service is degraded",
		TARGET_REFUSING},
	    [STATE_FAILING] = {"failing", "Updates are failing", TARGET_DOWN},
	    [STATE_DOWN] = {"down", "Service is down", TARGET_DOWN},
	    [STATE_DOWN + 1] = {"stopped", "ddns-mux was stopped",
		TARGET_DISABLED},
	};
	unsigned kind = page->is_last ? STATE_DOWN + 1 : state;
	time_t now = (time_t)wall_s();
	char date[64], nonce[33];
	struct tm tm;

	snprintf(nonce, sizeof(nonce), "%08x%08x%08x%08x", arc4random(),
	    arc4random(), arc4random(), arc4random());
	fprintf(out, "<!DOCTYPE html>\n<html lang='en'><head>\n");
	fprintf(out, "<title>%s: ddns-mux on ", headings[kind].title);
	put_escaped(out, page->host);
	fprintf(out,
	    "</title>\n<meta http-equiv='refresh' content='%d'/>\n"
	    "<meta http-equiv='Content-Security-Policy' content=\"default-src "
	    "'none'; style-src 'unsafe-inline'; img-src data:; "
	    "script-src 'nonce-%s'\"/>\n"
	    "%s<style>\n%s</style>\n</head><body>\n",
	    REFRESH_S, nonce, head, style);
	if (!page->is_last)
		put_stale_warning(out, nonce, (uint64_t)now);
	fprintf(out, "<header class='%s'><h1>", headings[kind].title);
	put_mark(out, headings[kind].mark);
	fprintf(out, "%s</h1>\n<p>ddns-mux %s on <b>", headings[kind].text,
	    PACKAGE_VERSION);
	put_escaped(out, page->host);
	gmtime_r(&now, &tm);
	strftime(date, sizeof(date), "%e %B %Y, %H:%M:%S UTC", &tm);
	fprintf(out, "</b>, %s</p></header>\n", date);
}

static void
put_tables(FILE *out, const struct supervisor *supervisor,
    const struct keys *keys)
{
	fprintf(out,
	    "<div><table>\n"
	    "<tr><th>%s</th><th>%s</th><th>%s</th><th>%s</th></tr>\n",
	    table_heading.name, table_heading.state, table_heading.conflicts,
	    table_heading.verified);
	table_print_rows(out, supervisor, false, put_row);
	fputs("</table>\n", out);
	fputs("<table class='keys'>\n", out);
	put_key_row(out, &keys_heading);
	keys_print_rows(out, keys, false, put_key_row);
	fputs("</table></div>\n", out);
}

/* Prints the notes on keys and edit sources, at the full width because they can
 * be long. */
static void
put_notes(FILE *out, const struct supervisor *supervisor,
    const struct keys *keys)
{
	fputs("<div class='notes'>", out);
	keys_print_errors(out, keys, false, put_paragraph);
	table_print_edit_sources(out, supervisor, put_paragraph);
	fputs("</div>\n", out);
}

static void
put_problems(FILE *out, const struct problem_list *problems)
{
	if (problems->count == 0)
		return;
	fputs("<aside><h2>Recent problems</h2>\n", out);
	problem_text_print(out, problems, PROBLEMS_ON_PAGE, put_paragraph);
	fputs("</aside>\n", out);
}

static void
put_axis(FILE *out, enum history_span span)
{
	unsigned tick = columns[span].tick, i;

	fprintf(out, "<p class='axis'><span>%u %s ago</span>", 4 * tick,
	    columns[span].unit);
	for (i = 3; i > 0; i--)
		fprintf(out, "<span>%u</span>", i * tick);
	fputs("<span>now</span></p>\n", out);
}

/* Prints a row of the grid of charts. */
static void
put_line_charts(FILE *out, const char *label,
    const struct history *const *lines, size_t count, svg_value *value)
{
	fprintf(out, "<p class='label'>%s</p>\n", label);
	svg_line_chart(out, lines, count, HISTORY_HOUR, value);
	svg_line_chart(out, lines, count, HISTORY_DAY, value);
}

/* Prints a grid of three columns: label, last hour, last day. Target names
 * contain no characters that need escaping. */
static void
put_charts(FILE *out, const struct status_page *page, const struct conf *conf,
    const struct health *health)
{
	const struct history *lines[1 + CONF_TARGETS_MAX] = {&page->clients};
	size_t i;

	fprintf(out, "<section><p></p><h2>%s</h2><h2>%s</h2>\n",
	    columns[HISTORY_HOUR].heading, columns[HISTORY_DAY].heading);
	for (i = 0; i < conf->ntargets; i++) {
		lines[i + 1] = &health->targets[i].history;
		fprintf(out, "<p class='label'>%s</p>\n",
		    conf->targets[i].name);
		svg_state_timeline(out, lines[i + 1], HISTORY_HOUR);
		svg_state_timeline(out, lines[i + 1], HISTORY_DAY);
	}
	fputs("<p class='legend soft'>", out);
	svg_legend(out);
	fputs("</p>\n", out);
	put_line_charts(out, "Updates per minute", lines, 1, svg_updates);
	put_line_charts(out, "Mean latency (ms)", lines, 1 + conf->ntargets,
	    svg_latency);
	fputs("<p class='label'></p>\n", out);
	put_axis(out, HISTORY_HOUR);
	put_axis(out, HISTORY_DAY);
	fputs("<p class='legend'>", out);
	for (i = 0; i <= conf->ntargets; i++)
		fprintf(out, "<span class='c%u'>&#9679; %s</span>\n",
		    svg_colour(i),
		    i == 0 ? "clients" : conf->targets[i - 1].name);
	fputs("</p></section>\n", out);
}

void
status_page_init(struct status_page *page)
{
	/* The last byte stays NUL if the name is truncated. */
	if (gethostname(page->host, sizeof(page->host) - 1) == -1)
		page->host[0] = '\0';
}

static void
put_status(FILE *out, const struct status_page *page,
    const struct status *status, const struct supervisor *supervisor)
{
	char age[AGE_TEXT_MAX];

	status_describe_warning(out, supervisor->current, put_notice);
	fputs("<div class='reasons'>", out);
	status_describe_reasons(out, status, supervisor, false, put_paragraph);
	fputs("</div>\n<main>", out);
	put_tables(out, supervisor, &status->keys);
	fputs("<dl>\n", out);
	put_line(out, "up for", age_text(status->uptime_s, age));
	status_describe_daemon(out, status, supervisor, put_line);
	fputs("</dl>\n", out);
	put_notes(out, supervisor, &status->keys);
	fputs("</main>\n", out);
	put_problems(out, &supervisor->env.problems);
	put_charts(out, page, supervisor->current->conf, &supervisor->health);
}

void
status_page_print(FILE *out, const struct status_page *page,
    const struct status *status, const struct supervisor *supervisor)
{
	put_header(out, page, status->state);
	/* The last page outlives the daemon, so it must claim nothing. */
	if (!page->is_last)
		put_status(out, page, status, supervisor);
	fputs("</body></html>\n", out);
}

/* Returns a target's state for its timeline. It is unknown if its zones only
 * await a comparison, as they do after each start. */
static enum target_state
charted_state(const struct supervisor *supervisor, size_t target)
{
	const struct generation *generation = supervisor->current;
	enum target_state state = supervisor->health.targets[target].state;
	size_t i;

	for (i = 0; i < generation->nzones; i++) {
		const struct metrics_zone *synced = &generation->zones[i];

		if (synced->target == target && synced->state != SYNC_IN_SYNC &&
		    !health_awaits_first_pass(&supervisor->health, synced))
			return state;
	}
	return state == TARGET_OUT_OF_SYNC ? TARGET_CHECKING : state;
}

void
status_page_tick(struct status_page *page, struct supervisor *supervisor)
{
	struct health *health = &supervisor->health;
	bool is_last = supervisor->state == SUPERVISOR_STOPPING;
	uint64_t now_us = mono_us(), now_s;
	const struct conf *conf;
	struct status status;
	FILE *out;
	size_t i;

	if (supervisor->current == NULL ||
	    supervisor->current->conf->status_page[0] == '\0' || page->is_last)
		return;
	if (now_us < page->file.due_us && health->changes == page->changes &&
	    !is_last)
		return;
	page->file.due_us = now_us + REFRESH_S * UINT64_C(1000000);
	page->changes = health->changes;
	page->is_last = is_last;
	conf = supervisor->current->conf;
	status_read(&status, supervisor);
	/* Round up, so that even the first sample covers some time. */
	now_s = status.uptime_s + 1;
	for (i = 0; i < conf->ntargets; i++)
		history_sample(&health->targets[i].history, now_s,
		    (uint8_t)charted_state(supervisor, i),
		    status.sum->targets[i].responses);
	history_sample(&page->clients, now_s, 0, status.sum->worker.responses);
	out = out_file_begin(conf->status_page);
	if (out != NULL)
		status_page_print(out, page, &status, supervisor);
	out_file_end(&page->file, "status_page", conf->status_page, out);
}
