/* SPDX-License-Identifier: ISC */
/*
 * Sockets: non-blocking if nothing else is said, and always close-on-exec.
 * Threads: any, one per descriptor.
 * Errors: -1 with errno; nothing is left open then.
 */
#ifndef NET_SOCK_H
#define NET_SOCK_H

#include <sys/types.h>

#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"

/* A UDP listener. is_shared: SO_LOAD_BALANCE, for one socket per worker. */
int sock_listen_udp(const struct addr *local, bool is_shared);
int sock_listen_tcp(const struct addr *local);
/* The address that a socket is bound to, the kernel's choices filled in. */
int sock_local_addr(int fd, struct addr *out);
/* Connected, with a source port of the kernel's choice, and such an address if
 * that is NULL or AF_UNSPEC. */
int sock_connect_udp(const struct addr *remote, const struct addr *source);
/* Connecting: writable when done, then sock_error says how it went. */
int sock_connect_tcp(const struct addr *remote, const struct addr *source);
/* A bound UDP socket, or a listening one of TCP? */
bool sock_is_listener(int fd, bool *is_tcp);
/* Undoes what others who have the same listener can do to it: connect it, or
 * shut it down. False: a new one is needed. */
bool sock_restore_listener(int fd, bool is_tcp);
/* On a connection, as recv and send; no signal if it has ended. */
ssize_t sock_receive(int fd, void *data, size_t cap);
ssize_t sock_send(int fd, const void *data, size_t len);
/* Blocking, of this type, to a local socket: a path, or "@name" in Linux's
 * abstract namespace. */
int sock_connect_unix(const char *path, int type);
int sock_error(int fd); /* and clears it; 0 if there is none */
int sock_accept(int fd, struct addr *from);
void sock_close(int fd);
/* Of a TCP connection: what the peer has not read yet, it never will. */
void sock_abort(int fd);
/* Has the peer's next octets confirmed at once: a peer that waits for that
 * before it sends its next small answer would wait for 40 ms. */
void sock_quickack(int fd);
int sock_set_flags(int fd); /* non-blocking, close-on-exec; -1 and closed */
/* Both ends non-blocking and close-on-exec. */
int sock_pipe(int fds[2]);
/* The same, of packets: fds[1] is meant to send, fds[0] to receive. */
int sock_packet_pair(int fds[2]);

/* poll, until this time of mono_us at the latest; with an error nothing is
 * ready. */
void sock_poll(struct pollfd *pfd, size_t n, uint64_t until_us);

/* The peer reads an end of file; what it sends can still be received. */
int sock_shutdown_write(int fd);
/* A packet of several parts, whole or not at all. */
struct sock_part {
	void *data;
	size_t len;
};
bool sock_send_packet(int fd, const struct sock_part *parts, size_t n);
/* false: none is there. *len: octets in all. */
bool sock_receive_packet(
    int fd, const struct sock_part *parts, size_t n, size_t *len);
/* To or from a pipe: at most _POSIX_PIPE_BUF octets are written whole, or not
 * at all. */
ssize_t sock_write(int fd, const void *data, size_t len);
ssize_t sock_read(int fd, void *data, size_t len);

/* EAGAIN, EINTR and the like: nothing is wrong, poll again. */
bool sock_is_transient(int error);

#endif
