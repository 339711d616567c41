/* SPDX-License-Identifier: ISC */
#include "lib/base/mono.h"

#include <stdlib.h>

static uint64_t
read_us(clockid_t clock)
{
	struct timespec ts;

	if (clock_gettime(clock, &ts) == -1)
		abort();
	return (uint64_t)ts.tv_sec * 1000000 + (uint64_t)ts.tv_nsec / 1000;
}

uint64_t
mono_us(void)
{
	return read_us(CLOCK_MONOTONIC);
}

int
mono_timeout_ms(uint64_t due_us)
{
	uint64_t now = mono_us();

	if (due_us == MONO_NEVER)
		return -1;
	return due_us <= now ? 0 : (int)((due_us - now) / 1000) + 1;
}

void
wall_timespec(struct timespec *ts)
{
	if (clock_gettime(CLOCK_REALTIME, ts) == -1)
		abort();
}

uint64_t
wall_s(void)
{
	struct timespec ts;

	wall_timespec(&ts);
	return ts.tv_sec < 0 ? 0 : (uint64_t)ts.tv_sec;
}

uint64_t
wall_ms(void)
{
	return read_us(CLOCK_REALTIME) / 1000;
}
