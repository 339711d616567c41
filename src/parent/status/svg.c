/* SPDX-License-Identifier: ISC */
#include "parent/status/svg.h"

#include "parent/supervisor/health.h"

#define BAND_HEIGHT 16
#define CURVE_HEIGHT 40
#define COLOURS 5
#define RATE_MIN_S 10

static const char *
state_label(unsigned state)
{
	return state == TARGET_CHECKING ? "unknown" : health_state_name(state);
}

static void
put_bar(FILE *out, unsigned state, unsigned x, unsigned width)
{
	static const unsigned heights[] = {[TARGET_CHECKING] = BAND_HEIGHT,
	    [TARGET_UP] = 4,
	    [TARGET_OUT_OF_SYNC] = 7,
	    [TARGET_REFUSING] = 11,
	    [TARGET_DOWN] = BAND_HEIGHT,
	    [TARGET_DISABLED] = 2};

	fprintf(out,
	    "<rect class='s%u' x='%u' y='%u' width='%u' height='%u'>"
	    "<title>%s</title></rect>",
	    state, x, BAND_HEIGHT - heights[state], width, heights[state],
	    state_label(state));
}

void
svg_legend(FILE *out)
{
	unsigned state;

	for (state = TARGET_CHECKING; state <= TARGET_DISABLED; state++) {
		fprintf(out, "<span><svg viewBox='0 0 %d %d'>", BAND_HEIGHT,
		    BAND_HEIGHT);
		put_bar(out, state, 0, BAND_HEIGHT);
		fprintf(out, "</svg>%s</span>\n", state_label(state));
	}
}

void
svg_state_timeline(FILE *out, const struct history *history,
    enum history_span span)
{
	unsigned i, first, state;

	fprintf(out,
	    "<svg class='band' viewBox='0 0 %d 16' "
	    "preserveAspectRatio='none'>",
	    HISTORY_POINTS);
	for (first = 0; first < HISTORY_POINTS; first = i) {
		state = history_point(history, span, first)->state;
		for (i = first + 1;
		     i < HISTORY_POINTS &&
		     history_point(history, span, i)->state == state;
		     i++)
			continue;
		put_bar(out, state, first, i - first);
	}
	fputs("</svg>\n", out);
}

double
svg_updates(const struct history_point *point)
{
	/* A single update in a very short sample must not set the scale. */
	uint32_t seconds =
	    point->seconds < RATE_MIN_S ? RATE_MIN_S : point->seconds;

	return point->seconds == 0 ? -1
				   : (double)point->responses * 60 / seconds;
}

double
svg_latency(const struct history_point *point)
{
	return point->responses == 0
		   ? -1
		   : (double)point->sum_us / 1000 / (double)point->responses;
}

/* Returns the smallest of 1, 2, 3, 5, 10, ... that covers all points. */
static double
find_scale(const struct history *const *lines, size_t count,
    enum history_span span, svg_value *value)
{
	static const double steps[] = {2, 1.5, 5 / 3.0, 2};
	double scale = 1;
	unsigned i, step = 0;

	while (count-- > 0) {
		for (i = 0; i < HISTORY_POINTS; i++) {
			while (value(history_point(lines[count], span, i)) >
			       scale)
				scale *= steps[step++ % 4];
		}
	}
	return scale;
}

/* Prints a line with a dot at the end of each piece, so that a piece of only
 * one point is visible. */
static void
put_line(FILE *out, const struct history *history, enum history_span span,
    svg_value *value, double scale)
{
	double v[HISTORY_POINTS];
	unsigned i;

	fputs("<path d='", out);
	for (i = 0; i < HISTORY_POINTS; i++) {
		v[i] = value(history_point(history, span, i)) / scale;
		if (v[i] >= 0)
			fprintf(out, "%c%u.5 %.1f",
			    i > 0 && v[i - 1] >= 0 ? 'L' : 'M', i,
			    CURVE_HEIGHT * (1 - v[i]));
	}
	fputs("'/><path class='dots' d='", out);
	for (i = 0; i < HISTORY_POINTS; i++) {
		if (v[i] >= 0 && (i == HISTORY_POINTS - 1 || v[i + 1] < 0))
			fprintf(out, "M%u.5 %.1fh0", i,
			    CURVE_HEIGHT * (1 - v[i]));
	}
	fputs("'/>", out);
}

void
svg_line_chart(FILE *out, const struct history *const *lines, size_t count,
    enum history_span span, svg_value *value)
{
	double scale = find_scale(lines, count, span, value);

	fprintf(out,
	    "<figure><b>%.0f</b><b>0</b>"
	    "<svg viewBox='0 0 %d %d' preserveAspectRatio='none'>",
	    scale, HISTORY_POINTS, CURVE_HEIGHT);
	while (count-- > 0) {
		fprintf(out, "<g class='c%u'>", svg_colour(count));
		put_line(out, lines[count], span, value, scale);
		fputs("</g>", out);
	}
	fputs("</svg></figure>\n", out);
}

unsigned
svg_colour(size_t line)
{
	return line == 0 ? 0 : 1 + (unsigned)((line - 1) % COLOURS);
}
