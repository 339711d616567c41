/* SPDX-License-Identifier: ISC */
/* Internal interface of the load generator: messages and flows. */
#ifndef BENCH_LOAD_H
#define BENCH_LOAD_H

#include "bench.h"
#include "signer.h"

#define LOAD_FLOWS 4
/* Per flow. Large enough that one delayed response does not block later
 * updates, and a divisor of the number of message IDs. */
#define LOAD_SLOTS 8192

/* The options and state of a run. */
struct load {
	struct addr server;
	size_t outstanding; /* total of all flows */
	uint64_t duration_ns;
	unsigned nzones;
	uint32_t first; /* first serial number */
	struct bits responses;

	struct signer key;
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
};

extern struct load_stats load_stats;

/* load_msg.c: the zones are z0000.bench. and so on. */
void load_msg_init(void);
size_t load_msg_write(const struct load *l, uint8_t *data, uint16_t id,
    uint32_t serial);

/* An outstanding update. */
struct slot {
	uint64_t sent_ns;
	uint32_t serial;
	uint16_t id;
	bool is_busy;
	uint8_t mac[SIGNER_MAC_LEN];
};

/*
 * A UDP socket. An update's sequence number determines its slot and message
 * ID, so outstanding IDs are unique.
 */
struct flow {
	int fd;
	size_t busy;
	size_t window;
	uint64_t oldest;
	uint64_t next;
	struct slot slots[LOAD_SLOTS];
};

/* load_flow.c */
void flow_init(struct flow *f, const struct load *l, size_t index);
/* Releases timed-out updates and counts them as lost. */
void flow_expire(struct flow *f, uint64_t now_ns);
/* Sends as many updates as the window allows. */
void flow_fill(struct flow *f, struct load *l, uint64_t now_ns);
/* Verifies and counts the responses that have arrived. */
void flow_receive(struct flow *f, struct load *l);

#endif
