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

struct udp_clients;

/* stale_us: so long clients wait for an answer. NULL without memory. */
struct udp_clients *client_udp_new(
    struct worker_stats *stats, uint64_t stale_us);
void client_udp_free(struct udp_clients *u);

/* Receives a burst from a listening socket: how many datagrams that are, less
 * than burst_max if there are no more. */
size_t client_udp_receive(struct udp_clients *u, int fd);
/* Puts the next one of them into the slot; false: there is none. */
bool client_udp_next(struct udp_clients *u, struct slot *s);

/* client_udp_flush sends it at the latest. */
void client_udp_answer(struct udp_clients *u, const struct reply_to *to,
    const uint8_t *octets, size_t len);
void client_udp_flush(struct udp_clients *u);

#endif
