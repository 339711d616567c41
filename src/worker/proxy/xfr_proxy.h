/* SPDX-License-Identifier: ISC */
/*
 * Proxies zone transfers in a small thread pool, so that large zones and slow
 * clients do not delay updates. Each message from the target is authenticated
 * before its records are re-signed; sync metadata is left out. Memory use is
 * independent of the zone's size.
 * Ownership: the worker. Threads: its main thread calls these functions.
 * Errors: logged. The client gets an error RCODE or, once the transfer has
 * begun, its connection is closed.
 */
#ifndef WORKER_PROXY_XFR_PROXY_H
#define WORKER_PROXY_XFR_PROXY_H

#include "lib/conf/conf.h"
#include "lib/forward/addr_table.h"
#include "lib/request/request.h"

#define XFR_PROXY_THREADS 4 /* per worker */

struct xfr_proxy;

/* A signed AXFR or IXFR request. */
struct xfr_proxy_job {
	struct request query; /* only the parsed fields are used */
	struct addr from;
	int fd; /* client connection; the proxy closes it */
	target_set targets; /* those that may supply the zone */
	target_set preferred; /* a subset of targets, to be tried first */
};

/* Creates a proxy; the arguments must outlive it. Returns NULL with errno on
 * failure. */
struct xfr_proxy *xfr_proxy_new(const struct conf *conf,
    struct addr_table *addrs);
/* Starts the threads. Returns false and sets errno on failure. */
bool xfr_proxy_start(struct xfr_proxy *proxy);
/* Aborts running transfers, joins the threads, and frees the proxy, which may
 * be NULL. */
void xfr_proxy_free(struct xfr_proxy *proxy);

/*
 * Returns whether a thread is available for a transfer from one of these
 * targets. If there are several keys, each may occupy at most half of the
 * threads. The same limit applies to a proper subset of the targets, so that a
 * stalled target cannot block the others.
 */
bool xfr_proxy_has_capacity(struct xfr_proxy *proxy,
    const struct conf_client *key, target_set targets);
/* Copies job to an idle thread, or closes job->fd if there is none. */
void xfr_proxy_submit(struct xfr_proxy *proxy, const struct xfr_proxy_job *job);

#endif
