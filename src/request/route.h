/* SPDX-License-Identifier: ISC */
/*
 * To which targets an update goes, and what kind of update it is. Threads: any.
 */
#ifndef REQUEST_ROUTE_H
#define REQUEST_ROUTE_H

#include <stddef.h>
#include <stdint.h>

#include "conf/conf.h"
#include "dns/update.h"

/*
 * The messages of RFC 4703 as kea-dhcp-ddns sends them. What a client does
 * next depends on them, and so does the precedence among answers.
 */
enum update_kind {
	KIND_PLAIN, /* no prerequisites */
	KIND_ADD, /* "name not in use" */
	KIND_REPLACE, /* "name in use, DHCID is ours", or "DHCID exists" */
	KIND_REMOVE_ADDRESS, /* removes an address, or a PTR record */
	KIND_REMOVE_NAME, /* removes the name once no address is left */
	KIND_OTHER
};

/* Bit i is set if conf->targets[i] serves the zone; 0: nobody does. */
uint32_t route_targets(const struct conf *conf, const struct name *zone);

/* Which worker owns the zone, and sends all of its updates. */
size_t route_shard(const struct name *zone, size_t workers);

enum update_kind route_classify(const struct update_forms *forms);

/* What the client is told of the targets' verdict. A name that has another
 * address still is not removed: YXRRSET. Kea up to 3.3.0 takes that for a
 * failure, and leaves the PTR record behind; after NXRRSET it goes on. */
enum rcode route_client_rcode(enum update_kind kind, enum rcode rcode);

#endif
