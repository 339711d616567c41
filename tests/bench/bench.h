/* SPDX-License-Identifier: ISC */
/*
 * Utilities for the benchmark programs: clock, bitmaps of updates and batched
 * UDP I/O. Errors are fatal.
 */
#ifndef BENCH_BENCH_H
#define BENCH_BENCH_H

#include <sys/socket.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/addr.h"

#define NS_PER_S 1000000000u

uint64_t bench_ns(void);
/* Parses a number from 0 to max. "what" names it in the error message. */
uint64_t bench_number(const char *text, uint64_t max, const char *what);
struct addr bench_addr(const char *text);

/*
 * A file-backed bitmap indexed by the serial number of an update. measure.py
 * compares the client's bitmap with those of the targets.
 */
#define SERIALS_MAX (1u << 26)

struct bits {
	uint8_t *data;
};

/* Maps the file at path, or anonymous memory if path is NULL. */
void bits_open(struct bits *b, const char *path);
/* Sets a bit and returns its previous value. */
bool bits_set(struct bits *b, uint32_t serial);

/* The following helpers assume the message layout of load_msg.c. */
#define BENCH_HEAD_MAX 64 /* limit for header plus zone section */
/* Returns the offset after the zone section, or 0 if it is malformed. */
size_t bench_zone_end(const uint8_t *data, size_t len);
/* Writes a NOERROR response without a TSIG, and returns its length. */
size_t bench_write_response(const uint8_t *request, size_t zone_end,
    uint8_t *response);

#define BATCH 32

/* A batch of datagrams, each with its source or destination address. */
struct batch {
	struct mmsghdr hdrs[BATCH];
	struct iovec iov[BATCH];
	struct addr peers[BATCH];
	uint8_t *data;
};

void batch_init(struct batch *b);
uint8_t *batch_at(struct batch *b, size_t i);
size_t batch_len(const struct batch *b, size_t i); /* as received */
/* Returns the number of datagrams received; 0 on a socket error. */
size_t batch_receive(struct batch *b, int fd, size_t max, int flags);
/* Sets the length and destination (NULL if connected) of datagram i. */
void batch_put(struct batch *b, size_t i, size_t len, const struct addr *to);
/* Sends the first n datagrams. Returns the number sent. */
size_t batch_send(struct batch *b, int fd, size_t n);

#endif
