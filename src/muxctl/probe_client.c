/* SPDX-License-Identifier: ISC */
#include "muxctl/probe_client.h"

#include <stdlib.h>

#include "lib/base/mono.h"
#include "lib/net/sock.h"

struct probe_client *
probe_client_new(
    const struct conf *conf, struct addr_table *addrs, size_t index)
{
	struct probe_client *t = calloc(1, sizeof(*t));

	if (t == NULL || !wakeup_init(&t->wakeup)) {
		free(t);
		return NULL;
	}
	t->target = target_new(&(struct target_setup){.conf = conf,
	    .addrs = addrs,
	    .index = index,
	    .max_inflight = 1,
	    .worker_wakeup = &t->wakeup,
	    .id_prefix = ""});
	if (t->target != NULL && target_start(t->target))
		return t;
	target_free(t->target);
	wakeup_free(&t->wakeup);
	free(t);
	return NULL;
}

void
probe_client_free(struct probe_client *t)
{
	if (t == NULL)
		return;
	target_stop(t->target);
	target_free(t->target);
	wakeup_free(&t->wakeup);
	free(t);
}

void
probe_client_send(struct probe_client *t, const struct request *request)
{
	target_submit(t->target, &(struct target_job){.req = request,
				     .start_us = mono_us(),
				     .response = t->response});
	target_flush(t->target);
}

struct probe_step
probe_client_wait(struct probe_client *t)
{
	struct probe_step step;
	struct target_result r;

	while (!target_next_result(t->target, &r)) {
		struct pollfd pfd = {.fd = t->wakeup.fds[0], .events = POLLIN};

		(void)target_test_and_clear_lost(t->target);
		wakeup_begin_wait(&t->wakeup);
		if (!target_has_result(t->target))
			sock_poll(&pfd, 1, UINT64_MAX);
		wakeup_end_wait(&t->wakeup, pfd.revents != 0);
	}
	t->response_len = r.response_len;
	probe_store_result(&step, &r.outcome,
	    r.received.kind != FORWARD_NO_RESPONSE ? &r.received : NULL,
	    (int64_t)r.received.target_time - (int64_t)wall_s());
	return step;
}

struct probe_step
probe_client_exchange(struct probe_client *t, const struct request *request)
{
	probe_client_send(t, request);
	return probe_client_wait(t);
}
