/* SPDX-License-Identifier: ISC */
/*
 * Control socket transport, with one request per peer (client connection).
 * lib/net/control_proto.h describes the messages.
 *
 *   UNUSED -> READ_REQUEST -> REQUEST_READY -> WRITE_RESPONSE -> UNUSED
 *
 * From REQUEST_READY, command.c may instead enter:
 *   RELOADING -> WRITE_RESPONSE         when the reload completes
 *   READ_RESULT -> RESULT_READY -> WRITE_RESPONSE      after CONTROL_REPAIR
 *
 * Ownership: the parent. Threads: one.
 * Errors: a protocol violation or a timeout closes the connection.
 */
#ifndef PARENT_CONTROL_H
#define PARENT_CONTROL_H

#include <sys/types.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/net/control_proto.h"

#define CONTROL_PEERS_MAX 8
#define CONTROL_PFDS_MAX (1 + CONTROL_PEERS_MAX)

struct conf;

/* Exit statuses of ddns-muxctl(8). Those of "status" come from
 * status_exit_code() instead, unless the command is refused. */
enum {
	CONTROL_DONE = 0,
	CONTROL_FAILED = 1, /* the command has run, and reports a failure */
	CONTROL_REFUSED = 3 /* the command was not run, or has no result */
};

/* A control connection's state. The top of this file lists the transitions. */
enum peer_state {
	PEER_UNUSED,
	PEER_READ_REQUEST,
	PEER_REQUEST_READY,
	PEER_RELOADING,
	PEER_READ_RESULT,
	PEER_RESULT_READY,
	PEER_WRITE_RESPONSE
};

/* One connection to the control socket. Times are those of mono_us(). */
struct peer {
	enum peer_state state;
	int fd;
	uid_t uid;
	bool is_waiting; /* runs "wait", which may never end */
	uint64_t until_us; /* deadline of the current state */
	char request[CONTROL_REQUEST_SIZE]; /* or the result that follows it */
	size_t nread; /* bytes of request received so far */
	char *out; /* output buffer, owned by the peer */
	size_t len; /* bytes in out */
	size_t sent; /* bytes of out written so far */
	uint64_t wait_start_us; /* if is_waiting: when "wait" began */
	uint64_t awaited_reload; /* in PEER_RELOADING: its number, from 1 */
};

/* The control socket and its connections. */
struct control {
	int fd; /* -1: there is no socket */
	char path[sizeof(((struct sockaddr_un *)0)->sun_path)];
	uint64_t accept_after_us; /* accept() is paused until this time */
	struct peer peers[CONTROL_PEERS_MAX];
};

/*
 * Creates control_socket (ddns-mux.conf(5)) with mode 0660, and its directory.
 * control must be zeroed. Call before dropping privileges, with the PID file
 * locked. Logs and returns false on failure. If the setting is empty, or
 * listening fails at the default path, returns true with control->fd set to -1.
 */
bool control_open(struct control *control, const struct conf *conf);
/* Closes all descriptors and removes the socket file. */
void control_close(struct control *control);

/* Fills all entries of pfd; unused ones get fd -1. */
void control_prepare_poll(const struct control *control,
    struct pollfd pfd[CONTROL_PFDS_MAX]);
/* Accepts, reads and writes after poll(). Does not execute commands. */
void control_handle_events(struct control *control,
    const struct pollfd pfd[CONTROL_PFDS_MAX]);
/* Ends the connections that have timed out. Returns when the parent's loop must
 * run again (mono_us), or MONO_NEVER. */
uint64_t control_tick(struct control *control);

/* Returns whether the peer is root or the service user. Other peers have
 * read-only access. */
bool control_is_admin(const struct peer *peer);
/* Returns the number of peers that run "wait". */
size_t control_count_waiting(const struct control *control);
/* Returns whether any peer is in the given state. */
bool control_has_peer(const struct control *control, enum peer_state state);

/*
 * Sends an exit status and a copy of text (lib/net/control_proto.h), and then
 * closes the connection. If text is NULL, sends CONTROL_REFUSED and "out of
 * memory" instead. If the copy or the write fails, only closes the connection.
 */
void control_respond(struct peer *peer, int status, const char *text);
/* Defers the response, and puts the peer into a state. After timeout_ms, a peer
 * in PEER_RELOADING gets CONTROL_REFUSED, and any other is disconnected. */
void control_defer(struct peer *peer, enum peer_state state,
    unsigned timeout_ms);
/* Waits without a timeout for the peer's struct repair_result. Disconnects any
 * other peer in that state, so that repairs that hang use only one slot. */
void control_await_result(struct control *control, struct peer *peer);

#endif
