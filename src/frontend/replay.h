/* SPDX-License-Identifier: ISC */
/*
 * Which updates have been accepted within the time window of their TSIG, so
 * that the same octets are never carried out twice. The targets can't notice a
 * replay: each copy that they get has a new TSIG of ours.
 *
 * There are two tables, of sets of 8 entries. One is shared by all workers, and
 * has a word for each accepted update. The other is the worker's own, and has
 * the source and the answer of each: a client that repeats its datagram reaches
 * the same worker, since the kernel chooses the worker by the source.
 *
 * A full set forgets an update of the key that has the most there. That key has
 * a mark then: what it signed before the forgotten one is not taken any more,
 * unless that was a moment ago, so that many updates do not end their own
 * key's service. So nobody can bring back an old update, nor shut out another
 * key.
 *
 * Owner: the caller, who gives the memory of both. Threads: the worker's main
 *   thread; other processes use the shared table at the same time.
 * Errors: none.
 * RFC 8945 5.2.3 and 11 leave this to us; 2136 5.1 for repeats.
 */
#ifndef FRONTEND_REPLAY_H
#define FRONTEND_REPLAY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "dns/dns.h"
#include "request/request.h"

#define REPLAY_WAYS 8 /* entries of a set */
#define REPLAY_WATERMARKS 4096
#define REPLAY_FRESH_S 2
/* An update without an answer may be repeated by its source for so long, as
 * nsupdate does; whoever has seen it could forge that source. */
#define REPLAY_RETRY_S 15

enum replay_state {
	REPLAY_UNUSED,
	REPLAY_INFLIGHT, /* its client waits for the answer */
	REPLAY_RESPONDED, /* with rcode, at ended_s */
	REPLAY_NO_RESPONSE /* got no answer: its client may ask again */
};

struct replay_entry {
	uint64_t tag; /* of the MAC */
	uint64_t expires_s;
	uint64_t ended_s;
	struct addr source;
	bool is_tcp;
	uint8_t state;
	uint8_t rcode;
};

/* It may outlive the program. */
struct replay_shared {
	uint64_t secret[2]; /* of the hash: nobody can choose a set */
	uint64_t nsets;
	uint64_t boot_s;
	_Atomic uint32_t
	    watermarks[REPLAY_WATERMARKS]; /* by the hash of a key's name */
	/* REPLAY_WAYS words for each set, then the full tag of each word. */
	_Atomic uint64_t words[];
};

struct replay {
	size_t nsets; /* a power of two */
	struct replay_entry *local;
	struct replay_shared *shared;
};

enum replay_result {
	REPLAY_NEW, /* carry it out */
	REPLAY_IGNORE, /* the first one is in hand, and will be answered */
	REPLAY_RESEND, /* send the same answer again */
	REPLAY_WRONG_SOURCE, /* from another source than the first one: drop it
			      */
	REPLAY_TOO_OLD /* signed before what had to be forgotten: drop it */
};

size_t replay_shared_size(size_t nsets);
/* Takes on a table that is zeroed, or of a former program. If that had another
 * size, or the machine has started since (at boot_s), some of it is lost: what
 * was signed before now is not taken then. */
void replay_shared_init(struct replay_shared *s, size_t nsets,
    const uint64_t secret[2], uint64_t boot_s, uint64_t now_s);

/* own has REPLAY_WAYS zeroed entries for each of nsets. */
void replay_init(struct replay *r, size_t nsets, struct replay_entry *own,
    struct replay_shared *shared);

/* For a verified message. *entry is set with REPLAY_RESEND. */
enum replay_result replay_check(struct replay *r, const struct request *req,
    const struct addr *source, uint64_t now_s,
    const struct replay_entry **entry);

/* How an update that was REPLAY_NEW ended. */
void replay_store_response(struct replay *r, const struct request *req,
    enum rcode rcode, uint64_t now_s);
void replay_store_no_response(
    struct replay *r, const struct request *req, uint64_t now_s);

#endif
