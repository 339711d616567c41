/* SPDX-License-Identifier: ISC */
/*
 * The UDP server for clients: receives and sends datagrams in batches.
 * Owner: the frontend. Threads: the worker's main thread.
 * Errors: send errors are only counted, because clients retry.
 */
#ifndef FRONTEND_CLIENT_UDP_H
#define FRONTEND_CLIENT_UDP_H

#include "frontend/slot.h"
#include "frontend/worker_stats.h"

struct udp_server;

/* Creates a server that drops datagrams queued in the kernel for stale_us or
 * longer. stats must outlive it. Returns NULL if out of memory. */
struct udp_server *client_udp_new(
    struct worker_stats *stats, uint64_t stale_us);
/* Frees u, which may be NULL. */
void client_udp_free(struct udp_server *u);

/* Receives a batch from a listening socket. Returns the number of datagrams,
 * which is below batch_max if the socket is now empty. */
size_t client_udp_receive(struct udp_server *u, int fd);
/* Copies the batch's next datagram into s. Returns false if none is left. */
bool client_udp_next(struct udp_server *u, struct slot *s);

/* Queues a copy of a response for client_udp_flush(). */
void client_udp_respond(struct udp_server *u, const struct request_origin *to,
    const uint8_t *wire, size_t len);
/* Sends the queued responses, dropping any that would block. */
void client_udp_flush(struct udp_server *u);

#endif
