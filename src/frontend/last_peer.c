/* SPDX-License-Identifier: ISC */
#include "frontend/last_peer.h"

void
last_peer_set(struct last_peer *last, const struct addr *peer, bool is_tcp)
{
	last->peer = *peer;
	last->is_tcp = is_tcp;
	atomic_store_explicit(&last->is_set, true, memory_order_release);
}

void
last_peer_clear(struct last_peer *last)
{
	atomic_store_explicit(&last->is_set, false, memory_order_release);
}

bool
last_peer_read(const struct last_peer *last, struct addr *peer, bool *is_tcp)
{
	if (!atomic_load_explicit(&last->is_set, memory_order_acquire))
		return false;
	*peer = last->peer;
	*is_tcp = last->is_tcp;
	return peer->sa.sa_family == AF_INET || peer->sa.sa_family == AF_INET6;
}
