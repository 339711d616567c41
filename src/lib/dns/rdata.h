/* SPDX-License-Identifier: ISC */
/*
 * Validates and copies RDATA. Types without an rdata_layout() are copied as
 * opaque data (RFC 3597), even if their fields are checked. Threads: any.
 */
#ifndef LIB_DNS_RDATA_H
#define LIB_DNS_RDATA_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/addr.h"
#include "lib/dns/wire.h"

/* Returns whether the fields of the type are valid, and fill the RDATA exactly
 * (RFC 1035 3.3). Without rdata_is_checked(), any RDATA is accepted. */
bool rdata_is_well_formed(uint16_t type, struct rd rdata);
/*
 * Returns whether rdata_is_well_formed() knows where the fields of a type end.
 * The RDATA of any other type can hide a record, because PowerDNS expects the
 * next record after the last field, whatever RDLENGTH says (RFC 1035 4.1.3).
 */
bool rdata_is_checked(uint16_t type);
/* Returns whether name_corrupts_zone_file() is true for a name in well-formed
 * RDATA. */
bool rdata_corrupts_zone_file(uint16_t type, struct rd rdata);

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
