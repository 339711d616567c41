/* SPDX-License-Identifier: ISC */
#include "net/batch.h"

uint8_t *
batch_reserve(struct batch_out *b)
{
	if (b->count == batch_max ||
	    sizeof(b->data) - b->used < BATCH_ITEM_SIZE)
		return NULL;
	return b->data + b->used;
}

void
batch_add(struct batch_out *b, size_t len)
{
	b->lens[b->count++] = len;
	b->used += len;
}

void
batch_clear(struct batch_out *b)
{
	b->count = b->used = 0;
}
