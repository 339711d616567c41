/* SPDX-License-Identifier: ISC */
/*
 * Whose message a worker is at, in memory that outlives it: should it die
 * of that message, the parent can name the sender.
 * Owner: the parent, which shares the memory.
 * Threads: the worker's main thread writes; the parent reads when the
 *   worker is gone, and takes what it finds as hostile.
 */
#ifndef FRONTEND_LAST_PEER_H
#define FRONTEND_LAST_PEER_H

#include <stdatomic.h>
#include <stdbool.h>

#include "base/addr.h"

struct last_peer {
	atomic_bool is_set;
	bool is_tcp;
	struct addr peer;
};

void last_peer_set(struct last_peer *n, const struct addr *peer, bool is_tcp);
void last_peer_clear(struct last_peer *n);
/* Was it at somebody's message? */
bool last_peer_read(const struct last_peer *n, struct addr *peer, bool *is_tcp);

#endif
