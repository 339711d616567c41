/* SPDX-License-Identifier: ISC */
/*
 * The copies that one target has to answer: who waits to be sent, who was
 * sent with which ID, and since when. Bookkeeping in memory given once.
 * Owner and thread: who does the target's work.
 * Errors: NULL or false where the fixed number is used up.
 */
#ifndef TARGET_PENDING_H
#define TARGET_PENDING_H

#include <sys/queue.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "target/forward.h"

enum proto { PROTO_UDP, PROTO_TCP };

enum pending_state {
	PENDING_UNUSED,
	PENDING_WAITING, /* to be sent */
	PENDING_SENT, /* an answer may come any moment */
	PENDING_OVERDUE, /* may be lost, and keeps no other from being sent */
	PENDING_STATES
};

struct pending {
	TAILQ_ENTRY(pending) link; /* in the list of its state */
	LIST_ENTRY(pending) hash_link; /* while it is sent or overdue */
	enum pending_state state;
	const struct request *req; /* lent by the worker */
	uint32_t slot;
	uint64_t start_us; /* when the worker gave it */
	uint64_t sent_us;
	struct forward_state forward;
	enum proto proto; /* how it is sent */
	uint8_t times_sent;
	bool is_cancelled; /* by the worker */
	uint64_t stream_end; /* octets of the connection up to the copy's end */
	struct forward_response
	    received; /* the last answer that came, counted or not */
	uint8_t *response; /* room for the octets of the answer, or NULL */
};

TAILQ_HEAD(pending_list, pending);
LIST_HEAD(pending_bucket, pending);

struct pending_table {
	struct pending_list list[PENDING_STATES]; /* the oldest first */
	size_t count[PENDING_STATES];
	size_t awaited[2]; /* copies sent and not answered, by enum proto */
	struct pending_bucket *buckets; /* by ID */
	size_t nbuckets; /* a power of two */
};

/* max copies and nbuckets, a power of two, of the caller's memory. */
void pending_init(struct pending_table *t, struct pending *entries, size_t max,
    struct pending_bucket *buckets, size_t nbuckets);
/* One that waits to be sent; NULL if max are in use. */
struct pending *pending_add(struct pending_table *t);
/* It is about to be sent with this ID; false if the ID is taken. */
bool pending_mark_sent(struct pending_table *t, struct pending *p, uint16_t id);
/* The one sent by this protocol with this ID, or NULL. */
struct pending *pending_find(
    const struct pending_table *t, enum proto proto, uint16_t id);
/* To the head of those that wait: it is sent once more. */
void pending_requeue(struct pending_table *t, struct pending *p);
/* It is sent, and keeps no other from being sent any more. */
void pending_mark_overdue(struct pending_table *t, struct pending *p);
void pending_remove(struct pending_table *t, struct pending *p);

/* The one that was sent first of all that are not answered, or NULL. */
struct pending *pending_oldest_sent(const struct pending_table *t);

#endif
