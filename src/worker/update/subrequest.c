/* SPDX-License-Identifier: ISC */
#include "worker/update/subrequest.h"

#include <assert.h>
#include <stdlib.h>

#include "lib/request/acl.h"

/* The message of a request for a synced zone. A response replaces its query. */
struct message {
	struct request parsed;
	uint8_t buf[DNS_MSG_MAX];
};

/* The result of a message that cannot be built. */
static const struct outcome too_large = {
    .class = OUTCOME_REFUSED, .rcode = RCODE_REFUSED, .cause = TSTAT_TOO_LARGE};

bool
subrequest_pool_init(struct subrequest_pool *pool,
    const struct updater_setup *setup, size_t nrequests)
{
	size_t i = nrequests * setup->conf->ntargets;

	pool->setup = setup;
	pool->nrequests = nrequests;
	pool->requests = calloc(i, sizeof(*pool->requests));
	pool->records = calloc(setup->conf->nclients,
	    setup->conf->ntargets * sizeof(*pool->records));
	if (pool->requests == NULL || pool->records == NULL)
		return false;
	if (setup->conf->sync_zones.count > 0) {
		/* Untouched pages use no memory. */
		pool->messages = calloc(i, sizeof(*pool->messages));
		if (pool->messages == NULL)
			return false;
	}
	while (i-- > 0) {
		pool->requests[i].next_free = pool->free[i / nrequests];
		pool->free[i / nrequests] = &pool->requests[i];
	}
	return true;
}

void
subrequest_pool_free(struct subrequest_pool *pool)
{
	free(pool->requests);
	free(pool->records);
	free(pool->messages);
}

/* Returns the counter of the records that the update's key has at a target. */
static size_t *
key_records(
    const struct subrequest_pool *pool, const struct update *u, size_t t)
{
	return &pool->records[u->key * pool->setup->conf->ntargets + t];
}

/* Returns how many records a request counts as. Guards and stamps are ignored:
 * there are at most two for each record. */
static size_t
count_records(const struct update *u, enum subrequest_kind kind)
{
	size_t count = 0;

	if (kind == SUBREQUEST_DRY_RUN)
		count = u->req->msg.counts[MSG_PREREQ];
	else if (kind == SUBREQUEST_WRITE)
		count = update_count_records(&u->req->msg);
	return count > 0 ? count : 1;
}

bool
subrequest_is_available(
    const struct subrequest_pool *pool, const struct update *u, size_t t)
{
	return pool->free[t] != NULL &&
	       *key_records(pool, u, t) <
		   acl_max_records(pool->setup->conf, u->req->client);
}

/* Returns the buffer of a request for a synced zone. */
static struct message *
message_of(const struct subrequest_pool *pool, const struct subrequest *r)
{
	return &pool->messages[r - pool->requests];
}

/* Submits a target's first free subrequest. Returns the ID of its job. */
static uint32_t
submit_job(struct subrequest_pool *pool, struct update *u, size_t t,
    const struct request *req, uint8_t *response, uint64_t now_us)
{
	struct subrequest *r = pool->free[t];
	size_t number = (size_t)(r - pool->requests) % pool->nrequests;
	struct target_job job = {.req = req,
	    .job_id = pool->setup->first_job_id + (uint32_t)number,
	    .start_us = now_us,
	    .response = response};

	r->update = u;
	r->round = u->round;
	r->nrecords = count_records(u, r->kind);
	r->key_records = key_records(pool, u, t);
	*r->key_records += r->nrecords;
	pool->free[t] = r->next_free;
	target_submit(pool->setup->targets[t], &job);
	return job.job_id;
}

/* Counts the result of one of a read's requests. */
static void
count_read_result(struct update *u, size_t t)
{
	struct update_target *ut = &u->targets[t];

	assert(u->state == UPDATE_READING && ut->nresults < ut->nsubmitted);
	if (++ut->nresults == txn_count_requests(&u->txn))
		ut->progress = PROGRESS_DONE;
}

void
subrequest_submit_read(
    struct subrequest_pool *pool, struct update *u, size_t t, uint64_t now_us)
{
	struct update_target *ut = &u->targets[t];
	struct subrequest *r = pool->free[t];
	struct message *m = message_of(pool, r);

	r->name = NULL;
	if (ut->nsubmitted == 0) {
		r->kind = SUBREQUEST_MARKER;
	} else if (ut->next != NULL) {
		r->kind = SUBREQUEST_STAMP;
		r->name = ut->next;
		ut->next = r->name->next;
	} else {
		r->kind = SUBREQUEST_DRY_RUN;
	}
	if (++ut->nsubmitted == txn_count_requests(&u->txn))
		ut->progress = PROGRESS_SENT;

	if (r->kind != SUBREQUEST_DRY_RUN) {
		txn_build_query(&u->txn, r->name, m->buf, &m->parsed);
		(void)submit_job(pool, u, t, &m->parsed, m->buf, now_us);
	} else if (txn_build_dry_run(&u->txn, t, m->buf, &m->parsed)) {
		(void)submit_job(pool, u, t, &m->parsed, NULL, now_us);
	} else {
		u->cause = STAT_SYNC_TOO_LARGE;
		txn_store_dry_run(&u->txn, t, &too_large);
		count_read_result(u, t);
	}
}

void
subrequest_submit_write(
    struct subrequest_pool *pool, struct update *u, size_t t, uint64_t now_us)
{
	struct update_target *ut = &u->targets[t];
	struct subrequest *r = pool->free[t];
	const struct request *req = u->req;

	assert(!targets_contain(u->writing, t));
	if (u->zone != NULL) {
		struct message *m = message_of(pool, r);

		if (!txn_build_update(&u->txn, t, m->buf, &m->parsed)) {
			ut->progress = PROGRESS_DONE;
			u->cause = STAT_SYNC_TOO_LARGE;
			fanout_store(&u->fanout, t, &too_large);
			return;
		}
		req = &m->parsed;
	}
	r->kind = SUBREQUEST_WRITE;
	ut->progress = PROGRESS_SENT;
	ut->write_job_id = submit_job(pool, u, t, req, NULL, now_us);
	u->writing |= target_bit(t);
}

const struct subrequest *
subrequest_release(struct subrequest_pool *pool, size_t t, uint32_t job_id)
{
	size_t number = job_id - pool->setup->first_job_id;
	struct subrequest *r = &pool->requests[t * pool->nrequests + number];

	assert(number < pool->nrequests);
	assert(*r->key_records >= r->nrecords);
	*r->key_records -= r->nrecords;
	r->next_free = pool->free[t];
	pool->free[t] = r;
	return r;
}

void
subrequest_store_read(const struct subrequest_pool *pool,
    const struct subrequest *r, size_t t, const struct target_result *result)
{
	struct update *u = r->update;

	if (r->round != u->round)
		return;
	if (r->kind == SUBREQUEST_DRY_RUN) {
		txn_store_dry_run(&u->txn, t, &result->outcome);
	} else {
		txn_store_response(&u->txn, r->name, t,
		    message_of(pool, r)->buf, result->response_len);
		u->targets[t].nread++;
	}
	count_read_result(u, t);
}
