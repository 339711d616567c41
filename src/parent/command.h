/* SPDX-License-Identifier: ISC */
/*
 * Parses and executes the commands of peers (control socket connections).
 * Ownership: the parent. Threads: one.
 */
#ifndef PARENT_COMMAND_H
#define PARENT_COMMAND_H

#include "parent/control.h"
#include "parent/supervisor/supervisor.h"

/* Runs the pending commands (ddns-muxctl(8)), and responds to the peers whose
 * reload has ended. Call after supervisor_advance(). */
void command_tick(struct control *control, struct supervisor *supervisor);

#endif
