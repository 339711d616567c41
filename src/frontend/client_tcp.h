/* SPDX-License-Identifier: ISC */
/*
 * Clients by TCP: a fixed number of connections, each with a bounded number of
 * updates in hand, and of answers that its client has not read yet.
 * Owner: the worker. Threads: its main thread.
 * RFC 7766 6.2, 9210 4.2.
 */
#ifndef FRONTEND_CLIENT_TCP_H
#define FRONTEND_CLIENT_TCP_H

#include <poll.h>

#include "frontend/slot.h"
#include "frontend/worker_stats.h"

struct tcp_server;

/* NULL without memory. */
struct tcp_server *client_tcp_new(const struct conf *conf,
    struct worker_stats *stats, const uint64_t *now_us);
void client_tcp_free(struct tcp_server *t);
size_t client_tcp_count(const struct tcp_server *t);

/* Returns false while new connections should wait in the listen queue: briefly
 * after descriptors ran out, and while the table is full and mostly busy with
 * authenticated requests. */
bool client_tcp_may_accept(const struct tcp_server *t);
/* Some of the connections that wait on this listening socket. */
void client_tcp_accept(struct tcp_server *t, int listen_fd);

/* Fills an entry for each connection, conf->max_tcp_clients at the most, and
 * returns how many; lowers *due_us to when client_tcp_tick has to be called. */
size_t client_tcp_prepare_poll(
    struct tcp_server *t, struct pollfd *pfd, uint64_t *due_us);
/* Receives and sends as poll has found it. Before any other call that can close
 * a connection: the entries are still those of client_tcp_prepare_poll. */
void client_tcp_handle_events(struct tcp_server *t, const struct pollfd *pfd);
/* Puts the next message into a slot: some of each connection in turn. false:
 * that was the last one of this turn. */
bool client_tcp_next(struct tcp_server *t, struct slot *s);
/* Sends answers, and closes connections whose time is over. is_draining:
 * nothing new is read, and each is closed once it has all its answers. */
void client_tcp_tick(struct tcp_server *t, bool is_draining);

/* To the connection that a message came from; nothing if it is closed. */

/* The message is authentic: so the client is one of ours. */
void client_tcp_set_authenticated(const struct request_origin *to);
/* How long a target's answer may be: what other messages need for their answers
 * is kept for them. */
size_t client_tcp_response_limit(
    struct tcp_server *t, const struct request_origin *to);
/* Sent by client_tcp_flush, or by client_tcp_tick at the latest. */
void client_tcp_respond(
    const struct request_origin *to, const uint8_t *wire, size_t len);
void client_tcp_flush(struct tcp_server *t, const struct request_origin *to);
/* Gives the connection away with all that the client still sends on it: its
 * descriptor, or -1 if other messages of it have no answer yet. */
int client_tcp_detach(struct tcp_server *t, const struct request_origin *to);
/* Once for each message: it is answered, or will get no answer. */
void client_tcp_request_done(
    struct tcp_server *t, const struct request_origin *to);
/* Closes the connection, because no response can be built for the message. */
void client_tcp_reject(struct tcp_server *t, const struct request_origin *to);

#endif
