/* SPDX-License-Identifier: ISC */
/*
 * The clock, what happens when, and the network between ddns-mux and its
 * targets: the other side of src/net/sock.h and src/net/batch.h.
 */
#ifndef SIM_NET_H
#define SIM_NET_H

#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "process.h"

struct clock {
	uint64_t now_us;
	uint64_t order;
	size_t count; /* of events to come */
};

extern struct clock clock_now;

void clock_reset(void);
/* At that time, act is called with who and arg. */
void clock_at(uint64_t at_us, void (*act)(void *who, uint64_t arg), void *who,
    uint64_t arg);
/* The next event up to that time; false: the clock is there, with nothing
 * left to do. */
bool clock_step(uint64_t until_us);

/* One direction of a TCP connection. */
#define FLOW_OCTETS 16384 /* unread, before the product has to wait */
#define WRITES 16

enum flow_end { FLOW_OPEN, FLOW_CLOSED, FLOW_RESET };

struct flow {
	uint32_t written;
	uint32_t arrived; /* of those */
	uint32_t read; /* of those */
	uint32_t cut_at; /* nothing arrives behind this octet */
	uint64_t last_us; /* when the last one arrives */
	/* Times and end offsets of the most recent writes. */
	unsigned nwrites;
	struct {
		uint32_t end;
		uint64_t at_us;
	} writes[WRITES];
	enum flow_end sent_end;
	enum flow_end end; /* as the reader knows it */
	uint32_t size; /* of the ring buffer: a power of two, or 0 */
	uint8_t *data;
};

struct datagram {
	struct datagram *next;
	struct conn *conn; /* to a target, or from one; else */
	unsigned op; /* the client's message that it is */
	uint64_t sent_us;
	size_t len;
	uint8_t data[];
};

struct server;

/* A socket of the product's, and what it is connected to. */
struct conn {
	bool is_udp;
	bool is_open; /* on the product's side */
	bool is_connected;
	bool is_stalled; /* a silent link has dropped segments */
	bool is_served; /* the server is at a message */
	bool is_gone; /* on the server's side */
	int error; /* pending socket error */
	struct process *process;
	struct coroutine *waiter;
	struct server *server;
	uint64_t used_us; /* by the server */
	uint64_t sent_us; /* when what it reads was written */
	struct flow up, down;
	struct datagram *received; /* by UDP, the oldest first */
};

enum link { LINK_GOOD, LINK_SILENT, LINK_REJECTING };

struct net {
	uint64_t delay_us; /* one way, at the least */
	unsigned lost, doubled, late; /* of datagrams, percent */
	unsigned nconns;
};

extern struct net net;

#define CONNS 200000

struct conn *net_conn(unsigned i);
void net_reset(void);
/* For poll: the running thread waits for it from now on. */
short net_ready(int fd, short events);
/* The process that has them ends: what it has written may still arrive.
 * Without power the other side hears nothing of it. */
void net_abandon(const struct process *p, bool has_power);
/* The server's link is good again: what was held up arrives in time. */
void net_resume(struct server *s, uint64_t was_down_us);

/* For the server: the next whole message; its length, or 0. */
size_t net_take(struct conn *c, uint8_t *data, size_t cap);
bool net_has_message(const struct conn *c);
void net_answer(struct conn *c, const uint8_t *data, size_t len);
void net_answer_udp(struct conn *c, const uint8_t *data, size_t len);
/* The server ends it; how: FLOW_CLOSED or FLOW_RESET. */
void net_close(struct conn *c, enum flow_end how);
/* Is it a connection to this server that is in use? */
bool net_is_used(const struct conn *c, const struct server *s);
/* In the middle of what is under way, for both. */
void net_cut(struct conn *c);
/* Returns a copy that lasts until the end of the run. */
struct datagram *net_datagram(const void *data, size_t len);

#endif
