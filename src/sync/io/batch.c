/* SPDX-License-Identifier: ISC */
#include "sync/io/batch.h"

#include <stdbool.h>

void
batch_init(struct batch *batch)
{
	*batch = (struct batch){.size = 1};
}

/* Returns whether the names of the larger of the last two batches cost more
 * than BATCH_US. The difference of the durations is the cost of half of
 * them. */
static bool
is_too_slow(const struct batch *batch, uint64_t took_us)
{
	/*
	 * Ignore the fixed cost of a commit, which in Knot grows with the zone.
	 * Smaller batches would not reduce it.
	 */
	if (batch->size > batch->previous_size)
		return took_us > batch->previous_us + BATCH_US / 2;
	return batch->previous_us > took_us + BATCH_US / 2;
}

void
batch_add_sample(struct batch *batch, uint64_t took_us)
{
	/* Always change the size, or the cost of a name cannot be measured. */
	bool must_shrink = batch->size == BATCH_MAX ||
			   (batch->size > 1 && is_too_slow(batch, took_us));

	batch->previous_size = batch->size;
	batch->previous_us = took_us;
	batch->size = must_shrink ? batch->size / 2 : batch->size * 2;
}
