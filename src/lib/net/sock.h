/* SPDX-License-Identifier: ISC */
/*
 * Socket helpers. Descriptors are close-on-exec and, unless noted,
 * non-blocking. The caller closes those that are returned.
 * Threads: any, one per descriptor.
 * Errors: -1 with errno; no descriptor is leaked.
 */
#ifndef LIB_NET_SOCK_H
#define LIB_NET_SOCK_H

#include <sys/types.h>

#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/addr.h"

/* The longest packet, in bytes, that a sock_packet_pair() carries on every
 * system. FreeBSD's net.local.dgram.maxdgram can be this low by default. */
#define SOCK_PACKET_MAX 2048

/* Opens a UDP listener. Returns the descriptor, or -1 with errno. */
int sock_listen_udp(const struct addr *local);
/* Opens a TCP listener. Returns the descriptor, or -1 with errno. */
int sock_listen_tcp(const struct addr *local);
/* Stores the local address and port of fd in *out. Returns 0, or -1 with
 * errno. */
int sock_local_addr(int fd, struct addr *out);
/*
 * Opens a connected UDP socket on an ephemeral port. If source is NULL or
 * AF_UNSPEC, the kernel selects the source address. Returns the descriptor, or
 * -1 with errno, which is EDESTADDRREQ if remote is AF_UNSPEC.
 */
int sock_connect_udp(const struct addr *remote, const struct addr *source);
/*
 * Starts a TCP connection. Once it is writable, check sock_error(). source may
 * be NULL or AF_UNSPEC. Returns the descriptor, or -1 with errno, which is
 * EDESTADDRREQ if remote is AF_UNSPEC.
 */
int sock_connect_tcp(const struct addr *remote, const struct addr *source);
/* Reverts a UDP connect() or TCP shutdown() by another process that shares the
 * listener. Returns false if the socket must be replaced. */
bool sock_restore_listener(int fd, bool is_tcp);
/* Receives up to cap bytes from a connected socket. Returns their number, 0 at
 * end of file, or -1 with errno. */
ssize_t sock_receive(int fd, void *data, size_t cap);
/* Sends up to len bytes on a connected socket, without raising SIGPIPE. Returns
 * the number sent, or -1 with errno. */
ssize_t sock_send(int fd, const void *data, size_t len);
/*
 * Opens a blocking connection of the given SOCK_* type to a UNIX domain socket:
 * a path, or "@name" in the Linux abstract namespace. Returns the descriptor,
 * or -1 with errno.
 */
int sock_connect_unix(const char *path, int type);
/* Returns and clears a socket's pending errno value (SO_ERROR), or 0 if there
 * is none. If getsockopt() itself fails, returns its errno. */
int sock_error(int fd);
/* Accepts a TCP connection, sets TCP_NODELAY, and stores the peer's address in
 * *from. Returns the descriptor, or -1 with errno. */
int sock_accept(int fd, struct addr *from);
/* Closes fd, ignoring errors. */
void sock_close(int fd);
/* Closes a TCP connection with a reset, discarding undelivered data. */
void sock_abort(int fd);
/* Suspends delayed ACKs where supported; they stall a peer that uses Nagle's
 * algorithm for 40 ms. */
void sock_quickack(int fd);
/* Makes fd non-blocking and close-on-exec, and returns it. On failure, closes
 * fd and returns -1 with errno. */
int sock_set_flags(int fd);
/* Creates a non-blocking pipe. Returns 0, or -1 with errno. */
int sock_pipe(int fds[2]);
/*
 * Creates a pair of sockets that deliver packets whole and in order: fds[1]
 * sends, fds[0] receives. The receiver cannot rely on an end of file. Returns
 * 0, or -1 with errno.
 */
int sock_packet_pair(int fds[2]);

/* Calls poll() once, with a mono_us() deadline or MONO_NEVER for none. Clears
 * all revents on error. */
void sock_poll(struct pollfd *pfd, size_t count, uint64_t until_us);

/* Half-closes a connection: the peer reads EOF, but can still send. Returns 0,
 * or -1 with errno. */
int sock_shutdown_write(int fd);
/* Sends one packet of up to SOCK_PACKET_MAX bytes. Returns false and sets errno
 * on failure. */
bool sock_send_packet(int fd, const void *data, size_t len);

/* Receives one packet and sets *len. Returns false on an error, if there is
 * none, or if it exceeds cap bytes. */
bool sock_receive_packet(int fd, void *data, size_t cap, size_t *len);
/* Writes to a pipe; atomic up to _POSIX_PIPE_BUF bytes. Returns the number of
 * bytes written, or -1 with errno. */
ssize_t sock_write(int fd, const void *data, size_t len);
/* Reads up to len bytes from a pipe. Returns their number, 0 at end of file, or
 * -1 with errno. */
ssize_t sock_read(int fd, void *data, size_t len);

/* Returns whether an errno value (such as EAGAIN) calls for a retry. */
bool sock_is_transient(int error);

#endif
