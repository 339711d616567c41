/* SPDX-License-Identifier: ISC */
/* Replaces lib/base/mono.c with a clock that the test advances. */
#ifndef UNIT_FAKE_CLOCK_H
#define UNIT_FAKE_CLOCK_H

#include "lib/base/mono.h"

#define SECOND UINT64_C(1000000)
#define BOOT_MS UINT64_C(1700000000000) /* Unix time */

static uint64_t clock_us = 100 * SECOND;
static uint64_t boot_ms = BOOT_MS;

/* No two events have the same time. */
uint64_t
mono_us(void)
{
	return ++clock_us;
}

int
mono_timeout_ms(uint64_t due_us)
{
	(void)due_us;
	return 0;
}

uint64_t
wall_ms(void)
{
	return boot_ms + clock_us / 1000;
}

uint64_t
wall_s(void)
{
	return wall_ms() / 1000;
}

void
wall_timespec(struct timespec *ts)
{
	*ts = (struct timespec){.tv_sec = (time_t)wall_s()};
}

#endif
