/* SPDX-License-Identifier: ISC */
/*
 * Writes a DNS message record by record, with name compression (RFC 1035
 * 4.1.4). No I/O.
 * Errors: sticky; builder_end() reports them.
 */
#ifndef LIB_DNS_BUILDER_H
#define LIB_DNS_BUILDER_H

#include "lib/dns/msg.h"

#define BUILDER_SLOTS 4096 /* size of the compression table; a power of two */

/* A message under construction, and its compression table. */
struct builder {
	struct wr w;
	unsigned counts[4]; /* by enum msg_section */
	unsigned nsuffixes;
	uint16_t suffixes[BUILDER_SLOTS]; /* hash table of offsets; 0: empty */
};

/*
 * Starts a message in buf (DNS_MSG_MAX bytes) with its question or zone section
 * (RFC 1035 4.1.2, RFC 2136 2.3). Space for a TSIG record is reserved. The ID
 * is 0, and the class is IN.
 */
void builder_init(struct builder *builder, uint8_t *buf, unsigned opcode,
    const struct name *name, uint16_t type);
/* Appends a record (RFC 1035 4.1.3). Sections must be written in order. If the
 * record does not fit or has malformed RDATA, builder_end() fails. */
void builder_add(struct builder *builder, enum msg_section section,
    const struct rr *rr);
/* Appends the records of MSG_PREREQ or MSG_UPDATE of a parsed update. They are
 * encoded again, because their compression pointers would no longer be valid.
 */
void builder_copy_section(struct builder *builder, const uint8_t *wire,
    const struct msg *msg, enum msg_section section);
/* Completes the message, parses it into *msg, and returns its length in octets.
 * Returns 0 if it is too large or has malformed RDATA. */
size_t builder_end(struct builder *builder, struct msg *msg);

#endif
