/* SPDX-License-Identifier: ISC */
/*
 * Formats the daemon's status as text or JSON. All functions that take the
 * supervisor require a current generation (parent/supervisor/generation.h).
 * Threads: the parent's only thread.
 */
#ifndef PARENT_STATUS_STATUS_H
#define PARENT_STATUS_STATUS_H

#include <stddef.h>
#include <stdio.h>

#include "parent/status/keys.h"
#include "parent/supervisor/supervisor.h"

/* The state of the service, ordered by severity. */
enum daemon_state {
	STATE_OK, /* all targets are up, all synced zones in sync */
	STATE_CHECKING, /* no fault is known, but some results are missing */
	STATE_DEGRADED, /* serving, but needs attention */
	STATE_FAILING, /* some key cannot update some zone */
	STATE_DOWN /* no key can update any zone */
};

/* The output formats of "ddns-muxctl status". */
enum status_format {
	STATUS_TEXT,
	STATUS_FULL, /* text with a row for every zone */
	STATUS_JSON
};

/* A status snapshot. Each quantile is the upper bound of a histogram bucket,
 * such as "0.01" or "+Inf", or NULL before the first response. */
struct status {
	enum daemon_state state;
	enum leases_state leases;
	unsigned long long uptime_s;
	size_t workers; /* number of ready workers */
	unsigned long long received, responded;
	unsigned long long accepted, inflight, no_response, rcode_mismatch,
	    partially_applied;
	const char *p50_s, *p99_s;
	const struct totals *sum;
	struct keys keys;
};

/* Returns the exit status of "ddns-muxctl status" for a state: 0, 1 or 2
 * (ddns-muxctl(8)). */
int status_exit_code(enum daemon_state state);
/* Fills status with the counters and the overall state. It points into the
 * results of parent_stats_collect() and availability_assess(). */
void status_read(struct status *status, const struct supervisor *supervisor);
/* Calls print() with each reason for the state, the most severe first. Unless
 * is_full, only the first few zones that cannot be updated are named. */
void status_describe_reasons(FILE *out, const struct status *status,
    const struct supervisor *supervisor, bool is_full,
    void (*print)(FILE *out, const char *text));
/* Calls line() with a label and the DNSSEC warning of the first zone that has
 * one. The others are left out, since one server can cause hundreds. */
void status_describe_warning(FILE *out, const struct generation *generation,
    void (*line)(FILE *out, const char *label, const char *text));
/* Calls line() with a label and a text for the workers, the last reload, the
 * last repair from Kea's leases, and the counters. */
void status_describe_daemon(FILE *out, const struct status *status,
    const struct supervisor *supervisor,
    void (*line)(FILE *out, const char *label, const char *text));
/* Prints the table (parent/status/table.h) and its reasons in 80 columns. */
void status_print_targets(FILE *out, const struct supervisor *supervisor);

/* Prints the output of "ddns-muxctl status" (ddns-muxctl(8)), and returns the
 * overall state. */
enum daemon_state status_print(FILE *out, const struct supervisor *supervisor,
    enum status_format format);

#endif
