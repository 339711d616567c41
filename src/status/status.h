/* SPDX-License-Identifier: ISC */
/*
 * Formats the daemon's status as text or JSON. Requires a current generation
 * (parent/generation.h); sum is the result of parent_stats_collect().
 * Threads: the parent's only thread.
 */
#ifndef STATUS_STATUS_H
#define STATUS_STATUS_H

#include <stddef.h>
#include <stdio.h>

#include "status/health.h"

/* Ordered by severity. Also the exit status of "ddns-muxctl status". */
enum daemon_state {
	STATE_OK = 0, /* all targets are up, all synced zones in sync */
	STATE_DEGRADED = 1, /* serving, but needs attention */
	STATE_DOWN = 2 /* no workers, or require_confirmation cannot be met */
};

/* The output formats of "ddns-muxctl status". */
enum status_format {
	STATUS_TEXT,
	STATUS_EXPLAINED, /* text with a legend and all zones */
	STATUS_JSON
};

/* A status snapshot. Each quantile is the upper bound of a histogram bucket,
 * such as "0.01" or "+Inf", or NULL before the first response. */
struct status {
	enum daemon_state state;
	unsigned long long uptime_s;
	size_t workers; /* number of ready workers */
	unsigned long long received, responded;
	unsigned long long accepted, inflight, no_response, rcode_mismatch,
	    partially_applied;
	const char *p50_s, *p99_s;
};

/* Fills v with the current counters and the overall state. */
void status_read(struct status *v, const struct supervisor *s,
    const struct totals *sum, const struct health *h);
/* Calls line() for each labelled line of the daemon's summary. */
void status_describe_daemon(FILE *out, const struct status *v,
    const struct supervisor *s,
    void (*line)(FILE *out, const char *label, const char *text));
/* Passes line() the reason for a target's state, and the state of each of its
 * synced zones. Unless is_full, it omits the zones that are in sync if there
 * are more than eight synced zones. */
void status_describe_target(FILE *out, const struct generation *g,
    const struct health *h, size_t target, bool is_full,
    void (*line)(FILE *out, const char *text));
/* Prints the table of targets and their zones, in 80 columns. */
void status_print_targets(FILE *out, const struct generation *g,
    const struct health *h, bool is_full);
/* Formats recent polls, newest last: '+' response, '.' none. Returns text. */
const char *status_recent_polls(
    const struct target_health *t, char text[HEALTH_RECENT_POLLS + 1]);

/* Prints the complete status and returns the overall state. */
enum daemon_state status_print(FILE *out, const struct supervisor *s,
    const struct totals *sum, const struct health *h,
    enum status_format format);

#endif
