/* SPDX-License-Identifier: ISC */
/*
 * Chooses how many names a repair writes in one UPDATE. Client updates wait
 * while a server works on a batch, so its names should cost about BATCH_US.
 *
 * An UPDATE also has a fixed cost, which a smaller batch does not reduce: the
 * round trip, and in Knot a commit that gets slower as the zone grows. To tell
 * the two apart, each batch has half or twice the size of the previous one, and
 * only the difference of their durations counts.
 *
 * No I/O. Threads: any.
 */
#ifndef SYNC_IO_BATCH_H
#define SYNC_IO_BATCH_H

#include <stddef.h>
#include <stdint.h>

#define BATCH_MAX 512 /* names; a power of two */
/* The time that a server should spend on the names of one batch. */
#define BATCH_US 50000

/* The size of the next batch, and the measurement of the previous one. */
struct batch {
	size_t size; /* names, from 1 to BATCH_MAX */
	size_t previous_size;
	uint64_t previous_us;
};

/* Starts with a batch of one name. */
void batch_init(struct batch *batch);
/* Records how long a batch of batch->size names took, and chooses the next
 * size. */
void batch_add_sample(struct batch *batch, uint64_t took_us);

#endif
