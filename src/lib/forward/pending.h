/* SPDX-License-Identifier: ISC */
/*
 * One target's outstanding requests, indexed by state and by message ID.
 *
 *   UNUSED -> WAITING         pending_add()
 *   WAITING -> SENT           pending_mark_sent(), pending_follow()
 *   SENT -> OVERDUE           pending_mark_overdue()
 *   SENT, OVERDUE -> WAITING  pending_requeue()
 *   any -> UNUSED             pending_remove()
 *
 * Several requests can share a message, and so its ID. The first is the leader,
 * and the others are its followers. Each can be removed without the others.
 *
 * Ownership: the target. Threads: the target's thread.
 */
#ifndef LIB_FORWARD_PENDING_H
#define LIB_FORWARD_PENDING_H

#include <sys/queue.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/forward/forward.h"

/* The transport protocol of a request to a target. */
enum proto { PROTO_UDP, PROTO_TCP };

/* The part of a program that has submitted a job, and gets its result. */
enum job_owner { JOB_QUERY, JOB_UPDATE, JOB_HINT, JOB_PROBE, JOB_LEASE_SEARCH };

/* Identifies a job among those that are outstanding at one target. */
struct job_id {
	enum job_owner owner;
	uint32_t number; /* chosen by the owner */
};

/* The state of a request. The transitions are listed at the top of this
 * file. */
enum pending_state {
	PENDING_UNUSED,
	PENDING_WAITING, /* to be sent */
	PENDING_SENT, /* awaiting a response; limited by lib/forward/window.h */
	PENDING_OVERDUE, /* possibly lost; not counted in the window */
	PENDING_STATES
};

/* One outstanding request. Times are those of mono_us(). */
struct pending {
	TAILQ_ENTRY(pending) link; /* in the list of its state */
	LIST_ENTRY(pending) hash_link; /* in a bucket, if SENT or OVERDUE */
	enum pending_state state;
	const struct request *req; /* borrowed from the worker */
	struct job_id job_id; /* from struct target_job */
	uint64_t start_us; /* time of submission */
	uint64_t sent_us;
	uint64_t sequence; /* of its message, among those sent to the target */
	struct forward_state forward;
	enum proto proto;
	uint8_t times_sent;
	bool is_cancelled; /* target_cancel() was called */
	bool is_follower; /* it is SENT or OVERDUE, by pending_follow() */
	bool is_grouped; /* it was last sent as a member of a group */
	bool must_go_alone; /* its group has been rejected */
	uint64_t stream_start; /* TCP stream offset of its message */
	struct forward_response received; /* last response, even if invalid */
	uint8_t *response; /* DNS_MSG_MAX bytes for the response, or NULL */
};

TAILQ_HEAD(pending_list, pending);
LIST_HEAD(pending_bucket, pending);

/* More than twice the requests that a worker has in flight at one target. */
#define PENDING_BUCKETS 2048

/* All requests of one target. */
struct pending_table {
	/* FIFO, but see pending_requeue() and pending_remove(). */
	struct pending_list list[PENDING_STATES];
	size_t count[PENDING_STATES];
	size_t nleaders; /* SENT requests that are no followers */
	size_t awaited[2]; /* sent and overdue requests, by enum proto */
	uint64_t sent_sequence; /* of the last message that was sent */
	uint64_t responded_sequence; /* the highest that has had a response */
	struct pending_bucket buckets[PENDING_BUCKETS]; /* by ID */
};

/* Initializes table with a caller-owned array of max entries. */
void pending_init(struct pending_table *table, struct pending *entries,
    size_t max);
/* Allocates an entry at the end of the send queue; NULL if all are in use. */
struct pending *pending_add(struct pending_table *table);
/* Assigns a message ID and marks the request as sent. Returns false if id is in
 * use. */
bool pending_mark_sent(struct pending_table *table, struct pending *pending,
    uint16_t id);
/* Marks the request as sent at now_us (mono_us), in the message of leader. */
void pending_follow(struct pending_table *table, struct pending *pending,
    const struct pending *leader, uint64_t now_us);
/* Returns the last sent or overdue request of the message with this protocol
 * and ID, or NULL. */
struct pending *pending_find(const struct pending_table *table,
    enum proto proto, uint16_t id);
/* Continues pending_find(): returns the preceding request of the same message,
 * or NULL. */
struct pending *pending_find_next(const struct pending *pending);
/* Notes that the message of a sent or overdue request has had a response. */
void pending_note_response(struct pending_table *table,
    const struct pending *pending);
/* Releases the ID of the request and moves it to the front of the send
 * queue. */
void pending_requeue(struct pending_table *table, struct pending *pending);
/* Marks a sent request as overdue. Its response is still accepted. */
void pending_mark_overdue(struct pending_table *table, struct pending *pending);
/* Releases an entry, which is the next to be reused, and its ID. */
void pending_remove(struct pending_table *table, struct pending *pending);

/* Returns whether no request is waiting, sent or overdue. */
bool pending_is_empty(const struct pending_table *table);
/* Returns whether a message that was sent after that of a sent or overdue
 * request has had a response, over either protocol. */
bool pending_is_overtaken(const struct pending_table *table,
    const struct pending *pending);
/* Returns the oldest request that awaits a response, or NULL. */
struct pending *pending_oldest_sent(const struct pending_table *table);

#endif
