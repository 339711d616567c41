/* SPDX-License-Identifier: ISC */
/* Protocol numbers and records as the words operators know. Threads: any. */
#ifndef DNS_TEXT_H
#define DNS_TEXT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/sbuf.h"
#include "dns/msg.h"

#define TYPE_TEXT_MAX 10 /* "TYPE65535" */
/* Each octet as \DDD, and what stands around them. */
#define RDATA_TEXT_MAX (4 * 65535 + 1024)

/* "NOERROR" ...; "RCODE11" and the like for those without a name. */
const char *rcode_text(unsigned rcode);

/* "A", "TYPE65280"; buf is for those without a name. */
const char *type_text(uint16_t type, char buf[TYPE_TEXT_MAX]);
/* The same back, in any case; and "LUA", which nsupdate knows by its number
 * alone. */
bool type_from_text(const char *text, uint16_t *type);

/* Well-formed RDATA without compression, as zone files and nsupdate take it;
 * for opaque types in the form of RFC 3597 5. */
void rdata_add_text(struct sbuf *out, uint16_t type, struct rd rdata);

#define RR_TEXT_MAX (NAME_TEXT_MAX + 32 + RDATA_TEXT_MAX)
/* Appends a record of class IN as a line of a zone file, without the newline
 * (RFC 1035 5.1). That takes at most RR_TEXT_MAX bytes. */
void rr_add_text(struct sbuf *out, const struct rr *rr);

#endif
