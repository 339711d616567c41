/* SPDX-License-Identifier: ISC */
/*
 * SVG charts of the last 24 hours for the status page. Each fills the width of
 * its container, so that the time axes align.
 * Threads: any.
 */
#ifndef STATUS_SVG_H
#define STATUS_SVG_H

#include <stdio.h>

#include "stats/history.h"

/* Returns the value to plot for a point, or a negative value for no data. */
typedef double svg_value(const struct history_point *p);

svg_value svg_updates; /* updates per minute */
svg_value svg_latency; /* mean latency in milliseconds */

/* Prints a timeline of target states; taller bars are more severe. */
void svg_state_timeline(FILE *out, const struct history *d);
/* Prints the legend of the timeline. */
void svg_legend(FILE *out);
/* Prints an automatically scaled chart. The caption, name, is not escaped. */
void svg_line_chart(
    FILE *out, const struct history *d, const char *name, svg_value *value);

#endif
