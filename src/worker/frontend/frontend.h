/* SPDX-License-Identifier: ISC */
/*
 * The client side of a worker: the state needed to receive, verify, hold and
 * respond to requests.
 * Threads: the worker's main thread.
 */
#ifndef WORKER_FRONTEND_FRONTEND_H
#define WORKER_FRONTEND_FRONTEND_H

#include "lib/dns/text.h"
#include "worker/frontend/client_tcp.h"
#include "worker/frontend/rate_limit.h"
#include "worker/frontend/replay.h"
#include "worker/frontend/silence.h"
#include "worker/frontend/slot.h"
#include "worker/frontend/verify.h"
#include "worker/frontend/worker_stats.h"

/* The state that all of a worker's client requests share. */
struct frontend {
	const struct conf *conf;
	uint64_t now_us; /* mono_us() at the start of this loop iteration */
	uint64_t now_s; /* wall_s() at the same moment */
	struct slots slots;
	struct worker_stats stats; /* initialized and freed by the worker */
	struct tcp_server *tcp;
	struct verifier verifier; /* the frontend owns its hmacs */
	struct replay replay;
	struct silence *silences; /* by index into conf->clients */
	struct rate_limit rate_limit; /* limits unsigned UDP responses */
	char id_prefix[32]; /* precedes logged update IDs; the worker sets it */
	uint64_t last_id; /* ID of the last accepted update */
	char audit_scratch[RDATA_TEXT_MAX]; /* see lib/request/audit.h */
	uint8_t guard_scratch[DNS_MSG_MAX]; /* see lib/request/lease_guard.h */
};

/*
 * Initializes a zeroed frontend; conf and shared must outlive it. Returns false
 * and sets errno on failure. Call frontend_free() in either case. shared is the
 * replay cache, and replay_sets its size: see replay.h.
 */
bool frontend_init(struct frontend *frontend, const struct conf *conf,
    size_t replay_sets, struct replay_shared *shared);
/* Closes the client connections and frees what frontend_init() allocated. */
void frontend_free(struct frontend *frontend);
/* Sets the monotonic and the wall-clock time of this loop iteration. */
void frontend_set_time(struct frontend *frontend, uint64_t now_us,
    uint64_t now_s);

/* Receives a datagram from the listener fd into the spare slot (slot.h),
 * without blocking. Returns false if none is queued, or on a socket error. */
bool frontend_receive_udp(struct frontend *frontend, int fd);
/* Sends a UDP response of len octets from the address that the request was sent
 * to (RFC 2181 4.1). Errors are only counted, because clients retry. */
void frontend_send_udp(struct frontend *frontend,
    const struct request_origin *to, const uint8_t *wire, size_t len);

#endif
