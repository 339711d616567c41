/* SPDX-License-Identifier: ISC */
/*
 * The client side of AXFR: builds the query, verifies the responses and
 * iterates over their records (RFC 5936, RFC 8945 5.3.1). No I/O. An unsigned
 * message is covered only by a later MAC; until then its records are untrusted.
 *
 * States: REQUESTED -> STARTED (first SOA) -> ENDED (final SOA). Any error
 * leads to FAILED, which is final, and sets the error field.
 * Ownership: the caller. Threads: no locking; needs its own HMAC context.
 */
#ifndef LIB_TARGET_XFR_IN_H
#define LIB_TARGET_XFR_IN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/conf/conf.h"
#include "lib/dns/dns.h"
#include "lib/dns/msg.h"
#include "lib/dns/tsig_stream.h"

#define XFR_REQUEST_SIZE 1024
/* Maximum size of a transfer in bytes: about 200 million records. */
#define XFR_SIZE_MAX ((uint64_t)8 << 30)
/* Owner, type, TTL, and RDATA with up to two decompressed names. */
#define RECORD_LEN_MAX (DNS_MSG_MAX + 3 * NAME_LEN_MAX)

/* A record in canonical form, comparable with memcmp(): owner, type, TTL and
 * RDATA, with uncompressed lower-case names. */
struct record {
	const uint8_t *data;
	size_t len;
	struct rd rdata; /* the RDATA as received; optional */
};

/* The transitions are listed at the top of this file. */
enum xfr_in_state { XFR_REQUESTED, XFR_STARTED, XFR_ENDED, XFR_FAILED };

/* One incoming zone transfer. */
struct xfr_in {
	enum xfr_in_state state;
	const char *error;
	struct name bad_owner; /* of the record in error; len 0: unknown */
	unsigned rcode; /* RCODE of the last response */
	uint32_t serial; /* of the first SOA, once STARTED */
	uint64_t bytes_left;

	const struct name *zone;
	const struct conf_tsig *tsig;
	struct hmac *hmac;
	uint16_t id;
	struct mac request;
	struct tsig_stream stream;

	/* State of the current response. */
	bool is_authenticated; /* has a valid TSIG, or the target has no key */
	struct rd records;
	unsigned nrecords; /* still to be read */
	unsigned steps_left; /* work limit for name decompression */
	uint8_t record[RECORD_LEN_MAX];
};

/* Starts a transfer and writes its signed query. Returns the length, or 0 if
 * signing fails. zone, tsig and hmac must outlive the transfer. */
size_t xfr_in_start(struct xfr_in *transfer, const struct name *zone,
    const struct conf_tsig *tsig, struct hmac *hmac, uint16_t id,
    uint64_t now_s, uint8_t wire[XFR_REQUEST_SIZE]);
/* Verifies the next response; returns false on error. Read all of its records
 * before releasing wire or passing another response. */
bool xfr_in_handle_response(
    struct xfr_in *transfer, const uint8_t *wire, size_t len, uint64_t now_s);
/* Reads the response's next record. Returns false at its end or on error. */
bool xfr_in_next_rr(struct xfr_in *transfer, struct rr *rr);
/* Like xfr_in_next_rr(), but in canonical form, and skipping server-generated
 * records (SOA, and DNSSEC except DS). *record is valid until the next call. */
bool xfr_in_next_canonical(struct xfr_in *transfer, struct record *record);

#endif
