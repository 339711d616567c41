/* SPDX-License-Identifier: ISC */
/*
 * Formats the audit log: key=value lines for each record of a change, as
 * described in ddns-mux(8). No I/O. Threads: any.
 */
#ifndef LIB_REQUEST_AUDIT_H
#define LIB_REQUEST_AUDIT_H

#include "lib/conf/conf.h"
#include "lib/dns/text.h"

#define AUDIT_ID_MAX 64 /* bytes, including the NUL */

/* What the records of a client's update, or of a repair, have in common. The
 * strings must be printable, without spaces, quotes or "=". */
struct audit {
	char id[AUDIT_ID_MAX];
	const char *client;
	const char *user; /* who ran ddns-muxctl; NULL: omitted */
	const struct name *key; /* NULL: omitted */
	const struct name *zone;
	const char *rcode; /* the response to the client; NULL: omitted */
	const struct conf *conf; /* for the names of the targets */
	const char *results[CONF_TARGETS_MAX]; /* by target; NULL: omitted */

	char *scratch; /* RDATA_TEXT_MAX bytes */
	/* Receives each line, which is shorter than LOG_LINE_MAX. */
	void (*emit)(void *arg, const char *line);
	void *arg;
};

/*
 * Emits the audit line (ddns-mux(8), "Audit log") for a well-formed record,
 * whose class selects the operation as in an update section (RFC 2136 2.5).
 * number identifies the record within audit->id. What does not fit follows in
 * further lines; nothing is truncated.
 */
void audit_record(const struct audit *audit, size_t number,
    const struct rr *rr);
/*
 * Returns an upper bound on the bytes that the lines of these well-formed
 * records take in the log's queue. It is computed from their lengths, and so
 * costs far less than formatting them.
 */
size_t audit_bound_size(const struct audit *audit, struct rd records);

#endif
