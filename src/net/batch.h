/* SPDX-License-Identifier: ISC */
/*
 * Datagrams, as many at a time as the system takes with one call:
 * batch_linux.c BATCH_MAX, batch_one.c one.
 * Owner: the caller; the structs are large, and their memory is touched only
 * as far as it is used.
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
/* Room for BATCH_MAX of the usual size, or for one of any. */
#define BATCH_OUT_SIZE (2 * BATCH_ITEM_SIZE)

/* On a socket that is not connected. */
struct batch_peer {
	struct addr remote;
	struct addr local; /* on a wildcard; AF_UNSPEC elsewhere */
	uint64_t waited_us; /* in the socket's buffer, where several share an
			     * address; else 0 */
};

struct batch_in {
	size_t lens[BATCH_MAX];
	uint8_t data[BATCH_MAX][BATCH_ITEM_SIZE + 1];
};

/* Those to be sent follow each other in octets. */
struct batch_out {
	size_t count;
	size_t used; /* octets */
	size_t lens[BATCH_MAX];
	bool is_gso_disabled; /* by the system, once */
	uint8_t data[BATCH_OUT_SIZE];
};

/* How many this system takes at once: BATCH_MAX or 1. */
extern const size_t batch_max;

/* Takes in what there is, never waiting; returns how many, at least one.
 * Fewer than batch_max: there is no more. peers: NULL, or BATCH_MAX. */
int batch_receive(int fd, struct batch_in *b, struct batch_peer *peers);

/* Where the next one goes, of BATCH_ITEM_SIZE at the most; NULL: send
 * first. */
uint8_t *batch_reserve(struct batch_out *b);
/* It has been written there. */
void batch_add(struct batch_out *b, size_t len);
void batch_clear(struct batch_out *b);
/* Sends those from the given one on; returns how many were taken, at least
 * one. -1: the given one was not. peers: NULL, or one for each. */
int batch_send(
    int fd, struct batch_out *b, size_t from, const struct batch_peer *peers);

#endif
