/* SPDX-License-Identifier: ISC */
/*
 * Checks that the targets of a zone sign it with DNSSEC keys that all of them
 * publish (RFC 8901 3). No signature is validated. No I/O. Threads: any.
 */
#ifndef LIB_FORWARD_SIGNING_H
#define LIB_FORWARD_SIGNING_H

#include "lib/conf/conf.h"
#include "lib/dns/msg.h"

/* The most keys, and the most signatures of the SOA, that are compared. */
#define SIGNING_KEYS_MAX 16
/* The size of a warning in bytes, including the NUL. */
#define SIGNING_TEXT_SIZE (2 * CONF_NAME_MAX + 128)

/* How one target signs a zone. An ID combines an algorithm and a key tag.
 * Zeroed before use. */
struct signing {
	struct signing_key {
		uint32_t id;
		uint64_t digest; /* of the RDATA, since IDs are not unique */
	} keys[SIGNING_KEYS_MAX];
	uint32_t signatures[SIGNING_KEYS_MAX]; /* the IDs in the SOA's RRSIGs */
	size_t nkeys, nsignatures;
	size_t nstamps, nstamp_signatures; /* doc/design/SYNC.md 4 */
	bool has_overflowed;
};

/* Notes a record if it is a DNSKEY of the zone, a stamp, or an RRSIG of a stamp
 * or of the SOA. */
void signing_add(struct signing *signing, const struct name *zone,
    const struct rr *rr);
/*
 * Compares the copies, which are indexed by target, of these targets. If any
 * has a key, each must sign with a key that each other publishes, and must have
 * signed its stamps. A copy that has overflowed is left out. Writes a warning
 * about the first fault, and returns the targets that it names. Without a
 * fault, both are empty.
 */
target_set signing_check(const struct conf *conf, const struct signing *copies,
    target_set targets, char warning[SIGNING_TEXT_SIZE]);

#endif
