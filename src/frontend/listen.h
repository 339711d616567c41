/* SPDX-License-Identifier: ISC */
/*
 * The listening sockets, bound by the parent, inherited by workers and
 * their successors.
 * Owner: the parent. Threads: any in a worker, whose set never changes.
 * Errors: false after a line in the log.
 */
#ifndef FRONTEND_LISTEN_H
#define FRONTEND_LISTEN_H

#include <stdbool.h>
#include <stddef.h>

#include "conf/conf.h"

#define LISTENERS_MAX (2 * CONF_LISTEN_MAX)

struct listener {
	struct addr configured; /* as configured */
	struct addr addr; /* with the port that the kernel chose for 0 */
	bool is_tcp;
	size_t nfds; /* one per worker when it was bound, or one for all */
	int fds[CONF_WORKERS_MAX];
};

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

/* Binds what the configuration asks for. Sockets that old has already are
 * taken from there, with the datagrams that wait in them. If it fails, no new
 * socket stays open. */
bool listen_open(const struct conf *conf, const struct listen_set *old,
    struct listen_set *set);
/* Adds a socket of a former program; closes it if it is no listener. */
void listen_adopt(struct listen_set *set, int fd);
/* Closes those that conf does not name: one of 127.0.0.1 would be in the way of
 * one of 0.0.0.0, and the other way round. False: there was none. */
bool listen_close_unconfigured(struct listen_set *set, const struct conf *conf);
/* Closes the sockets of set, except those that keep (or NULL) shares. */
void listen_close(struct listen_set *set, const struct listen_set *keep);
/* Which sockets of l the worker with this index reads, and how many. Each
 * socket has a reader, whatever the number of workers was when it was bound. */
size_t listen_worker_fds(const struct listener *l, size_t index, size_t workers,
    int fds[CONF_WORKERS_MAX]);
/* All of them that this worker reads. */
void listen_all_worker_fds(const struct listen_set *set, size_t index,
    size_t workers, struct listen_fds *own);
/* In the parent, before this worker starts: the one before it may have been
 * taken over, and have left them so that nobody can use them. */
void listen_restore(const struct listen_set *set, size_t index, size_t workers);
/* Did a datagram come from one of our own listeners? to: where it arrived,
 * since a wildcard listener sends from there. */
bool listen_is_own_address(const struct listen_set *set,
    const struct addr *from, const struct addr *to);

#endif
