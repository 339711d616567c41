/* SPDX-License-Identifier: ISC */
/*
 * Measures cost as a count of function calls, which is deterministic. Every
 * loop over a message calls a function per iteration. Link with libcounted.a,
 * which is built with -finstrument-functions.
 */
#ifndef UNIT_WORK_H
#define UNIT_WORK_H

#include <stdint.h>

static uint64_t work;

void __cyg_profile_func_enter(void *function, void *site)
    __attribute__((no_instrument_function));
void __cyg_profile_func_exit(void *function, void *site)
    __attribute__((no_instrument_function));

void
__cyg_profile_func_enter(void *function, void *site)
{
	(void)function;
	(void)site;
	work++;
}

void
__cyg_profile_func_exit(void *function, void *site)
{
	(void)function;
	(void)site;
}

#endif
