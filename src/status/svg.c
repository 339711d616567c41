/* SPDX-License-Identifier: ISC */
#include "status/svg.h"

#include "status/health.h"

#define BAND_HEIGHT 16
#define CURVE_HEIGHT 40

static void
put_bar(FILE *out, unsigned state, unsigned x, unsigned width)
{
	static const unsigned heights[] = {[TARGET_UP] = 4,
	    [TARGET_OUT_OF_SYNC] = 7,
	    [TARGET_REFUSING] = 11,
	    [TARGET_DOWN] = BAND_HEIGHT,
	    [TARGET_DISABLED] = 1};

	fprintf(out,
	    "<rect class='s%u' x='%u' y='%u' width='%u' height='%u'>"
	    "<title>%s</title></rect>",
	    state, x, BAND_HEIGHT - heights[state], width, heights[state],
	    health_state_name(state));
}

void
svg_legend(FILE *out)
{
	unsigned state;

	fputs("<p class='legend soft'>", out);
	for (state = TARGET_UP; state <= TARGET_DISABLED; state++) {
		fprintf(out, "<span><svg viewBox='0 0 %d %d'>", BAND_HEIGHT,
		    BAND_HEIGHT);
		put_bar(out, state, 0, BAND_HEIGHT);
		fprintf(out, "</svg>%s</span>\n", health_state_name(state));
	}
	fputs("</p>\n", out);
}

void
svg_state_timeline(FILE *out, const struct history *d)
{
	unsigned i, first, state;

	fprintf(out,
	    "<svg class='band' viewBox='0 0 %d 16' "
	    "preserveAspectRatio='none'>",
	    HISTORY_POINTS);
	for (first = 0; first < HISTORY_POINTS; first = i) {
		state = history_point(d, first)->state;
		for (i = first + 1;
		     i < HISTORY_POINTS && history_point(d, i)->state == state;
		     i++)
			continue;
		if (state != TARGET_UNKNOWN)
			put_bar(out, state, first, i - first);
	}
	fputs("</svg>\n", out);
}

double
svg_updates(const struct history_point *p)
{
	/* Less than a minute of data gives no reliable rate. */
	return p->seconds < 60 ? -1 : p->responses * 60.0 / p->seconds;
}

double
svg_latency(const struct history_point *p)
{
	return p->responses == 0 ? -1 : p->mean_us / 1000.0;
}

/* Returns the smallest of 1, 2, 3, 5, 10, ... that covers all points. */
static double
find_scale(const struct history *d, svg_value *value)
{
	static const double steps[] = {2, 1.5, 5 / 3.0, 2};
	double scale = 1;
	unsigned i, step = 0;

	for (i = 0; i < HISTORY_POINTS; i++) {
		while (value(history_point(d, i)) > scale)
			scale *= steps[step++ % 4];
	}
	return scale;
}

void
svg_line_chart(
    FILE *out, const struct history *d, const char *name, svg_value *value)
{
	double scale = find_scale(d, value), v;
	bool is_drawn = false;
	unsigned i;

	fprintf(out,
	    "<figure><figcaption>%s</figcaption><b>%.0f</b><b>0</b>"
	    "<svg viewBox='0 0 %d %d' preserveAspectRatio='none'><path d='",
	    name, scale, HISTORY_POINTS, CURVE_HEIGHT);
	for (i = 0; i < HISTORY_POINTS; i++) {
		v = value(history_point(d, i));
		/* A zero-length segment draws an isolated point as a dot. */
		if (v >= 0)
			fprintf(out, "%s%u.5 %.1f", is_drawn ? "L" : "M", i,
			    CURVE_HEIGHT * (1 - v / scale));
		if (v >= 0 && !is_drawn)
			fputs("h0", out);
		is_drawn = v >= 0;
	}
	fputs("'/></svg></figure>\n", out);
}
