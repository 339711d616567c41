/* SPDX-License-Identifier: ISC */
/* All access to the clocks. Threads: any. Errors: abort(). */
#ifndef LIB_BASE_MONO_H
#define LIB_BASE_MONO_H

#include <stdint.h>
#include <time.h>

/* Deadlines that are before and after every result of mono_us(). */
#define MONO_AT_ONCE UINT64_C(0)
#define MONO_NEVER UINT64_MAX

/* Returns the monotonic time in microseconds. */
uint64_t mono_us(void);

/*
 * Returns the poll(2) timeout for a mono_us() deadline, rounded up: 0 if it has
 * passed, -1 for MONO_NEVER (no deadline).
 */
int mono_timeout_ms(uint64_t due_us);

/* Returns the earlier of two times. */
static inline uint64_t
mono_min(uint64_t a_us, uint64_t b_us)
{
	return a_us < b_us ? a_us : b_us;
}

/* Returns the later of two times. */
static inline uint64_t
mono_max(uint64_t a_us, uint64_t b_us)
{
	return a_us > b_us ? a_us : b_us;
}

/* Returns Unix time in seconds, for TSIG and statistics. */
uint64_t wall_s(void);
/* Returns Unix time in milliseconds, for sync versions. */
uint64_t wall_ms(void);

/* Stores Unix time in *ts, for log timestamps. */
void wall_timespec(struct timespec *ts);

#endif
