/* SPDX-License-Identifier: ISC */
/* Presentation format of RCODEs, types and records. Threads: any. */
#ifndef LIB_DNS_TEXT_H
#define LIB_DNS_TEXT_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/sbuf.h"
#include "lib/dns/msg.h"

#define TYPE_TEXT_MAX 10 /* "TYPE65535" */
/* The bytes that rdata_add_text() can need: every octet as \DDD, plus quotes
 * and separators. */
#define RDATA_TEXT_MAX (4 * 65535 + 1024)

/* Returns the mnemonic of an RCODE as a static string, such as "NOERROR". Other
 * values give "RCODE11" to "RCODE15", or "RCODE>16". */
const char *rcode_text(unsigned rcode);

/* Returns a type's mnemonic or, in buf, a generic name such as "TYPE65280"
 * (RFC 3597 5). */
const char *type_text(uint16_t type, char buf[TYPE_TEXT_MAX]);
/*
 * Parses a type's mnemonic or generic name (RFC 3597 5), ignoring case. Returns
 * false, with *type undefined, if it is unknown. Accepts "ALIAS" and "LUA",
 * which type_text() avoids because only PowerDNS knows them.
 */
bool type_from_text(const char *text, uint16_t *type);

/* Appends well-formed RDATA in zone file format; opaque types and TYPE_ANY use
 * the generic format (RFC 3597 5). That takes at most RDATA_TEXT_MAX bytes. */
void rdata_add_text(struct sbuf *out, uint16_t type, struct rd rdata);

#define RR_TEXT_MAX (NAME_TEXT_MAX + 32 + RDATA_TEXT_MAX)
/* Appends a record of class IN as a line of a zone file, without the newline
 * (RFC 1035 5.1), and ALIAS and LUA as PowerDNS does. That takes at most
 * RR_TEXT_MAX bytes. */
void rr_add_text(struct sbuf *out, const struct rr *rr);
/* Appends the same line with the RDATA, which must be uncompressed, in the
 * generic format (RFC 3597 5). */
void rr_add_generic(struct sbuf *out, const struct rr *rr);
/*
 * Appends the next character of a line from rr_add_text(), which is not its
 * NUL. Writes it as \DDD if a shell would interpret it, so that an operator can
 * paste the line into a command. Returns the rest of the line.
 */
const char *text_add_inert(struct sbuf *out, const char *at);

#endif
