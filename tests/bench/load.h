/* SPDX-License-Identifier: ISC */
/* Internal interface of the load generator: messages and flows. */
#ifndef BENCH_LOAD_H
#define BENCH_LOAD_H

#include <poll.h>

#include "bench.h"
#include "net/stream.h"
#include "signer.h"

/* The options and state of a run. */
struct load {
	struct addr server;
	bool is_tcp;
	size_t nflows; /* sockets or connections */
	size_t outstanding; /* total of all flows; closed loop */
	uint64_t period_ns; /* between two updates; 0: closed loop */
	uint64_t duration_ns;
	uint64_t ramp_ns; /* ramp-up time of a closed loop */
	uint64_t timeout_ns;
	size_t nkeys;
	unsigned nzones;
	size_t size; /* approximate message size; 0: no padding */
	bool has_prereq;
	bool is_mixed; /* names of different lengths */
	uint32_t first; /* first serial number */
	struct bits responses;

	struct signer *keys;
	uint64_t start_ns;
	uint64_t end_ns;
	uint64_t next; /* number of updates started */
};

struct load_stats {
	uint64_t sent;
	uint64_t responses;
	uint64_t failed; /* send errors */
	uint64_t lost; /* timeouts */
	uint64_t bad; /* responses that fail TSIG verification */
	uint64_t stray; /* unmatched or late responses */
	uint64_t rcodes[16];
	uint64_t in_time; /* responses received before end_ns */
	struct bench_hist latency;
	struct bench_hist lateness; /* send delay in an open loop */
};

extern struct load_stats load_stats;

/* load_msg.c: keys are k00000. and so on, zones z0000.bench. */
void load_msg_init(const struct load *l);
size_t load_msg_write(
    const struct load *l, uint8_t *data, uint16_t id, uint32_t serial);

/* An outstanding update. */
struct slot {
	uint64_t due_ns; /* when it should have been sent */
	uint32_t serial;
	uint16_t id;
	bool is_busy;
	uint8_t mac[SIGNER_MAC_LEN];
};

/*
 * A socket or connection. An update's sequence number determines its slot and
 * message ID, so outstanding IDs are unique.
 */
struct flow {
	int fd;
	bool is_connecting;
	unsigned sent; /* on this connection */
	size_t busy;
	size_t window;
	uint64_t next_due; /* index into the send schedule */
	uint64_t oldest;
	uint64_t next;
	size_t nslots; /* power of 2, at most 65536 */
	struct slot *slots;
	struct stream_in in;
	struct stream_out out;
};

/* load_flow.c */
void flow_init(struct flow *f, const struct load *l, size_t index);
/* Releases timed-out updates and counts them as lost. */
void flow_expire(struct flow *f, const struct load *l, uint64_t now_ns);
/* Sends as many updates as the rate or the window allows. */
void flow_fill(struct flow *f, struct load *l, uint64_t now_ns);
/* Returns the time at which the next update is due. */
uint64_t flow_due_ns(const struct flow *f, const struct load *l);
void flow_ready(struct flow *f, const struct load *l, short revents);
short flow_events(const struct flow *f);

#endif
