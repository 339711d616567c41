/* SPDX-License-Identifier: ISC */
/*
 * Carries zones from targets to clients: a thread for each transfer, a few of
 * them, so that neither a large zone nor a slow client keeps an update waiting.
 * Each message of a target is verified before its records go into a message of
 * our own. However large the zone, the memory stays the same.
 * Owner: the worker; xfr_proxy_stop before xfr_proxy_free.
 * Threads: the worker's main thread calls what is declared here.
 * Errors: a transfer that fails before its first message gets an RCODE, after
 *   that the end of the connection; the log says why.
 */
#ifndef QUERY_XFR_PROXY_H
#define QUERY_XFR_PROXY_H

#include "conf/conf.h"
#include "request/request.h"

#define XFR_PROXY_THREADS 4 /* of each worker */

struct xfr_proxy;

/* A signed question of type AXFR or IXFR. */
struct xfr_proxy_job {
	struct request query; /* its octets are not needed any more */
	struct addr from;
	int fd; /* the client's connection: the carrier closes it */
	uint32_t targets; /* that may be asked, */
	uint32_t preferred; /* and those of them that come first */
};

struct xfr_proxy *xfr_proxy_new(const struct conf *conf); /* NULL: errno */
bool xfr_proxy_start(struct xfr_proxy *proxy);
/* Returns when the threads have ended; transfers are cut off. */
void xfr_proxy_stop(struct xfr_proxy *proxy);
void xfr_proxy_free(struct xfr_proxy *proxy);

/* May a client with this key have one, for a zone of these targets? Half of
 * them are for other keys, and half for zones of other targets. */
bool xfr_proxy_has_capacity(
    struct xfr_proxy *proxy, const struct conf_client *key, uint32_t targets);
/* One of them has to be idle, or the connection is closed. */
void xfr_proxy_submit(struct xfr_proxy *proxy, const struct xfr_proxy_job *job);

#endif
