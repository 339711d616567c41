/* SPDX-License-Identifier: ISC */
/* A target's life cycle, its job and result queues, and its thread's loop. */
#include "lib/forward/target_internal.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/base/mono.h"
#include "lib/net/sock.h"

static bool
allocate_group_limits(struct target *target)
{
	size_t nzones = target->conf->sync_zones.count;

	if (nzones == 0)
		return true;
	target->group_limits = calloc(nzones, sizeof(*target->group_limits));
	if (target->group_limits == NULL)
		return false;
	target_group_reset_limits(target);
	return true;
}

static bool
allocate(struct target *target)
{
	target->pendings =
	    calloc(target->max_inflight, sizeof(*target->pendings));
	target->tcp.in.cap = STREAM_FRAME_MAX;
	target->tcp.out.cap = 2 * STREAM_FRAME_MAX;
	target->tcp.in.buf = malloc(target->tcp.in.cap);
	target->tcp.out.buf = malloc(target->tcp.out.cap);
	if (target->pendings == NULL || target->tcp.in.buf == NULL ||
	    target->tcp.out.buf == NULL)
		return false;
	pending_init(&target->table, target->pendings, target->max_inflight);
	/* Per ID: a job, its cancellation, and a stale cancellation. */
	return queue_init(&target->jobs, 3 * target->max_inflight,
		   sizeof(struct target_job)) &&
	       queue_init(&target->results, target->max_inflight,
		   sizeof(struct target_result)) &&
	       wakeup_init(&target->wakeup);
}

struct target *
target_new(const struct target_setup *setup)
{
	const struct conf_target *target_conf =
	    &setup->conf->targets[setup->index];
	struct target *target = calloc(1, sizeof(*target));
	bool has_hmac;

	if (target == NULL)
		return NULL;
	target->conf = setup->conf;
	target->target = target_conf;
	target->addrs = setup->addrs;
	target->index = setup->index;
	target->addr = addr_table_get(target->addrs, target->index);
	target->max_inflight = setup->max_inflight;
	window_init(&target->window,
	    (unsigned)(WINDOW_MAX / setup->conf->workers));
	target->timeout_us = (uint64_t)target_conf->timeout_ms * 1000;
	target->worker_wakeup = setup->worker_wakeup;
	target->id_prefix = setup->id_prefix;
	target->udp.fd = target->tcp.fd = -1;
	/* The first arc4random call allocates, and aborts if out of memory.
	 * Make that call at start-up rather than during an update. */
	target_request_refill_ids(target);
	target->tcp.next_id = target->ids[0];
	has_hmac = conf_tsig_hmac(&target_conf->tsig, &target->hmac);
	if (!has_hmac) {
		log_error("target %s: libcrypto cannot provide %s; "
			  "choose another algorithm",
		    target_conf->name, target_conf->tsig.alg->text);
		errno = ENOTSUP;
	}
	if (!has_hmac || !allocate(target) || !allocate_group_limits(target)) {
		target_free(target);
		return NULL;
	}
	return target;
}

void
target_free(struct target *target)
{
	if (target == NULL)
		return;
	target_io_close_udp(target);
	target_io_close_tcp(target);
	hmac_free(target->hmac);
	queue_free(&target->jobs);
	queue_free(&target->results);
	wakeup_free(&target->wakeup);
	free(target->group_limits);
	free(target->pendings);
	free(target->tcp.in.buf);
	free(target->tcp.out.buf);
	free(target);
}

void
target_submit(struct target *target, const struct target_job *job)
{
	target->inflight += queue_push(&target->jobs, job);
}

void
target_cancel(struct target *target, struct job_id job_id)
{
	struct target_job job = {.job_id = job_id, .is_cancellation = true};

	(void)queue_push(&target->jobs, &job);
}

bool
target_next_result(struct target *target, struct target_result *result)
{
	if (!queue_pop(&target->results, result))
		return false;
	target->inflight--;
	return true;
}

bool
target_has_result(struct target *target)
{
	return !queue_is_empty(&target->results) || target->has_lost_connection;
}

void
target_change_addr(struct target *target)
{
	target->has_new_addr = true;
	wakeup_signal(&target->wakeup);
}

void
target_read_values(struct target *target, struct target_values *values)
{
	uint64_t inflight = atomic_load(&target->stats.gauge[TGAUGE_IN_FLIGHT]);
	size_t i;

	for (i = 0; i < TSTAT_COUNT; i++)
		values->count[i] = atomic_load(&target->stats.count[i]);
	for (i = 0; i < RESPONSES_COUNT; i++)
		values->responses[i] = atomic_load(&target->stats.responses[i]);
	values->gauge[TGAUGE_IN_FLIGHT] = inflight;
	values->gauge[TGAUGE_QUEUED] =
	    target->inflight > inflight ? target->inflight - inflight : 0;
	values->gauge[TGAUGE_CLOCK_OFFSET_S] =
	    atomic_load(&target->stats.gauge[TGAUGE_CLOCK_OFFSET_S]);
}

void
target_flush(struct target *target)
{
	if (!queue_is_empty(&target->jobs))
		wakeup_signal(&target->wakeup);
}

bool
target_test_and_clear_lost(struct target *target)
{
	return atomic_exchange(&target->has_lost_connection, false);
}

uint64_t
target_last_invalid_us(struct target *target)
{
	return target->invalid_us;
}

static void
thread_main(void *arg)
{
	struct target *target = arg;
	struct pollfd pfd[TARGET_PFDS] = {
	    [PFD_WAKEUP] = {.fd = target->wakeup.fds[0], .events = POLLIN}};

	while (!atomic_load(&target->wakeup.is_stopping)) {
		wakeup_begin_wait(&target->wakeup);
		sock_poll(pfd, TARGET_PFDS,
		    target_io_prepare_poll(target, pfd));
		wakeup_end_wait(&target->wakeup, pfd[PFD_WAKEUP].revents != 0);
		target_io_process(target, pfd, mono_us());
		if (target_has_result(target))
			wakeup_signal(target->worker_wakeup);
	}
}

bool
target_start(struct target *target)
{
	return thread_start(&target->thread, thread_main, target);
}

void
target_stop(struct target *target)
{
	wakeup_stop(&target->wakeup);
	thread_join(&target->thread);
}
