/* SPDX-License-Identifier: ISC */
#include "worker/update/subrequest.h"

#include <assert.h>
#include <stdlib.h>

#include "lib/request/acl.h"

/* Jobs per target: one per update and some for reads, up to a number beyond
 * which they would only wait for the target's window. */
#define REQUESTS_EXTRA 64
#define REQUESTS_MAX 512

/* The message of a request for a synced zone. A response replaces its query. */
struct message {
	struct request parsed;
	uint8_t buf[DNS_MSG_MAX];
};

/* The result of a message that cannot be built. */
static const struct outcome too_large = {
    .class = OUTCOME_REFUSED, .rcode = RCODE_REFUSED, .cause = TSTAT_TOO_LARGE};

size_t
subrequest_limit(const struct conf *conf)
{
	size_t wanted = (size_t)conf->max_inflight_updates + REQUESTS_EXTRA;

	return wanted < REQUESTS_MAX ? wanted : REQUESTS_MAX;
}

bool
subrequest_pool_init(struct subrequest_pool *pool,
    const struct updater_setup *setup)
{
	size_t nrequests = subrequest_limit(setup->conf);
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
key_records(const struct subrequest_pool *pool, const struct update *update,
    size_t t)
{
	return &pool->records[update->key * pool->setup->conf->ntargets + t];
}

/* Returns how many records a request counts as. Guards and stamps are ignored:
 * there are at most three for each record. */
static size_t
count_records(const struct update *update, enum subrequest_kind kind)
{
	const struct request *req = update->req;
	size_t count = 0;

	if (kind == SUBREQUEST_DRY_RUN)
		count = req->msg.counts[MSG_PREREQ] - req->nlease_guards;
	else if (kind == SUBREQUEST_WRITE)
		count = update_count_records(&req->msg) - req->nlease_guards;
	/* A query has no records, but a flood of them delays other keys too. */
	return count > 0 ? count : 1;
}

bool
subrequest_is_available(const struct subrequest_pool *pool,
    const struct update *update, size_t t)
{
	/* Hold a key's flood back here, where other keys can pass it. */
	return pool->free[t] != NULL &&
	       *key_records(pool, update, t) <
		   acl_max_records(pool->setup->conf, update->req->client);
}

/* Returns the buffer of a request for a synced zone. */
static struct message *
message_of(const struct subrequest_pool *pool,
    const struct subrequest *subrequest)
{
	return &pool->messages[subrequest - pool->requests];
}

/* Submits a target's first free subrequest. Returns the ID of its job. */
static struct job_id
submit_job(struct subrequest_pool *pool, struct update *update, size_t t,
    const struct request *req, uint8_t *response, uint64_t now_us)
{
	struct subrequest *subrequest = pool->free[t];
	size_t number = (size_t)(subrequest - pool->requests) % pool->nrequests;
	struct target_job job = {.req = req,
	    .job_id = {JOB_UPDATE, (uint32_t)number},
	    .start_us = now_us,
	    .response = response};

	subrequest->update = update;
	subrequest->round = update->round;
	subrequest->nrecords = count_records(update, subrequest->kind);
	subrequest->key_records = key_records(pool, update, t);
	*subrequest->key_records += subrequest->nrecords;
	pool->free[t] = subrequest->next_free;
	target_submit(pool->setup->targets[t], &job);
	return job.job_id;
}

/* Counts the result of one of a read's requests. */
static void
count_read_result(struct update *update, size_t t)
{
	struct update_target *target = &update->targets[t];

	assert(update->state == UPDATE_READING &&
	       target->nresults < target->nsubmitted);
	if (++target->nresults == txn_count_requests(&update->txn))
		target->progress = PROGRESS_DONE;
}

void
subrequest_submit_read(struct subrequest_pool *pool, struct update *update,
    size_t t, uint64_t now_us)
{
	struct update_target *target = &update->targets[t];
	struct subrequest *subrequest = pool->free[t];
	struct message *message = message_of(pool, subrequest);

	subrequest->name = NULL;
	/*
	 * Query the marker first. Suppose that a wildcard answers for a stamp,
	 * and a pass then creates the marker: the stamp would seem malformed.
	 * Test: test_marker_is_read_first.
	 */
	if (target->nsubmitted == 0) {
		subrequest->kind = SUBREQUEST_MARKER;
	} else if (target->next != NULL) {
		subrequest->kind = SUBREQUEST_STAMP;
		subrequest->name = target->next;
		target->next = subrequest->name->next;
	} else {
		subrequest->kind = SUBREQUEST_DRY_RUN;
	}
	if (++target->nsubmitted == txn_count_requests(&update->txn))
		target->progress = PROGRESS_SENT;

	if (subrequest->kind != SUBREQUEST_DRY_RUN) {
		txn_build_query(&update->txn, subrequest->name, message->buf,
		    &message->parsed);
		(void)submit_job(pool, update, t, &message->parsed,
		    message->buf, now_us);
	} else if (txn_build_dry_run(&update->txn, t, message->buf,
		       &message->parsed)) {
		(void)submit_job(pool, update, t, &message->parsed, NULL,
		    now_us);
	} else {
		/* Supply the result of a dry run that is too large to send. */
		update->cause = STAT_SYNC_TOO_LARGE;
		txn_store_dry_run(&update->txn, t, &too_large);
		count_read_result(update, t);
	}
}

void
subrequest_submit_write(struct subrequest_pool *pool, struct update *update,
    size_t t, uint64_t now_us)
{
	struct update_target *target = &update->targets[t];
	struct subrequest *subrequest = pool->free[t];
	const struct request *req = update->req;

	assert(!targets_contain(update->writing, t));
	if (update->zone != NULL) {
		struct message *message = message_of(pool, subrequest);

		if (!txn_build_update(&update->txn, t, message->buf,
			&message->parsed)) {
			target->progress = PROGRESS_DONE;
			/*
			 * Refuse an update that is too large with its guards,
			 * since several messages would not be atomic.
			 */
			update->cause = STAT_SYNC_TOO_LARGE;
			fanout_store(&update->fanout, t, &too_large);
			return;
		}
		req = &message->parsed;
	}
	subrequest->kind = SUBREQUEST_WRITE;
	target->progress = PROGRESS_SENT;
	target->write_job_id = submit_job(pool, update, t, req, NULL, now_us);
	targets_add(&update->writing, t);
}

const struct subrequest *
subrequest_release(struct subrequest_pool *pool, size_t t, struct job_id job_id)
{
	size_t number = job_id.number;
	struct subrequest *subrequest =
	    &pool->requests[t * pool->nrequests + number];

	assert(number < pool->nrequests);
	assert(*subrequest->key_records >= subrequest->nrecords);
	*subrequest->key_records -= subrequest->nrecords;
	subrequest->next_free = pool->free[t];
	pool->free[t] = subrequest;
	return subrequest;
}

void
subrequest_store_read(const struct subrequest_pool *pool,
    const struct subrequest *subrequest, size_t t,
    const struct target_result *result)
{
	struct update *update = subrequest->update;

	/* Ignore a late response, whose slot may serve another read by now. */
	if (subrequest->round != update->round)
		return;
	if (subrequest->kind == SUBREQUEST_DRY_RUN) {
		txn_store_dry_run(&update->txn, t, &result->outcome);
	} else {
		txn_store_response(&update->txn, subrequest->name, t,
		    message_of(pool, subrequest)->buf, result->response_len);
		update->targets[t].nread++;
		if (aggregate_is_timeout(&result->outcome))
			targets_add(&update->slow, t);
	}
	count_read_result(update, t);
}
