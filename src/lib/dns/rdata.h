/* SPDX-License-Identifier: ISC */
/*
 * Validates and copies the RDATA of types that contain names or have a fixed
 * layout. All other types are opaque (RFC 3597). Threads: any.
 */
#ifndef LIB_DNS_RDATA_H
#define LIB_DNS_RDATA_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/addr.h"
#include "lib/dns/wire.h"

/* Returns whether the RDATA is valid for the type (RFC 1035 3.3). The contents
 * of an opaque type are not checked. */
bool rdata_is_well_formed(uint16_t type, struct rd rdata);

/*
 * Returns a static string with one character per field of the type's RDATA, or
 * "" for an opaque type: '2', '4': integer of that many octets; 'i', 'I': IPv4,
 * IPv6 address; 'n': name; 's': character-string; 't': one or more
 * character-strings.
 */
const char *rdata_layout(uint16_t type);

/* Writes RDATA with its names decompressed (RFC 3597 4). Sets writer->failed if
 * the RDATA is malformed or does not fit. */
void rdata_write(struct wr *writer, uint16_t type, struct rd rdata);
/* Writes RDATA with its names decompressed and in lower case (RFC 4034 6.2).
 * Sets writer->failed if the RDATA is malformed or does not fit. */
void rdata_write_canonical(struct wr *writer, uint16_t type, struct rd rdata);

/* Reads the address in an A or AAAA record (RFC 1035 3.4.1, RFC 3596 2.2).
 * Returns false, with *out unchanged, for any other RDATA. */
bool rdata_read_address(uint16_t type, struct rd rdata, struct addr *out);

/* Returns whether the type is 0, OPT, TKEY, TSIG or a QTYPE (251..255). No
 * record in a zone has such a type (RFC 6895 3.1). */
bool rdata_is_meta_type(uint16_t type);
/*
 * Returns whether each server generates this type from its own keys and serial:
 * SOA, ZONEMD, the DNSSEC types other than DS, and BIND's TYPE65534. Sync
 * ignores these types (doc/design/SYNC.md 6).
 */
bool rdata_is_server_generated(uint16_t type);

#endif
