/* SPDX-License-Identifier: ISC */
/*
 * Zone markers and per-name stamps as records (doc/design/SYNC.md 4). No I/O.
 *
 *   _ddns-mux.ZONE       TXT    "ddns-mux1 LINEAGE SYNCED PURGED NONCE[ edits]"
 *   HASH._ddns-mux.ZONE  CNAME  VERSION-TYPE[-TYPE...][.VERSION-...].invalid.
 *
 * Numbers are hexadecimal. A stamp is a CNAME because adding one replaces the
 * previous one (RFC 2136 3.4.2.2), and deletions are slow in PowerDNS.
 * Zone names have at most CONF_SYNC_ZONE_LEN_MAX octets.
 */
#ifndef SYNC_RULES_METADATA_H
#define SYNC_RULES_METADATA_H

#include "lib/dns/builder.h"
#include "lib/forward/probe.h"
#include "lib/request/request.h"
#include "sync/rules/marker.h"

/* The HASH label of a name: the first 120 bits of the SHA-256 of its canonical
 * form, in lower-case base32hex (RFC 4648 7). */
struct name_hash {
	uint8_t label[24];
};

/* Computes the HASH label of a name's stamp (doc/design/SYNC.md 4). Returns
 * false if libcrypto fails. */
bool metadata_hash(const struct name *name, struct name_hash *hash);
/* Extracts the hash from a lower-case name at or below _ddns-mux.ZONE. Returns
 * false unless it has one more label, of the length of a hash. */
bool metadata_parse_owner(const struct name *owner, const struct name *zone,
    struct name_hash *hash);
/* Returns the owner of a stamp, or of the marker if hash is NULL. */
struct name metadata_owner(const struct name *zone,
    const struct name_hash *hash);

/* Parses the RDATA of a stamp (doc/design/SYNC.md 4). Returns false if it is
 * malformed, or a version exceeds VERSION_MAX. */
bool metadata_parse_stamp(struct rd rdata, struct stamp *stamp);
/* Parses the RDATA of a marker (doc/design/SYNC.md 4). Returns false if it is
 * malformed, has no lineage, or a version or the nonce exceeds VERSION_MAX. */
bool metadata_parse_marker(struct rd rdata, struct marker *marker);

#define METADATA_MARKER_SIZE 128 /* bytes for a marker's RDATA and a NUL */

/* Returns the RDATA that a dump has for a marker. If that has the right to
 * edit, it is in buf, with a nonce instead (doc/design/SYNC.md 2, rule 8). */
struct rd metadata_for_dump(struct rd rdata, uint8_t buf[METADATA_MARKER_SIZE]);

/*
 * Adds a stamp to an UPDATE. In MSG_PREREQ it is a guard: the target must have
 * exactly this stamp (RFC 2136 2.4.2). An empty stamp requires absence (2.4.3),
 * or in MSG_UPDATE deletes (2.5.2). metadata_end_request() reports an overflow.
 */
void metadata_add_stamp(struct builder *builder, enum msg_section section,
    const struct name *zone, const struct name_hash *hash,
    const struct stamp *stamp);
/*
 * Adds a marker to an UPDATE: a guard in MSG_PREREQ (RFC 2136 2.4), and a
 * replacement in MSG_UPDATE (2.5). A zeroed marker requires absence, or
 * deletes. metadata_end_request() reports an overflow.
 */
void metadata_add_marker(struct builder *builder, enum msg_section section,
    const struct name *zone, const struct marker *marker);
/* Adds to an UPDATE the deletion of exactly this marker (RFC 2136 2.5.4). Other
 * TXT records of its name remain. */
void metadata_add_marker_deletion(struct builder *builder,
    const struct name *zone, const struct marker *marker);
/* Adds updates that change nothing, but that a target refuses unless it lets
 * our key write markers and stamps. */
void metadata_add_permission_check(struct builder *builder,
    const struct name *zone);
/* Finishes a message as a request to a target. *request points into the
 * builder's buffer. Returns false if the message is too large. */
bool metadata_end_request(struct builder *builder, struct request *request);
/* Makes *request a request to a target from len bytes that
 * metadata_end_request() has produced earlier. *request points into data. */
void metadata_parse_request(const uint8_t *data, size_t len,
    struct request *request);
/*
 * Builds any step of a probe of a synced zone, except PROBE_QUERY. PROBE_UPDATE
 * changes nothing, but needs the permission to write markers and stamps. At
 * least one of PROBE_WRITE and PROBE_ERASE changes the zone (doc/design/SYNC.md
 * 4).
 */
void metadata_build_probe(struct probe *probe, enum probe_kind kind,
    const struct name *zone);

/* Returns whether a failed guard can cause this RCODE (RFC 2136 3.2.5). */
static inline bool
metadata_is_guard_rcode(int rcode)
{
	return rcode == RCODE_NXRRSET || rcode == RCODE_YXRRSET;
}

#endif
