/* SPDX-License-Identifier: ISC */
/*
 * Writes to one target what a comparison (sync/rules/diff.h) found missing.
 * Each UPDATE is guarded: its prerequisites require the marker
 * (sync/rules/marker.h) and the stamps (sync/rules/version.h) that were
 * transferred, so a concurrent update or restore makes it fail without effect.
 * Each also writes a stamp, even for old data, so that it breaks the guard of
 * any other writer.
 *
 * Threads: that of the session. The functions block.
 *
 * Errors: a target "fails" as in sync/io/session.h. Errors of single names are
 * results in struct repair.
 */
#ifndef SYNC_IO_REPAIR_H
#define SYNC_IO_REPAIR_H

#include "sync/io/batch.h"
#include "sync/io/session.h"

/* What repair_names() writes. */
enum repair_kind {
	REPAIR_RECORDS, /* diff_name.repair */
	/* diff_name.repair without guards and stamps, for a zone that is not
	 * synced. */
	REPAIR_PLAIN,
	REPAIR_VERSIONS /* diff_name.raise */
};

/* The writes to one target after one comparison. The caller sets the parameters
 * and zeroes the rest. */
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
	/* The target refused at least one RRset, or it was too large to
	 * send. */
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
 * Writes each name that is pending for the target (doc/design/SYNC.md 2,
 * rule 5), and notes the results in *repair and in the name's struct
 * diff_write. Only the next comparison proves the effect. If the target refuses
 * a part of a name, diff_record.targets shows what it has accepted.
 *
 * Stops and sets is_obsolete if the marker has changed. Stops and fails the
 * target if it gives no valid response, or refuses bookkeeping records.
 */
void repair_names(struct repair *repair);
/* Returns whether a write is planned for the target, and not yet accepted. */
bool repair_is_pending(const struct diff_write *write, size_t target);
/*
 * Deletes the next batch of the target's expired stamps (doc/design/SYNC.md 2,
 * rule 9). A batch whose guard fails is skipped; any other error of the target
 * fails it. Returns false, without sending anything, if no stamp is left or the
 * target has already failed.
 */
bool repair_purge_batch(struct repair *repair);
/*
 * Replaces a target's marker if it still equals *old, or unconditionally if old
 * is NULL. Returns false if the marker has changed, or on any other error. Only
 * such another error fails the target.
 */
bool repair_marker(struct session *session, size_t target,
    const struct marker *old, const struct marker *new);
/*
 * Writes soa, the result of session_query_soa(), back to the target with
 * another serial (RFC 2136 3.4.2.2). Returns the result of session_exchange(),
 * or RCODE_FORMERR without sending anything if soa is malformed.
 */
int repair_serial(struct session *session, size_t target, const struct rr *soa,
    uint32_t serial);

#endif
