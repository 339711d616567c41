/* SPDX-License-Identifier: ISC */
/*
 * Declarations private to target*.c.
 * Threads: the target's thread, except as noted in struct target.
 */
#ifndef LIB_FORWARD_TARGET_INTERNAL_H
#define LIB_FORWARD_TARGET_INTERNAL_H

#include "lib/base/log.h"
#include "lib/base/thread.h"
#include "lib/forward/group.h"
#include "lib/forward/pending.h"
#include "lib/forward/target.h"
#include "lib/forward/window.h"
#include "lib/net/stream.h"

#define TARGET_ID_POOL_SIZE 64

/* Indexes into the poll array of a target's thread. */
enum { PFD_UDP, PFD_TCP, PFD_WAKEUP, TARGET_PFDS };

/* The state of the connection. target_io.c lists the transitions. */
enum tcp_state { TCP_CLOSED, TCP_CONNECTING, TCP_OPEN };

/* The TCP connection to a target. Times are those of mono_us(). */
struct target_tcp {
	int fd; /* -1: none */
	enum tcp_state state;
	bool has_connected; /* a connection has succeeded at least once */
	bool has_responded; /* on the current connection */
	bool was_idle; /* reused after being idle, with no response since */
	uint16_t next_id; /* message ID; starts at a random value, and wraps */
	uint64_t used_us; /* time of the last send or receive */
	uint64_t received_us;
	uint64_t updated_us; /* time of the last response to an UPDATE */
	uint64_t min_rtt_us; /* on this connection; UINT64_MAX at first */
	struct stream_in in;
	struct stream_out out;
};

/* The UDP socket for a target. It is connected, so the kernel drops datagrams
 * from other sources. */
struct target_udp {
	int fd; /* -1: none */
	uint64_t opened_us;
	uint64_t blocked_until_us; /* back-off after a full send buffer */
	uint8_t receive_buf[DNS_MSG_MAX];
};

/* One target in one worker. The fields are grouped by thread. */
struct target {
	/* Constant once the thread runs. */
	const struct conf *conf;
	const struct conf_target *target;
	struct addr_table *addrs;
	size_t index; /* into conf->targets and addrs */
	size_t max_inflight;
	uint64_t timeout_us; /* the target's timeout_ms */
	struct wakeup *worker_wakeup;
	const char *id_prefix;

	/* Shared between both threads. */
	struct queue jobs;
	struct queue results;
	struct wakeup wakeup;
	atomic_bool has_lost_connection;
	atomic_bool has_new_addr;
	_Atomic uint64_t invalid_us; /* see target_last_invalid_us() */
	struct target_stats stats;

	/* Used only by the worker's main thread. */
	size_t inflight;
	struct thread thread;

	/* Used only by the target's thread. */
	struct addr addr; /* to which the sockets are connected */
	uint64_t last_seen_us; /* time of the last response, even if invalid */
	uint64_t now_us;
	struct hmac *hmac;
	struct window window;
	struct group group;
	struct group_limit *group_limits; /* by index in conf->sync_zones */
	struct pending_table table;
	struct pending *pendings;
	struct target_tcp tcp;
	struct target_udp udp;
	uint64_t udp_only_until_us; /* end of the fallback to UDP */
	uint64_t reconnect_us; /* next TCP attempt during the fallback to UDP */
	uint16_t ids[TARGET_ID_POOL_SIZE];
	size_t ids_left;
	struct log_rate rates[TSTAT_COUNT];
	uint8_t send_buf[DNS_MSG_MAX];
};

/* A message to be sent, and the waiting requests that it serves. */
struct target_message {
	const struct request *req; /* that of the only member, or of a group */
	size_t nmembers;
	struct pending *members[GROUP_MEMBERS_MAX];
};

/* Fills the UDP and TCP poll entries. Returns the next deadline (mono_us), or
 * MONO_NEVER if there is none. */
uint64_t target_io_prepare_poll(struct target *target,
    struct pollfd pfd[TARGET_PFDS]);
/* Handles poll events, new jobs and timeouts, and sends queued requests. */
void target_io_process(struct target *target,
    const struct pollfd pfd[TARGET_PFDS], uint64_t now_us);
/* Closes the UDP socket, if open. */
void target_io_close_udp(struct target *target);
/* Resets the TCP connection, if open, and discards its buffered data. */
void target_io_close_tcp(struct target *target);

/* Gives the groups of all zones their initial limit. */
void target_group_reset_limits(struct target *target);
/* Returns a query in flight over TCP whose response req can share, or NULL. */
const struct pending *target_group_find_query(const struct target *target,
    const struct request *req);
/* Returns whether a waiting TCP request is a write that must stay queued,
 * because the server is working on a compatible one. */
bool target_group_must_wait(const struct target *target,
    const struct pending *pending);
/* Fills *message with a waiting TCP request, and with the later writes that can
 * form a group with it. message->req is valid until the next call. */
void target_group_gather(struct target *target, struct pending *first,
    struct target_message *message);
/* Records the time that a TCP message has taken. last is the result of
 * pending_find() for its response, which must be in last->received. */
void target_group_measure(struct target *target, const struct pending *last);

/* Refills the pool of random message IDs. */
void target_request_refill_ids(struct target *target);
/*
 * Marks pending as sent with a new ID, and writes req with a signature. The ID
 * is random over UDP (RFC 5452 9.2), and the next unused one over TCP (RFC 7766
 * 6.2.1). req is pending->req, or the group that it leads. Returns the length
 * in octets. Returns 0, after completing pending with an error, if the message
 * is too large, no unused ID is found, or libcrypto fails.
 */
size_t target_request_sign(struct target *target, struct pending *pending,
    const struct request *req, uint8_t wire[DNS_MSG_MAX]);
/*
 * Matches a response to its requests (RFC 5452 9.1) and handles it. Returns
 * false if the message is shorter than a header, or matches a request but is
 * malformed.
 */
bool target_request_handle_response(struct target *target, enum proto proto,
    const uint8_t *wire, size_t len);
/* Completes the request with OUTCOME_FAILED and counts the cause. */
void target_request_fail(struct target *target, struct pending *pending,
    enum target_counter cause);
/* Returns the key that signs req and its response; it may be "unsigned". */
const struct conf_tsig *target_request_key(const struct target *target,
    const struct request *req);
/* Increments one of the target's counters. */
void target_request_count(struct target *target, enum target_counter counter);
/* Logs a failure, rate-limited per cause. pending identifies the update, or is
 * NULL. */
void target_request_warn(struct target *target, const struct pending *pending,
    enum target_counter cause, const char *fmt, ...) PRINTF_LIKE(4, 5);

/* Returns whether req has no update records, and so is safe to retransmit. */
static inline bool
target_is_read_only(const struct request *req)
{
	return req->msg.counts[MSG_UPDATE] == 0;
}

/* Returns whether a response is valid, and has the RCODE NOERROR. */
static inline bool
target_is_success(const struct forward_response *response)
{
	return response->kind == FORWARD_VALID &&
	       response->rcode == RCODE_NOERROR;
}

#endif
