/* SPDX-License-Identifier: ISC */
#include "lib/base/thread.h"

#include <errno.h>
#include <signal.h>

#define STACK_SIZE (256 * 1024)

static void *
thread_main(void *arg)
{
	struct thread *t = arg;

	t->run(t->arg);
	return NULL;
}

bool
thread_start(struct thread *t, void (*run)(void *arg), void *arg)
{
	sigset_t all, old;
	pthread_attr_t attr;
	int error = pthread_attr_init(&attr);

	t->run = run;
	t->arg = arg;
	if (error == 0) {
		error = pthread_attr_setstacksize(&attr, STACK_SIZE);
		sigfillset(&all);
		(void)pthread_sigmask(SIG_SETMASK, &all, &old);
		if (error == 0)
			error = pthread_create(&t->id, &attr, thread_main, t);
		(void)pthread_sigmask(SIG_SETMASK, &old, NULL);
		(void)pthread_attr_destroy(&attr);
	}
	t->is_running = error == 0;
	if (error != 0)
		errno = error;
	return t->is_running;
}

void
thread_join(struct thread *t)
{
	if (t->is_running)
		(void)pthread_join(t->id, NULL);
	t->is_running = false;
}
