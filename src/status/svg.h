/* SPDX-License-Identifier: ISC */
/*
 * The last 24 hours as pictures for the status page. Each is as wide as its
 * place, so that a moment is at the same place in all of them.
 * Threads: any.
 */
#ifndef STATUS_SVG_H
#define STATUS_SVG_H

#include <stdio.h>

#include "stats/history.h"

/* What a point of a curve is; below 0: there is none. */
typedef double svg_value(const struct history_point *p);

svg_value svg_updates; /* a minute */
svg_value svg_latency; /* milliseconds */

/* States: the worse, the higher. */
void svg_state_timeline(FILE *out, const struct history *d);
void svg_legend(FILE *out);
/* With its name, and a scale that fits what it shows. */
void svg_line_chart(
    FILE *out, const struct history *d, const char *name, svg_value *value);

#endif
