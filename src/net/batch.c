/* SPDX-License-Identifier: ISC */
#include "net/batch.h"

uint8_t *
burst_room(struct burst_out *b)
{
	if (b->count == burst_max ||
	    sizeof(b->octets) - b->used < BURST_ITEM_OCTETS)
		return NULL;
	return b->octets + b->used;
}

void
burst_add(struct burst_out *b, size_t len)
{
	b->lens[b->count++] = len;
	b->used += len;
}

void
burst_clear(struct burst_out *b)
{
	b->count = b->used = 0;
}
