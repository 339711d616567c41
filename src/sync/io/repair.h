/* SPDX-License-Identifier: ISC */
/*
 * Writes to one target what a comparison (sync/rules/diff.h) found missing.
 * Each UPDATE is guarded: its prerequisites require the marker and the stamps
 * (sync/rules/version.h) that were transferred, so a concurrent update or
 * restore makes it fail without effect. Each also writes a stamp, even for old
 * data, so that it breaks the guard of any other writer. Threads: that of the
 * session. The functions block. Errors: those of the session, and the results
 * in struct repair.
 */
#ifndef SYNC_IO_REPAIR_H
#define SYNC_IO_REPAIR_H

#include "sync/io/batch.h"
#include "sync/io/session.h"

/* What repair_names() writes. */
enum repair_kind {
	REPAIR_RECORDS, /* diff_name.repair */
	REPAIR_PLAIN, /* likewise, without guards and stamps: no synced zone */
	REPAIR_VERSIONS /* diff_name.raise */
};

/* The caller sets the parameters and zeroes the rest. */
struct repair {
	/* Parameters. */
	struct session *session;
	struct diff *diff;
	size_t target;
	enum repair_kind kind;
	/* Reports a record that was added, or else removed. is_certain is false
	 * if no response came. */
	void (*changed)(const struct repair *repair, const struct rr *rr,
	    bool is_added, bool is_certain);
	void (*progress)(const struct repair *repair); /* per batch, or NULL */
	void *arg; /* for the callbacks */

	/* Results; the counts are numbers of names. */
	size_t nwritten;
	/* A guard failed, probably because of an update in flight. */
	size_t noverlapped;
	size_t nrefused;
	char refusal[SESSION_ERROR_SIZE]; /* describes the first refusal */
	bool is_obsolete; /* the marker has changed since the transfer */

	/* Private. */
	bool has_progress; /* something was written in this round */
	struct batch batch;
	size_t next_expired; /* index of the next stamp to purge */
	bool is_checked; /* marker and permission were tested in this batch */
};

/*
 * Writes each name that is pending for the target, and notes the results in its
 * struct diff_write. Only the next comparison proves the effect. If the target
 * refuses a part of a name, diff_record.targets shows what it has accepted.
 */
void repair_names(struct repair *repair);
/* Returns whether a write is planned for the target, and not yet accepted. */
bool repair_is_pending(const struct diff_write *write, size_t target);
/* Deletes the next batch of the target's expired stamps; nwritten counts those
 * that were sent. Returns false if there is none, or the target has failed. */
bool repair_purge_batch(struct repair *repair);
/* Replaces a target's marker if it still equals *old, or unconditionally if old
 * is NULL. Returns whether it was written. */
bool repair_marker(struct session *session, size_t target,
    const struct marker *old, const struct marker *new);
/* Replaces a target's SOA record with soa, which it has returned, under another
 * serial (RFC 2136 3.4.2.2). Returns the result of session_exchange(). */
int repair_serial(struct session *session, size_t target, const struct rr *soa,
    uint32_t serial);

#endif
