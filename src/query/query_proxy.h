/* SPDX-License-Identifier: ISC */
/*
 * Asks targets what clients ask: one that is up and in sync,
 * and the next one if that says nothing of use. A zone transfer
 * leaves with its connection (xfr_proxy.h).
 * Owner: the worker. Threads: its main thread.
 */
#ifndef QUERY_QUERY_PROXY_H
#define QUERY_QUERY_PROXY_H

#include "frontend/frontend.h"
#include "query/xfr_proxy.h"
#include "sync/sync_status.h"
#include "target/target.h"

/* Queries in flight at one target; more would delay its updates. */
#define QUERY_PROXY_INFLIGHT_MAX 16

struct query_proxy {
	/* Set once by the owner; all must outlive this structure. */
	struct frontend *frontend;
	struct target *const *targets;
	struct sync_status *sync_status;
	struct xfr_proxy *xfr_proxy;

	/* Sets of targets that the owner keeps current. */
	uint32_t usable; /* up and enabled */
	uint32_t disabled;

	/* Private. */
	unsigned inflight[CONF_TARGETS_MAX];
	/* A target that has left a question unanswered is asked last until
	 * then. */
	uint64_t backoff_until_us[CONF_TARGETS_MAX];
};

/* The message in the spare slot is a question that may be asked. */
void query_proxy_submit(struct query_proxy *proxy, struct slot *s);
void query_proxy_handle_result(
    struct query_proxy *proxy, struct slot *s, const struct target_result *r);
/* Starts requests that wait, and fails over from targets that are too slow. */
void query_proxy_tick(struct query_proxy *proxy);
uint64_t query_proxy_due_us(const struct slots *slots);

#endif
