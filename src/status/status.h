/* SPDX-License-Identifier: ISC */
/*
 * The state of the daemon on one screen, for people and as JSON. There has to
 * be a generation that serves, and the sum is that of parent_stats_collect.
 * Threads: the parent's only one.
 */
#ifndef STATUS_STATUS_H
#define STATUS_STATUS_H

#include <stddef.h>
#include <stdio.h>

#include "status/health.h"

/* In the order of how bad they are, and as exit statuses. */
enum daemon_state {
	STATE_OK = 0, /* all targets are up, all synced zones in sync */
	STATE_DEGRADED = 1, /* an operator should look at something */
	STATE_DOWN = 2 /* clients are not served */
};

enum status_format {
	STATUS_TEXT,
	STATUS_EXPLAINED, /* its columns, too */
	STATUS_JSON
};

/* A quantile is the upper bound of a bucket of the histogram, "0.01" or "+Inf",
 * and NULL before there is an answer. */
struct status {
	enum daemon_state state;
	unsigned long long uptime_s;
	size_t workers; /* that are ready */
	unsigned long long received, responded;
	double received_per_s, responded_per_s;
	unsigned long long accepted, inflight, no_response, diverged, missed;
	const char *p50_s, *p99_s;
};

void status_read(struct status *v, const struct supervisor *s,
    const struct totals *sum, const struct health *h);
/* What there is to say of the daemon itself, line by line. */
void status_describe_daemon(FILE *out, const struct status *v,
    const struct supervisor *s,
    void (*line)(FILE *out, const char *label, const char *text));
/* Passes line() the reason for a target's state, and the state of each of its
 * synced zones. Unless is_full, it omits those in sync if there are many. */
void status_describe_target(FILE *out, const struct generation *g,
    const struct health *h, size_t target, bool is_full,
    void (*line)(FILE *out, const char *text));
/* Prints the table of targets and their zones, in 80 columns. */
void status_print_targets(FILE *out, const struct generation *g,
    const struct health *h, bool is_full);
/* "+++..+++": did the last polls of the target have an answer? The newest is on
 * the right. */
const char *status_recent_polls(
    const struct target_health *t, char text[HEALTH_RECENT_POLLS + 1]);

enum daemon_state status_print(FILE *out, const struct supervisor *s,
    const struct totals *sum, const struct health *h,
    enum status_format format);

#endif
