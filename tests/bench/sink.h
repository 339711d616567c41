/* SPDX-License-Identifier: ISC */
/* Internal interface of the sink: targets and connections. */
#ifndef BENCH_SINK_H
#define BENCH_SINK_H

#include "bench.h"
#include "lib/net/stream.h"
#include "signer.h"

#define SINK_RESPONSE_MAX 256

struct sink_target {
	struct signer signer;
	struct bits got;
	int udp;
	int tcp;
	/* Counters of new, duplicate and invalid updates. */
	uint64_t fresh;
	uint64_t duplicates;
	uint64_t bad;
};

#define SINK_TARGETS_MAX 32

struct sink_conn {
	int fd; /* -1: none */
	struct sink_target *target;
	struct stream_in in;
	struct stream_out out;
};

#define SINK_CONNS_MAX 256

/* Writes the response to a request. Returns its length, or 0 for none. */
size_t sink_handle_request(struct sink_target *t, const uint8_t *data,
    size_t len, uint8_t response[SINK_RESPONSE_MAX]);
/* Initialises a target from an operand of the form "key,file". */
void sink_target_init(struct sink_target *t, char *text);
void sink_target_print(const struct sink_target *t, bool is_last);

#endif
