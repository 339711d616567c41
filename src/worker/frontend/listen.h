/* SPDX-License-Identifier: ISC */
/*
 * The listening sockets, bound by the parent and inherited by the workers.
 * Ownership: the parent. Threads: any in a worker, where the set is read-only.
 */
#ifndef WORKER_FRONTEND_LISTEN_H
#define WORKER_FRONTEND_LISTEN_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/conf/conf.h"

#define LISTENERS_MAX (2 * CONF_LISTEN_MAX)

/* The sockets that are bound to one address, for UDP or for TCP. */
struct listener {
	struct addr configured; /* as configured */
	struct addr addr; /* as bound: port 0 is replaced by the actual port */
	bool is_tcp;
	size_t nfds; /* the worker count at bind time, or 1 if shared */
	int fds[CONF_WORKERS_MAX];
};

/* All listeners of one configuration. */
struct listen_set {
	size_t count;
	struct listener listeners[LISTENERS_MAX];
};

/* The sockets that one worker receives on. */
struct listen_fds {
	size_t count;
	struct listen_fd {
		int fd;
		bool is_tcp;
	} fds[LISTENERS_MAX * CONF_WORKERS_MAX];
};

/*
 * Fills set with the configured listeners. Reuses matching sockets of old,
 * which may be NULL, so that their queued datagrams survive. On failure, logs
 * the cause, closes the new sockets and returns false.
 */
bool listen_open(const struct conf *conf, const struct listen_set *old,
    struct listen_set *set);
/* Closes the sockets of set that are not also in keep, which may be NULL. */
void listen_close(struct listen_set *set, const struct listen_set *keep);
/*
 * Stores in fds the sockets of listener that the worker with this index reads,
 * and returns their number. Every socket has a reader, even if the number of
 * workers has changed since it was bound.
 */
size_t listen_worker_fds(const struct listener *listener, size_t index,
    size_t workers, int fds[CONF_WORKERS_MAX]);
/* Stores in own the sockets of all listeners that the worker with this index
 * reads. */
void listen_all_worker_fds(const struct listen_set *set, size_t index,
    size_t workers, struct listen_fds *own);
/* Resets a worker's sockets before it is forked, in case a compromised
 * predecessor made them unusable. Logs any failure. */
void listen_restore(const struct listen_set *set, size_t index, size_t workers);
/* Returns whether from is the address of a UDP listener in set. For wildcard
 * listeners it is compared with to, the datagram's destination. */
bool listen_is_own_address(const struct listen_set *set,
    const struct addr *from, const struct addr *to);

#endif
