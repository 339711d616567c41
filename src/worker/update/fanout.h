/* SPDX-License-Identifier: ISC */
/*
 * The confirmation strategies: when the targets' results of an update are
 * enough to respond to the client, and with which RCODE. A target confirms by
 * applying the update or rejecting its prerequisites. No I/O. Times are those
 * of mono_us().
 */
#ifndef WORKER_UPDATE_FANOUT_H
#define WORKER_UPDATE_FANOUT_H

#include "lib/forward/aggregate.h"
#include "lib/request/request.h"

/* If require_confirmation is a number above 1 and has been met, the other
 * targets are awaited until this long after sent_us. */
#define FANOUT_QUORUM_WAIT_US 50000

/* One update's confirmation strategy, and the results of its targets. sent
 * contains awaited. */
struct fanout {
	unsigned strategy; /* the require_confirmation in effect for the key */
	enum update_kind kind;
	uint64_t deadline_us; /* arrival plus client_deadline_ms */
	unsigned required; /* number of confirmations needed */
	uint64_t sent_us;
	target_set sent; /* targets to which the update goes */
	target_set awaited; /* targets that have no result yet */
	struct outcome outcomes[CONF_TARGETS_MAX];
};

/* Initialises fanout for an authenticated update. deadline_us is the time of
 * its arrival plus client_deadline_ms. */
void fanout_init(struct fanout *fanout, const struct conf *conf,
    const struct request *req, uint64_t deadline_us);
/* Returns whether an update that has ended with rcode gets no response; see
 * "unconfirmed" in ddns-mux.conf(5). */
bool fanout_is_silent(const struct conf *conf, const struct request *req,
    enum rcode rcode);
/* Sets fanout->required, given the zone's targets that are not disabled. */
void fanout_require(struct fanout *fanout, target_set enabled);
/* Notes that the update goes to these targets, and clears previous results. */
void fanout_send(struct fanout *fanout, target_set targets, uint64_t now_us);
/* Stores the result of a target to which the update was sent. */
void fanout_store(struct fanout *fanout, size_t target,
    const struct outcome *outcome);
/* Returns the targets whose result is of this class. */
target_set fanout_in_class(const struct fanout *fanout,
    enum outcome_class class);
/* Returns the targets that applied the update or rejected its prerequisites. */
target_set fanout_confirmed(const struct fanout *fanout);
/*
 * Returns when to stop waiting for further results; see require_confirmation in
 * ddns-mux.conf(5). Returns MONO_NEVER as long as the required confirmations
 * are missing but still possible.
 */
uint64_t fanout_due_us(const struct fanout *fanout);
/* Returns the RCODE for the client (RFC 2136 6). It is SERVFAIL if too few
 * targets have confirmed, and a retry might succeed. */
enum rcode fanout_rcode(const struct fanout *fanout);
/* Returns whether targets responded with different RCODEs. */
bool fanout_is_divergent(const struct fanout *fanout);

#endif
