/* SPDX-License-Identifier: ISC */
/*
 * Updates that reach one worker while another one owns their zone: the first
 * verifies them, and signs the answers; the owner does all the rest.
 * Threads: the worker's main thread.
 */
#ifndef FRONTEND_RELAYED_H
#define FRONTEND_RELAYED_H

#include "worker/worker.h"

/* An accepted update goes to the worker that owns its zone. */
void relayed_send(
    struct worker *w, struct slot *s, size_t owner, uint64_t deadline_us);
/* Takes what other workers have passed on, and their verdicts, if there is
 * any; gives up those that had none in time. */
void relayed_receive(struct worker *w, bool is_any);
/* Sends the result of an update to the worker that received it. */
void relayed_tell(struct worker *w, struct slot *s);
/* Fails the relayed updates whose result was due by until_us. */
void relayed_expire(struct worker *w, uint64_t until_us);

#endif
