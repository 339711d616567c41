/* SPDX-License-Identifier: ISC */
/*
 * SVG charts of the last hour or day for the status page. Each fills the width
 * of its container, so that the time axes align.
 * Threads: any.
 */
#ifndef PARENT_STATUS_SVG_H
#define PARENT_STATUS_SVG_H

#include <stdio.h>

#include "parent/metrics/history.h"

/* Returns the value to plot for a point, or a negative value for no data. */
typedef double svg_value(const struct history_point *point);

/* Returns a point's updates per minute, or -1 if it has no samples. */
svg_value svg_updates;
/* Returns a point's mean latency in ms, or -1 if it has no responses. */
svg_value svg_latency;

/* Prints a timeline of target states; taller bars are more severe. Time
 * without a known state is shaded. */
void svg_state_timeline(FILE *out, const struct history *history,
    enum history_span span);
/* Prints the legend for svg_state_timeline(), as a span element per state. */
void svg_legend(FILE *out);
/* Prints an automatically scaled chart with count lines. Line i has the CSS
 * class "c" followed by svg_colour(i). */
void svg_line_chart(FILE *out, const struct history *const *lines, size_t count,
    enum history_span span, svg_value *value);
/* Returns the number of the colour of a line in a chart. Line 0 has colour 0,
 * and the other lines cycle through 1 to 5. */
unsigned svg_colour(size_t line);

#endif
