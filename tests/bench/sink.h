/* SPDX-License-Identifier: ISC */
/* Internal interface of the sink: targets, connections, delayed responses. */
#ifndef BENCH_SINK_H
#define BENCH_SINK_H

#include "bench.h"
#include "net/stream.h"
#include "signer.h"

#define SINK_RESPONSE_MAX 256

struct sink_target {
	struct signer signer;
	struct bits got;
	int udp;
	int tcp;
	uint64_t delay_ns;
	bool is_exp; /* exponential delay with mean delay_ns */
	bool is_mute; /* never responds to updates */
	double loss;
	double rcode_share; /* fraction of responses with rcode */
	uint8_t rcode;
	/* Counters of new, duplicate, invalid and dropped updates. */
	uint64_t fresh;
	uint64_t duplicates;
	uint64_t bad;
	uint64_t lost;
};

#define SINK_TARGETS_MAX 32

struct sink_conn {
	int fd; /* -1: none */
	unsigned generation; /* incremented on close */
	struct sink_target *target;
	struct stream_in in;
	struct stream_out out;
};

#define SINK_CONNS_MAX 256

/* The destination of a response. */
struct sink_dest {
	struct sink_target *target;
	struct sink_conn *conn; /* NULL: by UDP, to peer */
	unsigned generation;
	struct addr peer;
};

struct sink_response {
	uint64_t due_ns;
	struct sink_dest dest;
	size_t len;
	uint8_t data[SINK_RESPONSE_MAX];
};

/* Adds a response to the heap of delayed responses. */
void sink_wait_put(const struct sink_response *a);
/* Removes a due response, valid until the next call. NULL if none is due. */
const struct sink_response *sink_wait_pop(uint64_t now_ns);
uint64_t sink_wait_due_ns(void); /* UINT64_MAX if the heap is empty */

/*
 * Writes the response to a request and sets the time at which it is due.
 * Returns its length, or 0 for no response.
 */
size_t sink_handle_request(struct sink_target *t, const uint8_t *data,
    size_t len, uint8_t response[SINK_RESPONSE_MAX], uint64_t *due_ns);
void sink_target_init(struct sink_target *t, char *text);
void sink_target_print(const struct sink_target *t, bool is_last);

#endif
