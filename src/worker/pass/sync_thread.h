/* SPDX-License-Identifier: ISC */
/*
 * The sync thread: runs the passes (pass.h) of a worker's synced zones, one at
 * a time, when they are due (schedule.h). The main thread gives it the reasons,
 * and reads its results, through sync.h.
 */
#ifndef WORKER_PASS_SYNC_THREAD_H
#define WORKER_PASS_SYNC_THREAD_H

#include "worker/pass/sync.h"

/* Starts the thread if there are synced zones. It is idle until targets are
 * usable, and runs until sync_free(). Returns false and sets errno on
 * failure. */
bool sync_thread_start(struct sync *sync);

#endif
