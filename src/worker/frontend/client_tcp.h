/* SPDX-License-Identifier: ISC */
/*
 * The TCP server for clients (RFC 7766 6.2, RFC 9210 4.2). The number of
 * connections, and each one's in-flight requests and unsent responses, are
 * bounded.
 * Ownership: the frontend. Threads: the worker's main thread.
 */
#ifndef WORKER_FRONTEND_CLIENT_TCP_H
#define WORKER_FRONTEND_CLIENT_TCP_H

#include <poll.h>

#include "worker/frontend/slot.h"
#include "worker/frontend/worker_stats.h"

struct tcp_server;

/* Creates a server; the arguments must outlive it. NULL if out of memory. */
struct tcp_server *client_tcp_new(const struct conf *conf,
    struct worker_stats *stats, const uint64_t *now_us);
/* Closes all connections and frees server, which may be NULL. */
void client_tcp_free(struct tcp_server *server);
/* Returns the number of open connections. */
size_t client_tcp_count(const struct tcp_server *server);

/* Returns false while new connections should wait in the listen queue: briefly
 * after descriptors ran out, and while the table is full and mostly busy with
 * authenticated requests. */
bool client_tcp_may_accept(const struct tcp_server *server);
/* Accepts a bounded number of connections from a listening socket. */
void client_tcp_accept(struct tcp_server *server, int listen_fd);

/* Fills one pollfd per connection (at most conf->max_tcp_clients) and
 * returns their number. Lowers *due_us to the earliest connection timeout. */
size_t client_tcp_prepare_poll(
    struct tcp_server *server, struct pollfd *pfd, uint64_t *due_us);
/* Reads and writes as the poll results allow. No connection may be closed
 * between client_tcp_prepare_poll() and this call. */
void client_tcp_handle_events(
    struct tcp_server *server, const struct pollfd *pfd);
/* Copies the next buffered request into slot (see slot.h). Returns false when
 * every connection is empty or has reached its request limit for this loop
 * iteration. */
bool client_tcp_next(struct tcp_server *server, struct slot *slot);
/* Sends queued responses and closes timed-out connections. With is_draining,
 * also closes each connection once it has no outstanding requests. */
void client_tcp_tick(struct tcp_server *server, bool is_draining);

/* The functions below act on the connection that a request arrived on. They
 * have no effect if it has been closed since. */

/* Marks the connection as having sent a request that this key has signed. */
void client_tcp_set_authenticated(
    const struct request_origin *to, const struct conf_client *key);
/* Returns the maximum length of a proxied response, leaving buffer space for
 * the connection's other in-flight requests; 0 if it is closed. */
size_t client_tcp_response_limit(
    struct tcp_server *server, const struct request_origin *to);
/* Queues a copy of a response for client_tcp_flush() or client_tcp_tick(). */
void client_tcp_respond(
    const struct request_origin *to, const uint8_t *wire, size_t len);
/* Sends the connection's queued responses, without blocking. */
void client_tcp_flush(
    struct tcp_server *server, const struct request_origin *to);
/* Removes the connection from the server and returns its descriptor, which the
 * caller must close. Returns -1 if the connection is closed or owes the client
 * other responses. */
int client_tcp_detach(
    struct tcp_server *server, const struct request_origin *to);
/* Ends a request. Call once per request, with or without a response. */
void client_tcp_request_done(
    struct tcp_server *server, const struct request_origin *to);
/* Closes the connection, because no response can be built for the message. */
void client_tcp_reject(
    struct tcp_server *server, const struct request_origin *to);

#endif
