/* SPDX-License-Identifier: ISC */
#include "lib/base/ring.h"

#include <string.h>

void
ring_push(struct ring *ring, const void *data, size_t len)
{
	size_t at = (ring->head + ring->len) % ring->size;
	size_t first = len < ring->size - at ? len : ring->size - at;

	memcpy(ring->data + at, data, first);
	memcpy(ring->data, (const uint8_t *)data + first, len - first);
	ring->len += len;
}

void
ring_peek(const struct ring *ring, size_t offset, void *out, size_t len)
{
	size_t at = (ring->head + offset) % ring->size;
	size_t first = len < ring->size - at ? len : ring->size - at;

	memcpy(out, ring->data + at, first);
	memcpy((uint8_t *)out + first, ring->data, len - first);
}

void
ring_pop(struct ring *ring, size_t len)
{
	ring->len -= len;
	ring->head = ring->len > 0 ? (ring->head + len) % ring->size : 0;
}
