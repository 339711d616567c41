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

/* Creates a TCP server; the arguments must outlive it. *now_us is the worker's
 * current time (mono_us). Returns NULL if out of memory. */
struct tcp_server *client_tcp_new(const struct conf *conf,
    struct worker_stats *stats, const uint64_t *now_us);
/* Closes all connections and frees server, which may be NULL. */
void client_tcp_free(struct tcp_server *server);
/* Returns the number of open connections. */
size_t client_tcp_count(const struct tcp_server *server);

/*
 * Returns false while new connections should wait in the listen queue: briefly
 * after descriptors ran out, and while the table is full and mostly busy with
 * authenticated requests.
 */
bool client_tcp_may_accept(const struct tcp_server *server);
/*
 * Accepts a bounded number of connections from a listening socket. If the table
 * is full, each evicts another connection. A new connection is closed and
 * counted if its source is not allowed, or if the table is full and the source
 * is at its limit (RFC 7766 6.2.2) or nothing can be evicted.
 */
void client_tcp_accept(struct tcp_server *server, int listen_fd);

/* Fills one pollfd per connection (at most conf->max_tcp_clients) and
 * returns their number. Lowers *due_us to the earliest connection timeout. */
size_t client_tcp_prepare_poll(struct tcp_server *server, struct pollfd *pfd,
    uint64_t *due_us);
/* Reads and writes as the poll results allow. No connection may be closed
 * between client_tcp_prepare_poll() and this call. */
void client_tcp_handle_events(struct tcp_server *server,
    const struct pollfd *pfd);
/*
 * Copies the next buffered request into slot (see slot.h). Returns false when
 * every connection is empty or has reached its request limit for this loop
 * iteration.
 */
bool client_tcp_next(struct tcp_server *server, struct slot *slot);
/*
 * Sends queued responses and closes timed-out connections (RFC 7766 6.2.3).
 * With is_draining, also closes each connection once it has no outstanding
 * requests.
 */
void client_tcp_tick(struct tcp_server *server, bool is_draining);

/* The functions below act on the connection that a request arrived on. They
 * have no effect if it has been closed since. */

/* Records that a request's connection has sent a valid MAC of this key.
 * Authenticated connections are the last to be evicted. */
void client_tcp_set_authenticated(const struct request_origin *to,
    const struct conf_client *key);
/*
 * Flushes a request's connection, and returns the maximum length in octets of a
 * proxied response. That leaves buffer space for the other requests in flight.
 * Returns 0 if the connection is closed.
 */
size_t client_tcp_response_limit(struct tcp_server *server,
    const struct request_origin *to);
/*
 * Queues a copy of a response, with its length prefix (RFC 1035 4.2.2), for
 * client_tcp_flush() or client_tcp_tick(). Drops the response if the request's
 * connection is closed, or its buffer is full.
 */
void client_tcp_respond(const struct request_origin *to, const uint8_t *wire,
    size_t len);
/* Sends the queued responses of a request's connection, without blocking. A
 * write error closes the connection. */
void client_tcp_flush(struct tcp_server *server,
    const struct request_origin *to);
/*
 * Removes a request's connection from the server and returns its descriptor,
 * which the caller must close. Returns -1 if the connection is closed or owes
 * the client other responses.
 */
int client_tcp_detach(struct tcp_server *server,
    const struct request_origin *to);
/* Ends a request from client_tcp_next(), so that its connection can start
 * another. Call once per request, with or without a response. */
void client_tcp_request_done(struct tcp_server *server,
    const struct request_origin *to);
/* Closes a request's connection, because no response can be built. */
void client_tcp_reject(struct tcp_server *server,
    const struct request_origin *to);

#endif
