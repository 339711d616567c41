/* SPDX-License-Identifier: ISC */
/*
 * What an answer of a target means, and which of several answers the client
 * is told. The order in which they came makes no difference.
 * Threads: any.
 */
#ifndef TARGET_AGGREGATE_H
#define TARGET_AGGREGATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "conf/conf.h"
#include "dns/dns.h"
#include "request/route.h"

enum outcome_class {
	OUTCOME_PENDING, /* nothing yet */
	OUTCOME_APPLIED, /* verified NOERROR */
	OUTCOME_PREREQUISITE, /* verified answer to the prerequisites */
	OUTCOME_REFUSED, /* any other verified RCODE that is a verdict */
	OUTCOME_FAILED /* no verdict: no answer, an unsigned one, SERVFAIL */
};

/* What became of one target's copy. */
struct outcome {
	uint8_t class; /* enum outcome_class */
	uint8_t rcode; /* with APPLIED, PREREQUISITE, REFUSED */
	uint16_t cause; /* enum target_counter */
	uint32_t ms; /* since the target was handed the update */
};

enum outcome_class aggregate_classify(unsigned rcode, enum update_kind kind);

/* Of the outcomes in the set (bit i: outcomes[i]), which all have an RCODE:
 * the one after which every client of RFC 4703 does what makes the targets
 * equal. */
enum rcode aggregate_rcode(enum update_kind kind,
    const struct outcome outcomes[CONF_TARGETS_MAX], uint32_t set);

#endif
