/* SPDX-License-Identifier: ISC */
/*
 * Carries zones from targets to clients: a thread for each transfer, a few of
 * them, so that neither a large zone nor a slow client keeps an update waiting.
 * Each message of a target is verified before its records go into a message of
 * our own. However large the zone, the memory stays the same.
 * Owner: the worker; carriers_stop before carriers_free.
 * Threads: the worker's main thread calls what is declared here.
 * Errors: a transfer that fails before its first message gets an RCODE, after
 *   that the end of the connection; the log says why.
 */
#ifndef QUERY_XFR_PROXY_H
#define QUERY_XFR_PROXY_H

#include "conf/conf.h"
#include "request/request.h"

#define CARRIERS 4 /* of each worker */

struct carriers;

/* A signed question of type AXFR or IXFR. */
struct carrier_job {
	struct client_msg question; /* its octets are not needed any more */
	struct addr from;
	int fd; /* the client's connection: the carrier closes it */
	uint32_t targets; /* that may be asked, */
	uint32_t rather; /* and those of them that come first */
};

struct carriers *carriers_new(const struct conf *conf); /* NULL: errno */
bool carriers_start(struct carriers *cs);
/* Returns when the threads have ended; transfers are cut off. */
void carriers_stop(struct carriers *cs);
void carriers_free(struct carriers *cs);

/* May a client with this key have one, for a zone of these targets? Half of
 * them are for other keys, and half for zones of other targets. */
bool carriers_have_room(
    struct carriers *cs, const struct conf_client *key, uint32_t targets);
/* One of them has to be idle, or the connection is closed. */
void carriers_give(struct carriers *cs, const struct carrier_job *job);

#endif
