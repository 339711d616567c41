/* SPDX-License-Identifier: ISC */
#include "frontend/last_peer.h"

void
last_peer_set(struct last_peer *n, const struct addr *peer, bool is_tcp)
{
	n->peer = *peer;
	n->is_tcp = is_tcp;
	atomic_store_explicit(&n->is_set, true, memory_order_release);
}

void
last_peer_clear(struct last_peer *n)
{
	atomic_store_explicit(&n->is_set, false, memory_order_release);
}

bool
last_peer_read(const struct last_peer *n, struct addr *peer, bool *is_tcp)
{
	if (!atomic_load_explicit(&n->is_set, memory_order_acquire))
		return false;
	*peer = n->peer;
	*is_tcp = n->is_tcp;
	return peer->sa.sa_family == AF_INET || peer->sa.sa_family == AF_INET6;
}
