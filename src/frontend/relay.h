/* SPDX-License-Identifier: ISC */
/*
 * An update that reaches a worker which does not own its zone is passed to the
 * one that does, and the verdict comes back: the worker that verified the
 * message signs the answer.
 * Owner: the parent makes a pair of sockets for each worker before the first
 * fork, so that what waits for a worker that died waits for its successor.
 * Threads: the worker's main thread.
 * Errors: what can't be passed on is dropped; the client asks again.
 */
#ifndef FRONTEND_RELAY_H
#define FRONTEND_RELAY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "conf/conf.h"
#include "dns/dns.h"
#include "frontend/frontend.h"
#include "update/updater.h"

/* fds[i]: 0 is read by worker i, 1 is written by all others. */
struct relay_fds {
	int fds[CONF_WORKERS_MAX][2];
	size_t count;
};

enum relay_kind {
	RELAY_UPDATE,
	RELAY_RESULT,
	RELAY_DONE /* no update will come any more from this worker */
};

struct relay_msg {
	enum relay_kind kind;
	uint32_t from; /* the worker that asks */
	uint64_t start_us; /* when that worker started */
	uint32_t slot; /* of its message */
	uint64_t id; /* of its update */
	uint32_t len; /* of the octets behind it */
	/* RELAY_UPDATE, with the octets of the message */
	uint64_t deadline_us;
	struct addr client;
	bool is_tcp;
	uint32_t key; /* index of conf->clients */
	/* RELAY_RESULT */
	bool is_silent;
	enum rcode rcode;
};

/* -1 in all that is not open. */
void relay_init(struct relay_fds *r);
bool relay_open(struct relay_fds *r, size_t workers);
void relay_close(struct relay_fds *r);

/* Room for the longest message, or for some hundred short ones. */
#define RELAY_PACKET_SIZE (DNS_MSG_MAX + 8192)

/* Messages that go, or have come, with one call. */
struct relay_packet {
	size_t start, end; /* of those that are not taken yet */
	uint8_t data[RELAY_PACKET_SIZE];
};

/* A worker's. */
struct relay {
	/* Set by the owner before any update is sent or received. */
	struct frontend *frontend;
	struct updater *updater;

	const struct relay_fds *fds;
	size_t self;
	uint64_t
	    start_us; /* tells this worker from a former one of its number */
	uint64_t retry_us; /* when to send what found no room */
	size_t npeers_done; /* workers that pass nothing on any more */
	struct relay_packet in;
	struct relay_packet out[]; /* by worker */
};

struct relay *relay_new(const struct relay_fds *fds, size_t self); /* or NULL */
/* It goes with relay_flush; false: that worker has too much to read. */
bool relay_send(struct relay *r, size_t to, const struct relay_msg *msg,
    const uint8_t *wire);
/* false: some have to be sent later. */
bool relay_flush(struct relay *r);
/* Receives some messages, */
bool relay_receive(struct relay *r);
/* and gives the next of them; octets: of msg->len. */
bool relay_next(struct relay *r, struct relay_msg *msg, const uint8_t **wire);

/* An accepted update goes to the worker that owns its zone. */
void relay_forward_update(
    struct relay *r, struct slot *s, size_t shard, uint64_t deadline_us);
/* Takes what other workers have passed on, and their verdicts, if there is
 * any; gives up those that had none in time. */
void relay_process(struct relay *r, bool is_readable);
/* Sends the result of an update to the worker that received it. */
void relay_send_result(struct relay *r, struct slot *s);
/* Fails the relayed updates whose result was due by until_us. */
void relay_expire(struct relay *r, uint64_t until_us);

#endif
