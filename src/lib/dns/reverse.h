/* SPDX-License-Identifier: ISC */
/* The reverse names of addresses. Threads: any. */
#ifndef LIB_DNS_REVERSE_H
#define LIB_DNS_REVERSE_H

#include "lib/base/addr.h"
#include "lib/dns/name.h"

/* Returns the owner of an address's PTR record, in lower case (RFC 1035 3.5,
 * RFC 3596 2.5). */
struct name reverse_name(const struct addr *address);

#endif
