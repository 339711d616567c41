/* SPDX-License-Identifier: ISC */
/*
 * The oracle. It keeps the history of each RRset, and shares no code with the
 * product. Failures go to fail().
 *
 * At each write to a target:
 * - a forwarded update is what its client sent, and gives a new version to
 *   exactly the types that it may;
 * - it is not applied to data that lacks an acknowledged update;
 * - sync replaces an RRset only by a higher version of it;
 * - no stamp claims an update that the target lacks;
 * - a zone that is not synced gets clients' updates only, in order per name.
 * At each response: enough targets applied the update, or one failed the
 * client's own prerequisite. Without a fault there is a response, only one side
 * of a race wins, and a prerequisite on a known conflict is refused.
 *
 * Each second: a target that is reported in sync is in sync.
 * At the end: all targets are equal, and have each acknowledged update; the
 * status says so; removed records were logged; stamps are purged.
 *
 * The exceptions are limits in doc/CONSISTENCY; oracle.c marks each "Limit".
 */
#ifndef SIM_ORACLE_H
#define SIM_ORACLE_H

#include "server.h"

/* From the end of the last fault until all targets must be in sync. Slow
 * transfers are repeated less often. */
#define ORACLE_REPAIR_US ((world_has(FAULT_LATE) ? 500 : 100) * SECOND)
#define ORACLE_IDLE_US (4 * KEEP_US) /* until all stamps are purged */

/* Starts a run, after the zones are loaded. */
void oracle_reset(void);

/* Events at a client. A response also counts after the timeout. */
void oracle_sent(unsigned op);
void oracle_response(unsigned op, enum rcode rcode);
void oracle_timeout(unsigned op);

/* An update is about to change a zone into after. Sets after's origins. */
void oracle_write(
    const struct conn *c, const struct zone_update *u, struct zone *after);
/* A target serves a client's query, or an AXFR. */
void oracle_query(const struct conn *c, unsigned zone);
void oracle_transfer(unsigned zone);
/* Sync logs a removed record. */
void oracle_log(const char *line);

/* An RRset of the first zone is about to be edited by hand. */
void oracle_edit(const struct server *s, unsigned name, unsigned rrset,
    struct zone_rrset data);
/* Returns true if another target has a complete, marked copy of the zone. */
bool oracle_is_redundant(const struct server *s, unsigned zone);
/* A zone was restored, wiped or newly configured. */
void oracle_restored(const struct server *s, unsigned zone);

/* The periodic check, and the final ones. */
void oracle_status(void);
void oracle_converged(void);
/* To be called ORACLE_IDLE_US after oracle_converged(). */
void oracle_idle(void);
/* Prints what all runs have exercised, and how often a limit applied. */
void oracle_print_totals(void);

#endif
