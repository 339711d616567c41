/* SPDX-License-Identifier: ISC */
/*
 * Work counted, not timed: every loop over octets calls a function for
 * each of them, so the calls in libdns and libpure are the work. For
 * programs that are linked with libcounted.a, a build of these layers with
 * -finstrument-functions.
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
