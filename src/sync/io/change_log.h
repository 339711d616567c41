/* SPDX-License-Identifier: ISC */
/*
 * Logs the records that a pass (worker/pass/pass.h) or "ddns-muxctl record"
 * changes: each removed
 * record in zone-file syntax, and with audit_log each change as in ddns-mux(8).
 * Ownership: the pass. Threads: the sync thread; calls may wait for the log.
 */
#ifndef SYNC_IO_CHANGE_LOG_H
#define SYNC_IO_CHANGE_LOG_H

#include "sync/io/session.h"

/* The changes of one pass. Zeroed before change_log_init(). */
struct change_log {
	const struct session *session;
	char *text; /* RR_TEXT_MAX bytes */
	uint64_t audit_id; /* random; chosen for the first audited record */
	size_t naudited; /* records */
};

/* Prepares the log for the session's zone. Returns false if out of memory. */
bool change_log_init(struct change_log *log, const struct session *session);
/* Frees what log points to. Accepts a log that is zeroed, but not prepared. */
void change_log_free(struct change_log *log);
/* Logs "zone ZONE: SUBJECT: EVENT: RECORD", with the record in zone-file
 * syntax. A long one goes on in lines with the event "continued". */
void change_log_text(struct change_log *log, const char *subject,
    const char *event, const struct rr *rr);
/*
 * Logs a record that was added to a target, or else removed from it. A removal
 * is always logged, in zone-file syntax (RFC 1035 5.1). With audit_log, either
 * change also gets an audit line (ddns-mux(8), "Audit log"). is_certain is
 * false if the target did not respond.
 */
void change_log_record(struct change_log *log, size_t target,
    const struct rr *rr, bool is_added, bool is_certain);
/* Logs each edited RRset of a name, which is to be copied from the source
 * (doc/design/SYNC.md 2, rule 6). */
void change_log_edit(const struct change_log *log, const struct diff_name *name,
    size_t source);
/* Passes a line of a struct audit to log_record(). arg is not used. */
void change_log_emit(void *arg, const char *line);

#endif
