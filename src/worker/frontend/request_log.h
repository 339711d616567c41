/* SPDX-License-Identifier: ISC */
/*
 * Log lines about client requests. Names from the wire are escaped, and secrets
 * are never logged.
 * Threads: the worker's main thread.
 */
#ifndef WORKER_FRONTEND_REQUEST_LOG_H
#define WORKER_FRONTEND_REQUEST_LOG_H

#include "worker/frontend/frontend.h"

/* Logs why a request was rejected or a TCP connection closed. Rate-limited per
 * cause. */
void request_log_cause(struct worker_stats *stats, enum counter cause,
    const struct addr *from, const struct request *req);
/*
 * Logs a warning that says why the update in a slot has failed. nsuppressed is
 * the number of its key's failures that were not logged since the last warning.
 */
void request_log_problem(const struct conf *conf, const struct slot *slot,
    const struct problem *problem, unsigned nsuppressed);

/* Returns whether the log level or an anomaly requires request_log_update(). */
bool request_log_is_needed(const struct slot *slot);
/*
 * Logs a finished update at level info. Counts anomalies (RCODE mismatch,
 * partly applied, applied despite SERVFAIL), which can raise the level to
 * warning.
 */
void request_log_update(struct frontend *frontend, const struct slot *slot);
/*
 * If audit_log is set, reserves space in the log for an update's lines. Returns
 * STAT_NO_CAUSE, or why the update must not be forwarded: STAT_AUDIT_BACKLOG,
 * or STAT_AUDIT_TOO_LARGE if the lines can never fit.
 */
enum counter request_log_reserve_audit(struct frontend *frontend,
    struct slot *slot);
/*
 * Logs each record of a decided update's update section, with the results that
 * the targets have returned so far (ddns-mux(8), "Audit log"). Uses and
 * releases the space from request_log_reserve_audit(), so call it only once.
 * Does nothing if no space was reserved.
 */
void request_log_audit(struct frontend *frontend, const struct slot *slot);

#endif
