/* SPDX-License-Identifier: ISC */
/*
 * The messages that a worker holds: a fixed number of slots. One is always
 * spare: each message is received there, and refused from there, however many
 * accepted updates are in hand.
 * Owner: the worker. Threads: its main thread. Targets read the message of an
 *   accepted update, until each has given its outcome.
 */
#ifndef FRONTEND_SLOT_H
#define FRONTEND_SLOT_H

#include <sys/queue.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "request/request.h"
#include "update/updater.h"

struct tcp_client;

/* What has become of a question so far. */
struct query_state {
	size_t target; /* that has it, */
	bool is_sent; /* unless it still waits for capacity */
	bool is_refused; /* by the last target */
	uint32_t untried; /* targets that can still be asked */
	size_t
	    response_len; /* of the last authentic answer; 0: there is none */
};

/* Identifies a relayed update in the worker that received it. */
struct relay_origin {
	uint32_t worker;
	uint32_t slot;
	uint64_t start_us; /* when that worker started */
	uint64_t id;
};

/* Where an answer goes: to a client, or to the worker that it asked. */
struct request_origin {
	int fd; /* of UDP: the listening socket */
	struct addr from; /* the client */
	struct addr to; /* the local address, on a wildcard */
	struct tcp_client *client; /* of TCP */
	uint64_t client_serial; /* which may be another connection by now */
	bool is_relayed; /* by another worker, which answers */
	struct relay_origin relay; /* its request */
};

/* So many questions at the same time, beside the updates. */
#define SLOT_QUERIES_MAX 256

enum slot_state {
	SLOT_UNUSED,
	SLOT_SPARE, /* the next message comes to it */
	SLOT_QUERY, /* a query, or a zone transfer that waits */
	SLOT_WAITING, /* an update whose client has no answer yet, nor its
		       * silence */
	SLOT_RELAYED, /* the same, and another worker owns its zone */
	SLOT_RESPONDED, /* some target has not given its outcome */
	SLOT_STATES
};

struct slot {
	TAILQ_ENTRY(slot) link; /* in the list of its state */
	enum slot_state state;
	uint32_t index; /* in all */
	uint32_t key; /* of its client, in conf->clients */
	struct request_origin origin;
	struct request msg;
	uint64_t start_us; /* when it was accepted */
	struct update update; /* if this worker owns its zone */
	uint64_t deadline_us; /* when its state is over at the latest */
	struct query_state query; /* if it is one */
	uint8_t *data; /* DNS_MSG_MAX of them: the message; of a
			* question also the answer that takes its place */
};

TAILQ_HEAD(slot_list, slot);

struct slots {
	struct slot *all;
	size_t count;
	uint8_t *data; /* of all */
	struct slot *spare;
	struct slot_list list[SLOT_STATES]; /* the first one first */
	size_t count_by_state[SLOT_STATES];
	size_t *inflight_by_key; /* by key: updates in hand of its clients */
};

/* So many updates as max_inflight_updates says, the questions, and the spare
 * slot; false without memory. */
bool slot_init(struct slots *slots, const struct conf *conf);
void slot_free(struct slots *slots);

/* Where targets are slow, one key's clients would take all slots: half of them
 * are for the others. */
bool slot_is_available(
    const struct slots *slots, const struct conf *conf, uint32_t key);
/* A message has come to the slot; origin is set. */
void slot_store(struct slot *s, const uint8_t *wire, size_t len);
/* The spare slot's message is accepted, and has this state: an unused slot,
 * which there has to be, becomes the spare one. key: of an update's client. */
void slot_claim_spare(struct slots *slots, enum slot_state state, uint32_t key);
/* Moves the slot to the list of that state. SLOT_UNUSED: it is free again. */
void slot_set_state(struct slots *slots, struct slot *s, enum slot_state to);
/* Updates whose client has no answer yet, */
size_t slot_count_waiting(const struct slots *slots);
/* and all that are accepted and not done. */
size_t slot_count_inflight(const struct slots *slots);

#endif
