/* SPDX-License-Identifier: ISC */
/*
 * A zone transfer as its client sees it: the question, then answer by answer
 * the zone's records, in the form in which they are compared. PURE.
 * What a target sends is hostile until a MAC covers it. An answer without one
 * is covered by a later answer: so what records say counts only at the end.
 * Owner: the caller, of the octets of each answer while its records are read.
 * Threads: one per transfer, with a hmac of its own.
 * Errors: the state is XFR_FAILED then, for good, and error says why.
 * RFC 5936, 8945 5.3.1.
 */
#ifndef TARGET_XFR_IN_H
#define TARGET_XFR_IN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "conf/conf.h"
#include "dns/dns.h"
#include "dns/msg.h"
#include "dns/tsig_stream.h"

#define XFR_REQUEST_SIZE 1024
/* Octets of answers; 200 million records are more than any zone has. */
#define XFR_SIZE_MAX ((uint64_t)8 << 30)
/* Owner, type, TTL, and RDATA whose two names were compressed. */
#define RECORD_LEN_MAX (DNS_MSG_MAX + 3 * NAME_LEN_MAX)

/* Owner, type, TTL and RDATA in a row; names are in lower case and not
 * compressed, so that equal records have equal octets. */
struct record {
	const uint8_t *data;
	size_t len;
	struct rd rdata; /* as received; optional */
};

enum xfr_in_state {
	XFR_REQUESTED,
	XFR_STARTED, /* its first SOA record has come */
	XFR_ENDED, /* the second one, too */
	XFR_FAILED
};

struct xfr_in {
	enum xfr_in_state state;
	const char *error;
	unsigned rcode; /* of the last answer */
	uint64_t bytes_left;

	const struct name *zone;
	const struct conf_tsig *tsig;
	struct hmac *hmac;
	uint16_t id;
	struct mac request;
	struct tsig_stream stream;

	/* Of the answer in hand. */
	bool is_verified; /* signed, or its target signs nothing */
	struct rd records;
	unsigned nrecords; /* still to be read */
	unsigned steps_left; /* of their names */
	uint8_t record[RECORD_LEN_MAX];
};

/* Writes the signed question; its length, or 0 if crypto fails. What it is
 * given stays with the transfer. */
size_t xfr_in_start(struct xfr_in *x, const struct name *zone,
    const struct conf_tsig *tsig, struct hmac *hmac, uint16_t id,
    uint64_t now_s, uint8_t wire[XFR_REQUEST_SIZE]);
/* Takes an answer. Before the next one its records are to be read. */
bool xfr_in_handle_response(
    struct xfr_in *x, const uint8_t *wire, size_t len, uint64_t now_s);
/* The answer's next record as it came; false if there is none. */
bool xfr_in_next_rr(struct xfr_in *x, struct rr *rr);
/* The same for a comparison. Those that servers make themselves are left out:
 * the SOA record, and all of DNSSEC but DS. */
bool xfr_in_next_canonical(struct xfr_in *x, struct record *record);

#endif
