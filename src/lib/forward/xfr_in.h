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
#ifndef LIB_FORWARD_XFR_IN_H
#define LIB_FORWARD_XFR_IN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/conf/conf.h"
#include "lib/dns/dns.h"
#include "lib/dns/msg.h"
#include "lib/dns/tsig_stream.h"
#include "lib/forward/forward.h"
#include "lib/forward/signing.h"

/* No signed AXFR query has more bytes. */
#define XFR_REQUEST_SIZE 1024
/* Maximum size of a transfer in bytes: about 200 million records. */
#define XFR_SIZE_MAX ((uint64_t)8 << 30)
/* The most octets in a struct record: owner, type, TTL, and RDATA with up to
 * two decompressed names. */
#define RECORD_LEN_MAX (DNS_MSG_MAX + 3 * NAME_LEN_MAX)

/* A record in canonical form, comparable with memcmp(): owner, type, TTL and
 * RDATA, with uncompressed lower-case names. */
struct record {
	const uint8_t *data;
	size_t len;
	struct rd rdata; /* the RDATA as received; optional */
};

/* The state of a transfer. The transitions are listed at the top of this
 * file. */
enum xfr_in_state { XFR_REQUESTED, XFR_STARTED, XFR_ENDED, XFR_FAILED };

/* One incoming zone transfer. */
struct xfr_in {
	enum xfr_in_state state;
	const char *error; /* a static string, once FAILED */
	struct name bad_owner; /* of the record in error; len 0: unknown */
	unsigned rcode; /* RCODE of the last response */
	uint32_t serial; /* of the first SOA, once STARTED */
	struct signing signing; /* collected by xfr_in_next_canonical() */
	uint64_t bytes_left;

	const struct name *zone;
	const struct conf_tsig *tsig;
	struct hmac *hmac;
	struct forward_state sent; /* the query */
	struct tsig_stream stream;

	/* State of the current response. */
	bool is_authenticated; /* has a valid TSIG, or the target has no key */
	struct rd records;
	unsigned nrecords; /* still to be read */
	unsigned steps_left; /* work limit for name decompression */
	uint8_t record[RECORD_LEN_MAX];
};

/*
 * Starts a transfer and writes its query (RFC 5936 2.1), signed at Unix time
 * now_s. Returns the length in octets, or 0 if signing fails. zone, tsig and
 * hmac must outlive the transfer.
 */
size_t xfr_in_start(struct xfr_in *transfer, const struct name *zone,
    const struct conf_tsig *tsig, struct hmac *hmac, uint16_t id,
    uint64_t now_s, uint8_t wire[DNS_MSG_MAX]);
/*
 * Validates the next response of a transfer, and verifies its TSIG at Unix time
 * now_s (RFC 5936 2.2, RFC 8945 5.3.1). Read all of its records before
 * releasing wire or passing another response.
 *
 * Returns false, and sets XFR_FAILED and transfer->error, if the response is
 * malformed or empty, does not match the query, has an error RCODE, fails the
 * TSIG check, or makes the transfer exceed XFR_SIZE_MAX.
 */
bool xfr_in_handle_response(struct xfr_in *transfer, const uint8_t *wire,
    size_t len, uint64_t now_s);
/*
 * Reads the next record of the current response. Returns false if none is left.
 * Also returns false, and sets XFR_FAILED and transfer->error, if the record is
 * malformed, out of zone or not between the two SOA records (RFC 5936 2.2), or
 * if the final SOA is not authenticated.
 */
bool xfr_in_next_rr(struct xfr_in *transfer, struct rr *rr);
/*
 * Reads the next record of the current response in canonical form, and skips
 * the types of rdata_is_server_generated(). *record is valid until the next
 * call. Returns false if none is left. Also returns false, and sets XFR_FAILED
 * and transfer->error, if xfr_in_next_rr() fails or the RDATA is malformed.
 */
bool xfr_in_next_canonical(struct xfr_in *transfer, struct record *record);
/* Parses a record in canonical form. rr->rdata points into record->data. */
void xfr_in_read_record(const struct record *record, struct rr *rr);

#endif
