/* SPDX-License-Identifier: ISC */
/* The reverse names of addresses. Threads: any. */
#ifndef LIB_DNS_REVERSE_H
#define LIB_DNS_REVERSE_H

#include "lib/base/addr.h"
#include "lib/dns/name.h"

/* Returns the owner of an address's PTR record, in lower case (RFC 1035 3.5,
 * RFC 3596 2.5). */
struct name reverse_name(const struct addr *address);
/* Returns how many bits of an address one label of its reverse name has. */
unsigned reverse_label_bits(const struct addr *address);
/* Returns the smallest reverse zone that contains all addresses whose first
 * bits are those of this one. */
struct name reverse_zone(const struct addr *address, unsigned bits);
/* Returns the reverse name of the /24 or the /64 that contains an address. */
struct name reverse_network(const struct addr *address);
/* Finds the address of which name is the reverse_name(); name is in lower case.
 * Returns false, with *address undefined, if there is none. */
bool reverse_parse(const struct name *name, struct addr *address);
/* Returns whether a zone is at or below in-addr.arpa or ip6.arpa. */
bool reverse_is_zone(const struct name *zone);

#endif
