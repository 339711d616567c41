/* SPDX-License-Identifier: ISC */
/* Converts between RDATA and the text of zone files (RFC 1035 5.1), with the
 * library ldns. No I/O, but allocates. */
#ifndef MUXCTL_MODEL_ZONE_LINE_H
#define MUXCTL_MODEL_ZONE_LINE_H

#include "lib/dns/text.h"

/* The most characters of RDATA that ldns reads without truncating them. */
#define ZONE_LINE_DATA_MAX 65000

/* The fields of RDATA whose text ldns does not check well enough. */
enum zone_line_field {
	FIELD_OTHER,
	FIELD_NAME,
	FIELD_STRING,
	FIELD_OCTET, /* a number of 8 bits */
	FIELD_SHORT, /* of 16 bits */
	FIELD_LONG, /* of 32 bits */
	FIELD_TYPES, /* the mnemonics of one or more types */
	FIELD_HEX,
	FIELD_SVC_PARAMS
};

/* Returns the kind of a type's field, counted from 0. Beyond the last field,
 * returns that of the last. */
enum zone_line_field zone_line_field(uint16_t type, size_t index);
/* Parses the mnemonic or the generic name of a type, ignoring case. Returns
 * false, with *type undefined, if it is unknown. */
bool zone_line_parse_type(const char *text, uint16_t *type);
/* Appends the RDATA for a text whose names are fully qualified. Returns NULL,
 * or else the static error text of ldns. */
const char *zone_line_parse_data(uint16_t type, const char *text,
    struct wr *out);
/* Appends a record as rr_add_text() does, but in the format of its type
 * wherever that reads back as the same record. PowerDNS loads no other format.
 */
void zone_line_add(struct sbuf *out, const struct rr *rr);

#endif
