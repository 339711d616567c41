/* SPDX-License-Identifier: ISC */
/* A target's life cycle, its job and result queues, and its thread's loop. */
#include "lib/target/target_internal.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/base/mono.h"
#include "lib/net/sock.h"

static bool
allocate(struct target *t)
{
	size_t nbuckets = 16;

	while (nbuckets < 2 * t->max_inflight)
		nbuckets *= 2;
	t->pendings = calloc(t->max_inflight, sizeof(*t->pendings));
	t->buckets = calloc(nbuckets, sizeof(*t->buckets));
	t->tcp.in.cap = STREAM_FRAME_MAX;
	t->tcp.out.cap = 2 * STREAM_FRAME_MAX;
	t->tcp.in.buf = malloc(t->tcp.in.cap);
	t->tcp.out.buf = malloc(t->tcp.out.cap);
	if (t->pendings == NULL || t->buckets == NULL ||
	    t->tcp.in.buf == NULL || t->tcp.out.buf == NULL)
		return false;
	pending_init(
	    &t->table, t->pendings, t->max_inflight, t->buckets, nbuckets);
	/* Per ID: a job, its cancellation, and a stale cancellation. */
	return queue_init(
		   &t->jobs, 3 * t->max_inflight, sizeof(struct target_job)) &&
	       queue_init(&t->results, t->max_inflight,
		   sizeof(struct target_result)) &&
	       wakeup_init(&t->wakeup);
}

struct target *
target_new(const struct target_setup *setup)
{
	const struct conf_target *target = &setup->conf->targets[setup->index];
	struct target *t = calloc(1, sizeof(*t));
	bool has_hmac;

	if (t == NULL)
		return NULL;
	t->conf = setup->conf;
	t->target = target;
	t->addrs = setup->addrs;
	t->index = setup->index;
	t->addr = addr_table_get(t->addrs, t->index);
	t->max_inflight = setup->max_inflight;
	window_init(&t->window, (unsigned)(WINDOW_MAX / setup->conf->workers));
	t->timeout_us = (uint64_t)target->timeout_ms * 1000;
	t->client_timeout_us = (uint64_t)setup->conf->client_deadline_ms * 1000;
	t->worker_wakeup = setup->worker_wakeup;
	t->id_prefix = setup->id_prefix;
	t->udp.fd = t->tcp.fd = -1;
	t->wakeup.fds[0] = t->wakeup.fds[1] = -1;
	/* The first arc4random call allocates, and aborts if out of memory.
	 * Make that call at start-up rather than during an update. */
	target_request_refill_ids(t);
	has_hmac = conf_tsig_hmac(&target->tsig, &t->hmac);
	if (!has_hmac) {
		log_error("target %s: libcrypto cannot provide %s; "
			  "choose another algorithm",
		    target->name, target->tsig.alg->text);
		errno = ENOTSUP;
	}
	if (!has_hmac || !allocate(t)) {
		target_free(t);
		return NULL;
	}
	return t;
}

void
target_free(struct target *t)
{
	if (t == NULL)
		return;
	target_io_close_udp(t);
	target_io_close_tcp(t);
	hmac_free(t->hmac);
	queue_free(&t->jobs);
	queue_free(&t->results);
	wakeup_free(&t->wakeup);
	free(t->pendings);
	free(t->buckets);
	free(t->tcp.in.buf);
	free(t->tcp.out.buf);
	free(t);
}

void
target_submit(struct target *t, const struct target_job *job)
{
	t->inflight += queue_push(&t->jobs, job);
}

void
target_cancel(struct target *t, uint32_t job_id)
{
	struct target_job job = {.job_id = job_id};

	(void)queue_push(&t->jobs, &job);
}

bool
target_next_result(struct target *t, struct target_result *result)
{
	if (!queue_pop(&t->results, result))
		return false;
	t->inflight--;
	return true;
}

bool
target_has_result(struct target *t)
{
	return !queue_is_empty(&t->results) || t->has_lost_connection;
}

void
target_change_addr(struct target *t)
{
	t->has_new_addr = true;
	wakeup_signal(&t->wakeup);
}

void
target_read_values(struct target *t, struct target_values *v)
{
	uint64_t inflight = atomic_load(&t->stats.gauge[TGAUGE_IN_FLIGHT]);
	size_t i;

	for (i = 0; i < TSTAT_COUNT; i++)
		v->count[i] = atomic_load(&t->stats.count[i]);
	for (i = 0; i < RESPONSES_COUNT; i++)
		v->responses[i] = atomic_load(&t->stats.responses[i]);
	v->gauge[TGAUGE_IN_FLIGHT] = inflight;
	v->gauge[TGAUGE_QUEUED] =
	    t->inflight > inflight ? t->inflight - inflight : 0;
	v->gauge[TGAUGE_CLOCK_OFFSET_S] =
	    atomic_load(&t->stats.gauge[TGAUGE_CLOCK_OFFSET_S]);
}

void
target_flush(struct target *t)
{
	if (!queue_is_empty(&t->jobs))
		wakeup_signal(&t->wakeup);
}

bool
target_test_and_clear_lost(struct target *t)
{
	return atomic_exchange(&t->has_lost_connection, false);
}

uint64_t
target_last_invalid_us(struct target *t)
{
	return t->invalid_us;
}

static void
thread_main(void *arg)
{
	struct target *t = arg;
	struct pollfd pfd[TARGET_PFDS] = {
	    [PFD_WAKEUP] = {.fd = t->wakeup.fds[0], .events = POLLIN}};

	while (!atomic_load(&t->wakeup.is_stopping)) {
		wakeup_begin_wait(&t->wakeup);
		sock_poll(pfd, TARGET_PFDS, target_io_prepare_poll(t, pfd));
		wakeup_end_wait(&t->wakeup, pfd[PFD_WAKEUP].revents != 0);
		target_io_process(t, pfd, mono_us());
		if (target_has_result(t))
			wakeup_signal(t->worker_wakeup);
	}
}

bool
target_start(struct target *t)
{
	return thread_start(&t->thread, thread_main, t);
}

void
target_stop(struct target *t)
{
	wakeup_stop(&t->wakeup);
	thread_join(&t->thread);
}
