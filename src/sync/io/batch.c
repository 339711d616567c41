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
	 * Knot's commit gets slower as an empty zone is filled, whatever the
	 * size of the update. If that fixed cost counted, the batches would
	 * shrink to one name, and stay there for the rest of the fill.
	 * Test: test_size_follows_the_cost_of_the_names.
	 */
	if (batch->size > batch->previous_size)
		return took_us > batch->previous_us + BATCH_US / 2;
	return batch->previous_us > took_us + BATCH_US / 2;
}

void
batch_add_sample(struct batch *batch, uint64_t took_us)
{
	/* The size never stays the same, not even at a limit: two batches of
	 * one size would say nothing about the cost of a name. */
	bool must_shrink = batch->size == BATCH_MAX ||
			   (batch->size > 1 && is_too_slow(batch, took_us));

	batch->previous_size = batch->size;
	batch->previous_us = took_us;
	batch->size = must_shrink ? batch->size / 2 : batch->size * 2;
}
