/* SPDX-License-Identifier: ISC */
#include "sync/io/batch.h"

#include <stdbool.h>

void
batch_init(struct batch *b)
{
	*b = (struct batch){.size = 1};
}

/* Returns whether the names of the larger of the last two batches cost more
 * than BATCH_US. The difference of the durations is the cost of half of them.
 */
static bool
is_too_slow(const struct batch *b, uint64_t took_us)
{
	if (b->size > b->previous_size)
		return took_us > b->previous_us + BATCH_US / 2;
	return b->previous_us > took_us + BATCH_US / 2;
}

void
batch_add_sample(struct batch *b, uint64_t took_us)
{
	bool must_shrink =
	    b->size == BATCH_MAX || (b->size > 1 && is_too_slow(b, took_us));

	b->previous_size = b->size;
	b->previous_us = took_us;
	b->size = must_shrink ? b->size / 2 : b->size * 2;
}
