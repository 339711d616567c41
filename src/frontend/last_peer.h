/* SPDX-License-Identifier: ISC */
/*
 * The sender of the message that a worker is processing, kept in shared memory
 * so that the parent can identify it after a crash.
 * Owner: the parent. Threads: the worker's main thread writes; the parent reads
 * after the worker has exited, and treats the contents as untrusted.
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

/* Records the sender before its message is processed. */
void last_peer_set(
    struct last_peer *last, const struct addr *peer, bool is_tcp);
/* Clears the sender after its message has been processed. */
void last_peer_clear(struct last_peer *last);
/* Copies out the recorded sender. Returns false if it is unset or invalid. */
bool last_peer_read(
    const struct last_peer *last, struct addr *peer, bool *is_tcp);

#endif
