/* SPDX-License-Identifier: ISC */
/*
 * The replay cache: remembers accepted updates for their TSIG validity period
 * (RFC 8945 5.2.3, RFC 2136 5.1). Targets cannot detect replays, because each
 * forwarded update is signed anew.
 *
 * There are two 8-way set-associative tables. The shared one identifies the
 * updates accepted by any worker. The local one adds the source and RCODE for
 * retransmissions, which over UDP all reach the same worker. A local entry goes
 * from INFLIGHT to RESPONDED or NO_RESPONSE; a retransmission takes it from
 * NO_RESPONSE back to INFLIGHT.
 *
 * A full shared set evicts an entry of the TSIG key with the most entries in
 * it, and raises that key's "watermark" to the evicted entry's time. Updates
 * signed no later than that entry are rejected, unless signed within
 * REPLAY_FRESH_S of now, so that a busy key keeps working. Flooding thus
 * neither enables old replays nor locks out other keys.
 *
 * Ownership: the caller allocates both tables.
 * Threads: the worker's main thread; other processes use the shared table
 * concurrently.
 */
#ifndef WORKER_FRONTEND_REPLAY_H
#define WORKER_FRONTEND_REPLAY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/addr.h"
#include "lib/dns/dns.h"
#include "lib/request/request.h"

#define REPLAY_WAYS 8 /* entries of a set */
/* Keys whose names have equal hashes modulo this number share a watermark. */
#define REPLAY_WATERMARKS 4096
/* An update signed within this time of now is exempt from the watermark. */
#define REPLAY_FRESH_S 2
/* How long an update that failed silently may be resent, as by nsupdate. Kept
 * short because an eavesdropper could spoof the source. */
#define REPLAY_RETRY_S 15

/* The state of a local entry; see the top of this file. */
enum replay_state {
	REPLAY_UNUSED,
	REPLAY_INFLIGHT, /* being processed */
	REPLAY_RESPONDED, /* rcode was sent at ended_s */
	REPLAY_NO_RESPONSE /* failed silently; may be retransmitted */
};

/* An entry of the local table. Times are Unix time. */
struct replay_entry {
	uint64_t tag; /* hash of the MAC */
	uint64_t expires_s;
	uint64_t ended_s; /* when the update left REPLAY_INFLIGHT */
	struct addr source;
	bool is_tcp;
	uint8_t state;
	uint8_t rcode;
};

/* The shared table. Zeroed before use, except for the secret. */
struct replay_shared {
	uint64_t secret[2]; /* SipHash key; prevents chosen collisions */
	_Atomic uint32_t watermarks[REPLAY_WATERMARKS]; /* by key name hash */
	/* One word per entry (REPLAY_WAYS per set), then each entry's tag. */
	_Atomic uint64_t words[];
};

/* One worker's view of the cache: its local table and the shared one. */
struct replay {
	size_t nsets; /* a power of two */
	struct replay_entry *local;
	struct replay_shared *shared;
};

/* How to handle an update, given what the cache contains. */
enum replay_result {
	REPLAY_NEW, /* process the update */
	REPLAY_IGNORE, /* the original is still in flight */
	REPLAY_RESEND, /* resend the cached response */
	REPLAY_WRONG_SOURCE, /* replay: different source, or retried too late */
	REPLAY_TOO_OLD /* signed at or before the key's watermark */
};

/* Returns the size in bytes of a shared table with nsets sets. */
size_t replay_shared_size(size_t nsets);

/* Initializes replay. nsets must be a power of two, and local must hold
 * nsets * REPLAY_WAYS zeroed entries. Both tables must outlive replay. */
void replay_init(struct replay *replay, size_t nsets,
    struct replay_entry *local, struct replay_shared *shared);

/*
 * Looks up an authenticated update by its MAC, and records it if it is new
 * (doc/design/THREATS.md 2). now_s is the Unix time. With
 * REPLAY_RESEND, *entry points to the cached result.
 */
enum replay_result replay_check(struct replay *replay,
    const struct request *req, const struct addr *source, uint64_t now_s,
    const struct replay_entry **entry);

/*
 * Stores how a REPLAY_NEW update has ended, unless its entry has been evicted.
 * With REPLAY_RESPONDED, the response had rcode and was signed at now_s. With
 * REPLAY_NO_RESPONSE, the update may be resent for REPLAY_RETRY_S.
 */
void replay_store_result(struct replay *replay, const struct request *req,
    enum replay_state state, enum rcode rcode, uint64_t now_s);

#endif
