/* SPDX-License-Identifier: ISC */
/*
 * Proxies a query to one target at a time, preferring those that are up and in
 * sync. Zone transfers are passed to xfr_proxy.h with their connection. A
 * query's state is query_state.is_sent:
 *
 *   waiting -> sent  the best remaining target has capacity
 *   sent -> waiting  an error RCODE, or a timeout
 *   sent -> done     an authenticated NOERROR or NXDOMAIN
 *   waiting -> done  no target is left, or none had capacity in time
 *
 * Ownership: the worker. Threads: its main thread.
 */
#ifndef WORKER_PROXY_QUERY_PROXY_H
#define WORKER_PROXY_QUERY_PROXY_H

#include "lib/forward/target.h"
#include "sync/rules/sync_status.h"
#include "worker/frontend/frontend.h"
#include "worker/proxy/xfr_proxy.h"

/* Queries in flight at one target; more would delay its updates. */
#define QUERY_PROXY_INFLIGHT_MAX 16

/* The targets available for queries, and their load. */
struct query_proxy {
	/* Set once by the worker; all must outlive this structure. */
	struct frontend *frontend;
	struct target *const *targets;
	struct sync_status *sync_status;
	struct xfr_proxy *xfr_proxy;

	/*
	 * The worker keeps these sets current. They can overlap: a target that
	 * has just been disabled leaves usable only later in that loop
	 * iteration.
	 */
	target_set usable; /* up and enabled */
	target_set disabled;

	/* Private. */
	unsigned inflight[CONF_TARGETS_MAX];
	/* A target that did not respond is avoided until this time. */
	uint64_t backoff_until_us[CONF_TARGETS_MAX];
};

/*
 * Accepts the query in the spare slot (worker/frontend/slot.h), which has
 * passed verify_message(). Fails it with respond_fail() if too many queries are
 * in flight. Drops an unsigned query over UDP if its source exceeds rate_limit
 * (ddns-mux.conf(5)).
 */
void query_proxy_submit(struct query_proxy *proxy, struct slot *slot);
/* Handles a target's result for slot: responds, or tries the next target. */
void query_proxy_handle_result(struct query_proxy *proxy, struct slot *slot,
    const struct target_result *result);
/* Starts waiting queries, and fails over from targets that are too slow. */
void query_proxy_tick(struct query_proxy *proxy);
/* Returns when query_proxy_tick() is next due (mono_us), or MONO_NEVER. */
uint64_t query_proxy_due_us(const struct slots *slots);

#endif
