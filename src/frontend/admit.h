/* SPDX-License-Identifier: ISC */
/*
 * Admission control for verified updates: capacity and the replay cache.
 * Threads: the worker's main thread.
 */
#ifndef FRONTEND_ADMIT_H
#define FRONTEND_ADMIT_H

#include "frontend/frontend.h"

/*
 * Accepts the update in the spare slot s, which becomes SLOT_WAITING. Returns
 * false, after responding to it or dropping it, if is_closed is set, no slot is
 * free, all of its targets are in the set disabled, or it was seen before.
 */
bool admit_update(
    struct frontend *fe, struct slot *s, bool is_closed, uint32_t disabled);

#endif
