/* SPDX-License-Identifier: ISC */
/*
 * One target as a worker sees it: signs and sends what it is given, and brings
 * back one result for each.  To one target everything goes over one connection,
 * so that what is given later is carried out later.
 * Owner: the worker; target_stop before target_free.
 * Threads: the worker's main thread calls these functions. The target's own
 *   thread does all signing, verification and I/O.
 */
#ifndef TARGET_TARGET_H
#define TARGET_TARGET_H

#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "conf/conf.h"
#include "net/queue.h"
#include "request/request.h"
#include "stats/stats.h"
#include "target/aggregate.h"
#include "target/forward.h"

struct target;

/* in and answer are lent until the result for the same slot has come back. */
struct target_job {
	const struct request *req; /* NULL: give up the job of this slot */
	uint32_t slot;
	uint64_t start_us;
	uint8_t *response; /* DNS_MSG_MAX octets for the answer, or NULL */
};

struct target_result {
	uint32_t slot;
	struct outcome outcome;
	struct forward_response
	    received; /* the last answer that came, counted or not */
	size_t response_len; /* octets in answer, of an authentic one */
	bool is_unreachable; /* no connection, or a timeout with no response at
				all */
};

struct target_setup {
	const struct conf *conf;
	size_t index; /* of conf->targets */
	size_t max_inflight; /* jobs not returned, at the most */
	struct wakeup *worker_wakeup;
	const char *id_prefix; /* of IDs of updates, for the log */
};

/* NULL if memory, descriptors or the HMAC can't be had. */
struct target *target_new(const struct target_setup *setup);
bool target_start(struct target *t);
/* Returns when the thread has ended; what it still held is lost. */
void target_stop(struct target *t);
void target_free(struct target *t);

/* Queues a job for the target's thread. At most max_inflight jobs may be
 * outstanding. */
void target_submit(struct target *t, const struct target_job *job);
/* The slot is needed: its job ends as if its time was over. */
void target_cancel(struct target *t, uint32_t slot);
bool target_next_result(struct target *t, struct target_result *result);
bool target_has_result(struct target *t);

/* One more, from any thread. */
void target_count(struct target *t, enum target_counter s);
/* What it has counted so far. */
void target_read_values(struct target *t, struct target_values *v);

/* Wakes the target's thread if jobs are queued. */
void target_flush(struct target *t);
/* Returns since when the results show the target as down (mono_us), or 0. */
uint64_t target_down_since_us(const struct target *t);
/* Returns whether a connection was lost since the last call. The server may
 * have been restarted with other data. */
bool target_test_and_clear_lost(struct target *t);

#endif
