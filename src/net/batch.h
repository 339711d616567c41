/* SPDX-License-Identifier: ISC */
/*
 * Batched UDP I/O: up to BATCH_MAX datagrams per system call (batch_linux.c),
 * or one (batch_one.c).
 * Owner: the caller. The structs are large, but unused pages are not touched.
 * Threads: any, one per struct.
 * Errors: -1 with errno.
 */
#ifndef NET_BATCH_H
#define NET_BATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"

#define BATCH_MAX 32
#define BATCH_ITEM_SIZE 65535
/* Bytes for BATCH_MAX typical datagrams, or at least one of maximum size. */
#define BATCH_OUT_SIZE (2 * BATCH_ITEM_SIZE)

/* The addresses of a datagram on an unconnected socket. */
struct batch_peer {
	struct addr remote;
	struct addr local; /* AF_UNSPEC unless bound to a wildcard address */
	uint64_t waited_us; /* time in the receive buffer; 0 if unknown */
};

/* Received datagrams: data[i] has lens[i] bytes. */
struct batch_in {
	size_t lens[BATCH_MAX];
	uint8_t data[BATCH_MAX][BATCH_ITEM_SIZE + 1];
};

/* Datagrams to send, stored contiguously in data. */
struct batch_out {
	size_t count;
	size_t used; /* bytes */
	size_t lens[BATCH_MAX];
	bool is_gso_disabled; /* the kernel has rejected UDP_SEGMENT */
	uint8_t data[BATCH_OUT_SIZE];
};

/* Datagrams per system call on this platform: BATCH_MAX or 1. */
extern const size_t batch_max;

/* Receives without blocking and returns the number of datagrams; fewer than
 * batch_max means the socket is drained. peers: NULL, or BATCH_MAX entries. */
int batch_receive(int fd, struct batch_in *b, struct batch_peer *peers);

/* Returns BATCH_ITEM_SIZE bytes for the next datagram; NULL if b is full. */
uint8_t *batch_reserve(struct batch_out *b);
/* Appends the datagram of len bytes that was written to batch_reserve(b). */
void batch_add(struct batch_out *b, size_t len);
/* Empties the batch. */
void batch_clear(struct batch_out *b);
/* Sends datagrams starting at index from. Returns the number sent, or -1 if the
 * first one failed. peers: NULL if connected, else one per datagram. */
int batch_send(
    int fd, struct batch_out *b, size_t from, const struct batch_peer *peers);

#endif
