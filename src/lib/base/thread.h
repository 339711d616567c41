/* SPDX-License-Identifier: ISC */
/* A worker's threads. They block all signals; the main thread handles them. */
#ifndef LIB_BASE_THREAD_H
#define LIB_BASE_THREAD_H

#include <pthread.h>
#include <stdbool.h>

/* A thread. The struct is zeroed before use, and must not move while the thread
 * runs. */
struct thread {
	pthread_t id;
	bool is_running;
	void (*run)(void *arg);
	void *arg;
};

/* Calls run(arg) in a new thread. Returns false and sets errno on failure. */
bool thread_start(struct thread *thread, void (*run)(void *arg), void *arg);
/* Waits until the thread's function has returned. Does nothing if the thread
 * was not started. */
void thread_join(struct thread *thread);

#endif
