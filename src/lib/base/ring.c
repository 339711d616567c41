/* SPDX-License-Identifier: ISC */
#include "lib/base/ring.h"

#include <string.h>

void
ring_push(struct ring *r, const void *data, size_t len)
{
	size_t at = (r->head + r->len) % r->size;
	size_t first = len < r->size - at ? len : r->size - at;

	memcpy(r->data + at, data, first);
	memcpy(r->data, (const uint8_t *)data + first, len - first);
	r->len += len;
}

void
ring_peek(const struct ring *r, size_t offset, void *out, size_t len)
{
	size_t at = (r->head + offset) % r->size;
	size_t first = len < r->size - at ? len : r->size - at;

	memcpy(out, r->data + at, first);
	memcpy((uint8_t *)out + first, r->data, len - first);
}

void
ring_pop(struct ring *r, size_t len)
{
	r->len -= len;
	r->head = r->len > 0 ? (r->head + len) % r->size : 0;
}
