/* SPDX-License-Identifier: ISC */
/*
 * The inside of a target: target*.c only.
 * Threads: the target's own, but for the queues, the bell and
 *   stats.
 */
#ifndef TARGET_TARGET_INTERNAL_H
#define TARGET_TARGET_INTERNAL_H

#include "base/log.h"
#include "base/thread.h"
#include "net/batch.h"
#include "net/stream.h"
#include "target/pending.h"
#include "target/target.h"
#include "target/window.h"

#define TARGET_ID_POOL_SIZE 64

enum { PFD_UDP, PFD_TCP, PFD_WAKEUP, TARGET_PFDS };

enum tcp_state { TCP_CLOSED, TCP_CONNECTING, TCP_OPEN };

struct target_tcp {
	int fd; /* -1: none */
	enum tcp_state state;
	bool has_connected; /* the target has taken a connection once */
	bool has_responded; /* since it was opened */
	bool was_idle; /* until it was used for what is awaited now */
	uint64_t used_us; /* the last time that anything was sent or received */
	uint64_t received_us;
	struct stream_in in;
	struct stream_out out;
};

/* A connected socket, so that the kernel drops what others send. */
struct target_udp {
	int fd; /* -1: none */
	uint64_t opened_us;
	uint64_t blocked_until_us; /* the system had no room */
	struct batch_out out; /* not sent yet, */
	struct pending *out_pending[BATCH_MAX]; /* of these copies */
	struct batch_in in;
};

struct target {
	/* Constant once the thread runs. */
	const struct conf *conf;
	const struct conf_target *target;
	size_t max_inflight;
	uint64_t timeout_us; /* for an answer */
	uint64_t client_timeout_us; /* of clients */
	struct wakeup *worker_wakeup;
	const char *id_prefix;

	/* Shared. */
	struct queue jobs;
	struct queue results;
	struct wakeup wakeup;
	atomic_bool has_lost_connection;
	struct target_stats stats;

	/* The worker's. */
	size_t inflight;
	uint64_t down_since_us;
	struct thread thread;

	/* The thread's. */
	uint64_t last_seen_us; /* last response, authentic or not */
	uint64_t now_us;
	struct hmac *hmac;
	struct window window;
	struct pending_table table;
	struct pending *pendings;
	struct pending_bucket *buckets;
	struct target_tcp tcp;
	struct target_udp udp;
	uint64_t
	    udp_only_until_us; /* answers by UDP, and takes no connection */
	uint64_t reconnect_us; /* when to see whether it takes one now */
	uint16_t ids[TARGET_ID_POOL_SIZE];
	size_t ids_left;
	struct log_rate rates[TSTAT_COUNT];
	uint8_t send_buf[DNS_MSG_MAX];
};

/* target_io.c */
/* What to wait for, returning until when at the most. */
uint64_t target_io_prepare_poll(
    struct target *t, struct pollfd pfd[TARGET_PFDS]);
/* All that is to be done; pfd: what poll has found. */
void target_io_process(
    struct target *t, const struct pollfd pfd[TARGET_PFDS], uint64_t now_us);
void target_udp_close(struct target *t);
void target_tcp_close(struct target *t);

/* target_request.c: a copy from its ID to its outcome. */
void target_request_refill_ids(struct target *t);
/* Signs it with a fresh random ID; 0 after having ended it. */
size_t target_request_sign(
    struct target *t, struct pending *p, uint8_t wire[DNS_MSG_MAX]);
/* Octets that came by this protocol; false: no name server sends such. */
bool target_request_handle_response(
    struct target *t, enum proto proto, const uint8_t *wire, size_t len);
/* Ends it without a verdict, and counts why. */
void target_request_fail(
    struct target *t, struct pending *p, enum target_counter cause);
/* A client's answer, with that RCODE after so long. */
void target_count_response(struct target *t, unsigned rcode, uint64_t us);
/* A line in the log, as often as the cause's rate allows. p: of which
 * update, or NULL. */
void target_warn(struct target *t, const struct pending *p,
    enum target_counter cause, const char *fmt, ...) PRINTF_LIKE(4, 5);

/* It changes nothing, whatever becomes of it. */
static inline bool
target_is_read_only(const struct request *req)
{
	return req->msg.counts[MSG_UPDATE] == 0;
}

#endif
