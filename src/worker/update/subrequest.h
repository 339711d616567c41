/* SPDX-License-Identifier: ISC */
/*
 * The requests that an update causes at one target: builds them, submits them
 * as jobs (lib/forward/target.h), and stores the results of reads. updater.c
 * decides when. A target works off its requests in order, so each client key
 * may have only acl_max_records() records in flight there, plus those of the
 * request that reaches this limit. Times are those of mono_us().
 *
 * Ownership: the updater. Threads: the worker's main thread.
 */
#ifndef WORKER_UPDATE_SUBREQUEST_H
#define WORKER_UPDATE_SUBREQUEST_H

#include "worker/update/updater.h"

/* What a request does. A read consists of the first three, in this order. */
enum subrequest_kind {
	SUBREQUEST_MARKER,
	SUBREQUEST_STAMP, /* one for each name */
	SUBREQUEST_DRY_RUN, /* if the update has prerequisites */
	SUBREQUEST_WRITE
};

/* A job at one target. */
struct subrequest {
	struct subrequest *next_free;
	struct update *update; /* may be reused before a read returns */
	uint64_t round;
	enum subrequest_kind kind;
	struct txn_name *name; /* whose stamp is queried, or NULL */
	size_t nrecords; /* of the client's records; at least 1 */
	size_t *key_records; /* the element of pool.records that counts them */
};

/* The preallocated subrequests of all targets. */
struct subrequest_pool {
	const struct updater_setup *setup;
	size_t nrequests; /* per target */
	struct subrequest *requests;
	struct subrequest *free[CONF_TARGETS_MAX];
	size_t *records; /* in flight, by client key and then by target */
	struct message *messages; /* parallel to requests; only for sync */
};

/* Returns how many jobs an updater may have outstanding at one target. */
size_t subrequest_limit(const struct conf *conf);
/*
 * Allocates the jobs of each target in a zeroed pool; setup must outlive it.
 * Returns false if out of memory. Call subrequest_pool_free() in either case.
 */
bool subrequest_pool_init(struct subrequest_pool *pool,
    const struct updater_setup *setup);
/* Frees what subrequest_pool_init() allocated. */
void subrequest_pool_free(struct subrequest_pool *pool);

/* Returns whether the update can submit a request to target t. */
bool subrequest_is_available(const struct subrequest_pool *pool,
    const struct update *update, size_t t);
/*
 * Submits the next request of an update's read to target t, which requires
 * subrequest_is_available(). A dry run that is too large for a message gets the
 * result REFUSED at once, and sets update->cause.
 */
void subrequest_submit_read(struct subrequest_pool *pool, struct update *update,
    size_t t, uint64_t now_us);
/*
 * Submits the client's update to target t (RFC 2136 6), which requires
 * subrequest_is_available(). In a synced zone it has guards and stamps. If they
 * do not fit, it gets the result REFUSED at once, and sets update->cause.
 */
void subrequest_submit_write(struct subrequest_pool *pool,
    struct update *update, size_t t, uint64_t now_us);

/* Frees the subrequest of a job that has returned its result. Returns it; it
 * stays valid until the next submission. */
const struct subrequest *subrequest_release(struct subrequest_pool *pool,
    size_t t, struct job_id job_id);
/* Stores the result of a read's request, unless that read has ended. */
void subrequest_store_read(const struct subrequest_pool *pool,
    const struct subrequest *subrequest, size_t t,
    const struct target_result *result);

#endif
