/* SPDX-License-Identifier: ISC */
/*
 * Classifies the targets' RCODEs and selects one for the client, regardless of
 * arrival order. No I/O.
 */
#ifndef LIB_FORWARD_AGGREGATE_H
#define LIB_FORWARD_AGGREGATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/conf/conf.h"
#include "lib/dns/dns.h"
#include "lib/request/route.h"

/* What a target's result means for the confirmation of an update. */
enum outcome_class {
	OUTCOME_PENDING, /* no result yet */
	OUTCOME_APPLIED, /* authenticated NOERROR */
	OUTCOME_PREREQUISITE, /* authenticated prerequisite failure */
	OUTCOME_REFUSED, /* definite rejection, such as REFUSED or NOTAUTH */
	OUTCOME_FAILED /* no valid response, or SERVFAIL; may be transient */
};

/* The result of a request at one target. */
struct outcome {
	uint8_t class; /* enum outcome_class */
	uint8_t rcode; /* valid if class is APPLIED, PREREQUISITE or REFUSED */
	uint16_t cause; /* the reason, as an enum target_counter */
	uint32_t ms; /* time from submission to result */
};

/* Returns the class of the RCODE (RFC 2136 2.2) in an authenticated response to
 * this kind of update. An unknown RCODE gives OUTCOME_FAILED. */
enum outcome_class aggregate_classify(unsigned rcode, enum update_kind kind);

/* Returns those of the targets whose outcome has this class. outcomes is
 * indexed by target. */
target_set aggregate_in_class(const struct outcome outcomes[CONF_TARGETS_MAX],
    target_set targets, enum outcome_class class);

/*
 * Selects an RCODE among the outcomes of these targets, none of which may be
 * PENDING or FAILED. Prefers the RCODE that makes an RFC 4703 client's next
 * step bring the targets into sync, unless that step could delete a static
 * record. Returns SERVFAIL if none qualifies.
 */
enum rcode aggregate_rcode(enum update_kind kind,
    const struct outcome outcomes[CONF_TARGETS_MAX], target_set targets);
/* Returns whether a request has run out of time, at its target or while it was
 * waiting to be sent there. */
bool aggregate_is_timeout(const struct outcome *outcome);

#endif
