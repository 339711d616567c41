/* SPDX-License-Identifier: ISC */
/*
 * What the log says of messages and updates. Names from the wire are
 * escaped; no line has a secret.
 * Threads: the worker's main thread.
 */
#ifndef FRONTEND_REQUEST_LOG_H
#define FRONTEND_REQUEST_LOG_H

#include "frontend/frontend.h"

/* Why a message was refused, or a TCP connection closed: one line of each cause
 * in a while. */
void request_log_cause(struct worker_stats *st, enum counter cause,
    const struct addr *from, const struct request *req);

/* Returns true if this update has to be logged even if nobody watches. */
bool request_log_is_needed(const struct slot *s);
/* An update that is done: a line at level info, or a warning if targets may
 * differ. Flaws are counted here, so request_log_is_needed is true for each.
 * The line also goes to watch_fd, unless that is -1. */
void request_log_update(
    struct frontend *fe, const struct slot *s, int watch_fd);

#endif
