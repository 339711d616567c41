/* SPDX-License-Identifier: ISC */
/*
 * The only readers of the clocks.
 * Threads: any. Errors: none; a missing clock is fatal.
 */
#ifndef BASE_MONO_H
#define BASE_MONO_H

#include <stdint.h>
#include <time.h>

/* Monotonic microseconds since some start; never goes back. */
uint64_t mono_us(void);

/* For poll(2): milliseconds until then, rounded up; 0 if that is over, -1 for
 * UINT64_MAX, which is never. */
int mono_timeout_ms(uint64_t due_us);

static inline uint64_t
mono_min(uint64_t a_us, uint64_t b_us)
{
	return a_us < b_us ? a_us : b_us;
}

/* Seconds of Unix time, for TSIG Time Signed and what statistics say. */
uint64_t wall_s(void);
/* Milliseconds of Unix time, for versions. */
uint64_t wall_ms(void);

/* Unix time, for log lines and nothing else. */
void wall_timespec(struct timespec *ts);

#endif
