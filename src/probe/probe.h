/* SPDX-License-Identifier: ISC */
/*
 * Probes: messages that change nothing at a target, and what their answers
 * mean, in words for operators.
 * Owner: values; a struct probe is lent to a pending copy, and does not move
 *   while it is. Threads: any.
 * RFC 1035 4.1, RFC 2136 2.4.4.
 */
#ifndef PROBE_PROBE_H
#define PROBE_PROBE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "request/request.h"
#include "stats/stats.h"
#include "target/aggregate.h"
#include "target/forward.h"

enum probe_kind {
	PROBE_QUERY, /* the zone's SOA */
	PROBE_UPDATE, /* "the zone's apex is in use", and no update */
	PROBE_STEPS
};

/* The longest: a zone, and two short records without RDATA. */
#define PROBE_LEN_MAX (DNS_HEADER_LEN + NAME_LEN_MAX + 4 + 64)

struct probe {
	struct request req; /* points into octets */
	uint8_t data[PROBE_LEN_MAX];
};

/* It changes nothing. */
void probe_build(
    struct probe *p, enum probe_kind kind, const struct name *zone);

/* What the parent has a worker do. */
struct probe_request {
	uint32_t id;
	uint32_t target;
	struct name zone; /* len 0: one that the target is known for */
	enum probe_kind last; /* PROBE_QUERY alone, or both */
	/* Nobody asked for it: without a zone, is anybody there at all? */
	bool is_poll;
};

/* What became of one message. Flags are a bit each, so that whatever a hostile
 * worker sends is true or false. */
struct probe_step {
	bool is_done : 1; /* it was tried */
	bool has_response : 1; /* something came; rcode and error are set */
	bool is_verified : 1;
	bool has_records : 1; /* in the answer section */
	bool has_clock : 1; /* authentic; offset_s is set */
	uint8_t rcode;
	uint16_t error; /* of its TSIG */
	uint16_t cause; /* enum target_counter, of a failure; 0: none */
	uint32_t ms;
	int64_t offset_s; /* what the target's clock is ahead of ours */
};

struct probe_result {
	uint32_t id;
	uint32_t target;
	struct name zone; /* that it was asked for; len 0: none */
	bool
	    is_synced : 1; /* the update is the permission check of zone sync */
	struct probe_step steps[PROBE_STEPS];
};

/* A probe is over; heard is the last that came, or NULL. */
void probe_store_result(struct probe_step *step, const struct outcome *outcome,
    const struct forward_response *received, int64_t offset_s);
/* Returns whether the response shows that the target rejects our TSIG. */
bool probe_is_tsig_error(const struct probe_step *step);
/* Is it of no use to go on? */
bool probe_is_fatal(const struct probe_step *step);

/* Into the frame that takes it to the parent, and out of it; false if it can't
 * be the result of a probe. */
void probe_encode(const struct probe_result *r, struct stats_frame *f);
bool probe_decode(
    const struct stats_frame *f, size_t ntargets, struct probe_result *r);

#define PROBE_TEXT_MAX 200

bool probe_is_ok(const struct probe_result *r);
/* In words; buf is for those that have numbers in them. */
const char *probe_text(const struct probe_result *r, char buf[PROBE_TEXT_MAX]);

#endif
