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
 * The exceptions are the limits in doc/CONSISTENCY; judge.c marks each "Limit".
 */
#ifndef SIM_JUDGE_H
#define SIM_JUDGE_H

#include "server.h"

/* From the end of the last fault until all targets must be in sync. Slow
 * transfers are repeated less often. */
#define JUDGE_REPAIR_US ((world_has(FAULT_LATE) ? 500 : 100) * SECOND)
#define JUDGE_IDLE_US (4 * KEEP_US) /* until all stamps are purged */

/* Starts a run, after the zones are loaded. */
void judge_reset(void);

/* Events at a client. A response also counts after the timeout. */
void judge_sent(unsigned op);
void judge_response(unsigned op, enum rcode rcode);
void judge_timeout(unsigned op);

/* An update is about to change a zone into after. Sets after's origins. */
void judge_write(
    const struct conn *c, const struct zone_update *u, struct zone *after);
/* A target serves a client's query, or an AXFR. */
void judge_query(const struct conn *c, unsigned zone);
void judge_transfer(unsigned zone);
/* Sync logs a removed record. */
void judge_log(const char *line);

/* An RRset of the first zone is about to be edited by hand. */
void judge_edit(const struct server *s, unsigned name, unsigned rrset,
    struct zone_rrset data);
/* Returns true if another target has a complete, marked copy of the zone. */
bool judge_is_redundant(const struct server *s, unsigned zone);
/* A zone was restored, wiped or newly configured. */
void judge_restored(const struct server *s, unsigned zone);

/* The periodic check, and the final ones. */
void judge_status(void);
void judge_converged(void);
/* To be called JUDGE_IDLE_US after judge_converged(). */
void judge_idle(void);
/* Prints what all runs have exercised, and how often a limit applied. */
void judge_print_totals(void);

#endif
