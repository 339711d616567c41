/* SPDX-License-Identifier: ISC */
/*
 * Takes the leases out of a zone transfer: the A, AAAA, PTR and DHCID records
 * of each name that has a DHCID (RFC 4703). A tool that makes a zone equal to a
 * file then does not try to delete them.
 *
 * The records of a name need not arrive together: PowerDNS sends each RRset of
 * a signed zone when one of its threads has signed it. So the filter divides a
 * transfer into batches, and holds A, AAAA and PTR records back until the next
 * batch has ended. It misses a record only if a whole batch lies between that
 * record and its DHCID. lib/request/lease_guard.h still protects that lease.
 *
 * No I/O. Ownership: the caller. Threads: no locking.
 */
#ifndef WORKER_PROXY_LEASE_FILTER_H
#define WORKER_PROXY_LEASE_FILTER_H

#include "lib/dns/msg.h"

/* A batch ends with so many DHCID records, or so many bytes of held records. */
#define LEASE_BATCH_NAMES 8192
#define LEASE_BATCH_SIZE (256 * 1024)
/* The slots of a batch's hash table, which thus is at most half full. */
#define LEASE_BATCH_SLOTS (2 * LEASE_BATCH_NAMES)

/* What the filter keeps of a run of consecutive records. */
struct lease_batch {
	size_t nleased;
	uint64_t leased[LEASE_BATCH_SLOTS]; /* hashes of names; 0: empty */
	struct wr held; /* uncompressed records, each after its owner's hash */
	uint8_t buf[LEASE_BATCH_SIZE + 2 * DNS_MSG_MAX];
};

/* Sends a record to the client. Returns an error, or NULL. */
typedef const char *lease_filter_send(void *arg, const struct rr *rr);

/* The filter of one transfer. */
struct lease_filter {
	lease_filter_send *send;
	void *arg;
	uint64_t hash_key[2]; /* random; the caller sets it once */
	struct lease_batch *previous, *current; /* point into batches */
	struct lease_batch batches[2];
};

/* Begins a transfer, whose remaining records go to send, with arg. */
void lease_filter_init(struct lease_filter *filter, lease_filter_send *send,
    void *arg);
/*
 * Drops, holds or sends the next record of the transfer, and may send records
 * that were held. An SOA record is sent after all of those, since it ends the
 * transfer (RFC 5936 2.2). Returns an error, or NULL.
 */
const char *lease_filter_add(struct lease_filter *filter, const struct rr *rr);

#endif
