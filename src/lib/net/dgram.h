/* SPDX-License-Identifier: ISC */
/*
 * UDP I/O. A wildcard socket reports the destination address of a request, so
 * that the response can be sent from that address (RFC 2181 4.1).
 * Threads: any. Errors: -1 or false, with errno.
 */
#ifndef LIB_NET_DGRAM_H
#define LIB_NET_DGRAM_H

#include <sys/types.h>

#include "lib/base/addr.h"

/* The addresses of a datagram on an unconnected socket. */
struct dgram_peer {
	struct addr remote;
	struct addr local; /* AF_UNSPEC unless bound to a wildcard address */
};

/* Makes the kernel report the destination address of received datagrams.
 * Returns false and sets errno on failure. */
bool dgram_enable_pktinfo(int fd, sa_family_t family);
/*
 * Receives one datagram of up to cap bytes, fills *peer, and returns the
 * length. Never blocks. Returns -1 and sets errno on failure, or if no datagram
 * is waiting.
 */
ssize_t dgram_receive(int fd, void *data, size_t cap, struct dgram_peer *peer);
/*
 * Sends one datagram of len bytes, from peer->local if that is set
 * (RFC 2181 4.1). peer is NULL if the socket is connected. Returns false and
 * sets errno on failure.
 */
bool dgram_send(int fd, const void *data, size_t len,
    const struct dgram_peer *peer);

#endif
