/* SPDX-License-Identifier: ISC */
#include "lib/base/thread.h"

#include <errno.h>
#include <signal.h>

#define STACK_SIZE (256 * 1024)

static void *
thread_main(void *arg)
{
	struct thread *thread = arg;

	thread->run(thread->arg);
	return NULL;
}

bool
thread_start(struct thread *thread, void (*run)(void *arg), void *arg)
{
	sigset_t all, old;
	pthread_attr_t attr;
	int error = pthread_attr_init(&attr);

	thread->run = run;
	thread->arg = arg;
	if (error == 0) {
		error = pthread_attr_setstacksize(&attr, STACK_SIZE);
		sigfillset(&all);
		(void)pthread_sigmask(SIG_SETMASK, &all, &old);
		if (error == 0)
			error = pthread_create(&thread->id, &attr, thread_main,
			    thread);
		(void)pthread_sigmask(SIG_SETMASK, &old, NULL);
		(void)pthread_attr_destroy(&attr);
	}
	thread->is_running = error == 0;
	if (error != 0)
		errno = error;
	return thread->is_running;
}

void
thread_join(struct thread *thread)
{
	if (thread->is_running)
		(void)pthread_join(thread->id, NULL);
	thread->is_running = false;
}
