/* SPDX-License-Identifier: ISC */
/*
 * Processes and their threads, as coroutines: replaces lib/base/thread.h,
 * sock_poll() and the clocks. A thread runs until it polls, in no simulated
 * time. A process owns its memory and descriptors, so that it can be killed.
 */
#ifndef SIM_PROCESS_H
#define SIM_PROCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct coroutine;

struct process {
	/* Set before process_start(). */
	unsigned host;
	void (*main)(void *process);
	void (*on_exit)(struct process *p);

	/* Faults. */
	uint64_t stopped_until_us; /* SIGSTOP */
	unsigned polls_left; /* until it is killed; 0 for no limit */
	unsigned malloc_failures; /* percent */

	bool is_running, was_killed;
	struct coroutine *threads;
	void **blocks; /* allocated and not yet freed */
	size_t nblocks, max_blocks;
};

/* The running thread and its process; NULL in the simulator's own code. */
extern struct coroutine *process_thread;
extern struct process *process_current;

/* Runs p->main. p must stay valid until the end of the run. */
void process_start(struct process *p);
/* Kills p from outside. Without power, its TCP peers are not notified. */
void process_kill(struct process *p, bool has_power);
/* Makes a thread, if not NULL, poll its descriptors again. */
void process_wake(struct coroutine *c);

/* Returns zeroed memory that belongs to no process, until process_reset(). */
void *process_alloc(size_t size);
/* Ends a run. No process may be running. */
void process_reset(void);

#endif
