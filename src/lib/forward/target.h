/* SPDX-License-Identifier: ISC */
/*
 * The worker's interface to one target: signs and sends requests, and returns
 * one result for each. TCP requests are pipelined on one connection. They keep
 * their order, except that guarded writes are grouped (lib/forward/group.h).
 * Ownership: the worker. Threads: its main thread calls these functions. The
 * target's own thread does all signing, verification and I/O.
 */
#ifndef LIB_FORWARD_TARGET_H
#define LIB_FORWARD_TARGET_H

#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/conf/conf.h"
#include "lib/counters/counters.h"
#include "lib/forward/addr_table.h"
#include "lib/forward/aggregate.h"
#include "lib/forward/forward.h"
#include "lib/forward/pending.h"
#include "lib/net/queue.h"
#include "lib/net/wakeup.h"
#include "lib/request/request.h"

/* The thread, sockets and outstanding jobs of one target in one worker. */
struct target;

/* A request to send. req and response must stay valid until
 * target_next_result() has returned the result with the same job_id. */
struct target_job {
	const struct request *req;
	struct job_id job_id;
	uint64_t start_us; /* time of submission (mono_us) */
	uint8_t *response; /* DNS_MSG_MAX bytes for the response, or NULL */
	bool is_cancellation; /* set only by target_cancel(), with job_id */
};

/* The result of a job; job_id is that of its struct target_job. */
struct target_result {
	struct job_id job_id;
	struct outcome outcome;
	struct forward_response received; /* last response, even if invalid */
	size_t response_len; /* length of the authenticated response, or 0 */
	bool is_unreachable; /* connecting failed, or the target is silent */
};

/* The parameters of target_new(). */
struct target_setup {
	const struct conf *conf;
	struct addr_table *addrs;
	size_t index; /* into conf->targets */
	size_t max_inflight; /* maximum number of outstanding jobs */
	struct wakeup *worker_wakeup;
	const char *id_prefix; /* prefix of update IDs in the log */
};

/*
 * Creates a target; what setup points to must outlive it. Returns NULL if
 * memory, descriptors or the HMAC algorithm are unavailable. Only the last of
 * these causes is logged.
 */
struct target *target_new(const struct target_setup *setup);
/* Starts the target's thread. Returns false and sets errno on failure. */
bool target_start(struct target *target);
/* Stops the target's thread, and waits for it to exit. Outstanding jobs get no
 * result. */
void target_stop(struct target *target);
/* Closes the sockets of a stopped target and frees it. target may be NULL. */
void target_free(struct target *target);

/*
 * Queues a job for the target's thread, which signs and sends it (RFC 2136 6,
 * RFC 8945 5.5). Call target_flush() to wake the thread. Any failure is
 * reported in the job's result. At most max_inflight jobs may be outstanding.
 */
void target_submit(struct target *target, const struct target_job *job);
/* Makes the job with this ID time out early. It still returns a result. Has no
 * effect if the job has already finished. */
void target_cancel(struct target *target, struct job_id job_id);
/* Dequeues a result into *result. Returns false if there is none. */
bool target_next_result(struct target *target, struct target_result *result);
/* Returns whether a result or a lost connection is waiting to be handled. */
bool target_has_result(struct target *target);

/* Makes the target's thread adopt the address in the addr_table. Requests that
 * were sent to the previous address fail. */
void target_change_addr(struct target *target);

/* Copies the target's counters and gauges into values. The gauges that the
 * parent sets are unchanged. */
void target_read_values(struct target *target, struct target_values *values);

/* Wakes the target's thread if jobs are queued. */
void target_flush(struct target *target);
/* Returns whether a connection was lost since the last call. The server may
 * have been restarted with other data. */
bool target_test_and_clear_lost(struct target *target);
/* Returns when a request last got an invalid response (mono_us), or 0 if none
 * has. Over UDP, its result follows only after timeout_ms. */
uint64_t target_last_invalid_us(struct target *target);

#endif
