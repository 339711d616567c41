/* SPDX-License-Identifier: ISC */
/*
 * Admission control for authenticated updates: capacity and the replay cache.
 * Threads: the worker's main thread.
 */
#ifndef WORKER_FRONTEND_ADMIT_H
#define WORKER_FRONTEND_ADMIT_H

#include "worker/frontend/frontend.h"

/*
 * Accepts the update that was just received into slot (slot.h), which becomes
 * SLOT_WAITING. Returns false, after responding to it or dropping it, if
 * is_closed (late in a worker's shutdown), too many updates are in flight (in
 * total, or for its key), all of its targets are disabled, or the replay cache
 * does not return REPLAY_NEW.
 */
bool admit_update(struct frontend *frontend, struct slot *slot, bool is_closed,
    target_set disabled);

#endif
