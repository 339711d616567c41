/* SPDX-License-Identifier: ISC */
/*
 * Clients by UDP: datagrams come and go in bursts.
 * Owner: the worker. Threads: its main thread.
 * Errors: a client without an answer asks again, so errors are only counted.
 */
#ifndef FRONTEND_CLIENT_UDP_H
#define FRONTEND_CLIENT_UDP_H

#include "frontend/slot.h"
#include "frontend/worker_stats.h"

struct udp_server;

/* stale_us: so long clients wait for an answer. NULL without memory. */
struct udp_server *client_udp_new(
    struct worker_stats *stats, uint64_t stale_us);
void client_udp_free(struct udp_server *u);

/* Receives a burst from a listening socket: how many datagrams that are, less
 * than batch_max if there are no more. */
size_t client_udp_receive(struct udp_server *u, int fd);
/* Puts the next one of them into the slot; false: there is none. */
bool client_udp_next(struct udp_server *u, struct slot *s);

/* client_udp_flush sends it at the latest. */
void client_udp_respond(struct udp_server *u, const struct request_origin *to,
    const uint8_t *wire, size_t len);
void client_udp_flush(struct udp_server *u);

#endif
