/* SPDX-License-Identifier: ISC */
/*
 * The simulated clock, event queue, and network between ddns-mux and its
 * targets. Implements src/lib/net/sock.h and src/lib/net/dgram.h.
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
	size_t count; /* number of scheduled events */
};

extern struct clock clock_now;

void clock_reset(void);
/* Schedules the call act(who, arg). */
void clock_at(uint64_t at_us, void (*act)(void *who, uint64_t arg), void *who,
    uint64_t arg);
/*
 * Runs the next event due by until_us. If there is none, advances the clock to
 * until_us and returns false.
 */
bool clock_step(uint64_t until_us);

/* One direction of a TCP connection. */
#define FLOW_CAPACITY 16384 /* unread bytes at which writes block */
#define WRITES 16

enum flow_end { FLOW_OPEN, FLOW_CLOSED, FLOW_RESET };

struct flow {
	uint32_t written;
	uint32_t arrived; /* bytes delivered */
	uint32_t read; /* bytes read */
	uint32_t cut_at; /* data after this offset is lost */
	uint64_t last_us; /* arrival time of the last segment */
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
	struct conn *conn; /* set for traffic to or from a target */
	unsigned op; /* otherwise, the client's request */
	uint64_t sent_us;
	size_t len;
	uint8_t data[];
};

struct server;

/* A socket of the product and its connection to a server. */
struct conn {
	bool is_udp;
	bool is_open; /* on the product's side */
	bool is_connected;
	bool is_stalled; /* a silent link has dropped segments */
	bool is_served; /* the server is processing a message */
	bool is_gone; /* on the server's side */
	int error; /* pending socket error */
	struct process *process;
	struct coroutine *waiter;
	struct server *server;
	uint64_t used_us; /* by the server */
	uint64_t sent_us; /* send time of the message being read */
	struct flow up, down;
	struct datagram *received; /* by UDP, the oldest first */
};

enum link { LINK_GOOD, LINK_SILENT, LINK_REJECTING };

struct net {
	uint64_t delay_us; /* minimum one-way delay */
	unsigned lost, duplicated, late; /* of datagrams, percent */
	unsigned nconns;
};

extern struct net net;

#define CONNS 200000

struct conn *net_conn(unsigned i);
void net_reset(void);
/* Returns the ready events and registers the running thread for wakeup. */
short net_ready(int fd, short events);
/*
 * Closes the sockets of an exiting process; sent data may still arrive. After a
 * power loss the peers are not notified.
 */
void net_abandon(const struct process *p, bool has_power);
/* Delivers stalled data after the server's link has recovered. */
void net_resume(struct server *s, uint64_t was_down_us);

/* Reads the server's next complete message. Returns its length, or 0. */
size_t net_read_message(struct conn *c, uint8_t *data, size_t cap);
bool net_has_message(const struct conn *c);
void net_answer(struct conn *c, const uint8_t *data, size_t len);
void net_answer_udp(struct conn *c, const uint8_t *data, size_t len);
/* Closes the server's side; how is FLOW_CLOSED or FLOW_RESET. */
void net_close(struct conn *c, enum flow_end how);
/* Returns true if c is an active connection to the server. */
bool net_is_used(const struct conn *c, const struct server *s);
/* Breaks a connection in mid-stream, for both sides. */
void net_cut(struct conn *c);
/* Returns a copy that lasts until the end of the run. */
struct datagram *net_datagram(const void *data, size_t len);

#endif
