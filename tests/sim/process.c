/* SPDX-License-Identifier: ISC */
/*
 * ucontext only enters a new stack. Later switches use _longjmp(), because
 * swapcontext() makes a system call. The fortified _longjmp() rejects that.
 */
#undef _FORTIFY_SOURCE

#include "process.h"

#include <sys/mman.h>

#include <errno.h>
#include <setjmp.h>
#include <stdlib.h>
#include <string.h>
#include <ucontext.h>

#ifdef HAVE_VALGRIND_VALGRIND_H
#include <valgrind/valgrind.h>
#else
#define VALGRIND_STACK_REGISTER(start, end) 0
#endif

#include "lib/base/mono.h"
#include "lib/base/thread.h"
#include "support.h"
#include "host.h"
#include "lib/net/sock.h"
#include "world.h"

#define STACK_SIZE (1024 * 1024)
#define GUARD_SIZE (64 * 1024)

/* Present with AddressSanitizer. */
void __sanitizer_start_switch_fiber(void **, const void *, size_t)
    __attribute__((weak));
void __sanitizer_finish_switch_fiber(void *, const void **, size_t *)
    __attribute__((weak));

/* The linker redirects the allocator: see sim.am. */
void *__real_malloc(size_t), *__wrap_malloc(size_t);
void *__real_calloc(size_t, size_t), *__wrap_calloc(size_t, size_t);
void *__real_realloc(void *, size_t), *__wrap_realloc(void *, size_t);
void *__wrap_reallocarray(void *, size_t, size_t);
void __real_free(void *), __wrap_free(void *);
char *__real_ldns_rdf2str(const void *), *__wrap_ldns_rdf2str(const void *);
char *__real_ldns_rr_type2str(int), *__wrap_ldns_rr_type2str(int);

/* Stacks are reused, and never freed. */
struct stack {
	struct stack *next_idle;
	const void *bottom;
	size_t size;
	void *fake_stack; /* AddressSanitizer's */
	jmp_buf context;
	jmp_buf outermost;
};

struct coroutine {
	struct coroutine *next; /* in its process */
	struct process *process;
	struct thread *handle; /* NULL for the main thread */
	void (*run)(void *);
	void *arg;
	struct stack *stack; /* NULL once it has exited */
	struct coroutine *joiner;
	uint64_t due_us;
};

struct coroutine *process_thread;
struct process *process_current;

static struct stack scheduler, *idle_stacks;
static struct process simulator; /* owns what process_alloc() returns */

/* ---- memory */

static void *
own(struct process *p, void *block)
{
	if (p == NULL || block == NULL)
		return block;
	if (p->nblocks == p->max_blocks) {
		p->max_blocks = 2 * p->max_blocks + 64;
		p->blocks =
		    __real_realloc(p->blocks, p->max_blocks * sizeof(void *));
		must(p->blocks != NULL);
	}
	return p->blocks[p->nblocks++] = block;
}

static void
disown(struct process *p, const void *block)
{
	size_t i;

	if (p == NULL || block == NULL)
		return;
	for (i = p->nblocks; i > 0 && p->blocks[i - 1] != block; i--)
		continue;
	must(i > 0);
	p->blocks[i - 1] = p->blocks[--p->nblocks];
}

static void
free_blocks(struct process *p)
{
	while (p->nblocks > 0)
		__real_free(p->blocks[--p->nblocks]);
	__real_free(p->blocks);
	p->blocks = NULL;
	p->max_blocks = 0;
}

static bool
has_memory(void)
{
	if (process_current == NULL ||
	    draw_from(&simulation.allocation_state) % 100 >=
		process_current->malloc_failures)
		return true;
	errno = ENOMEM;
	return false;
}

void *
__wrap_malloc(size_t size)
{
	return has_memory() ? own(process_current, __real_malloc(size)) : NULL;
}

void *
__wrap_calloc(size_t count, size_t size)
{
	if (!has_memory())
		return NULL;
	return own(process_current, __real_calloc(count, size));
}

void *
__wrap_realloc(void *block, size_t size)
{
	if (!has_memory())
		return NULL;
	disown(process_current, block);
	return own(process_current, __real_realloc(block, size));
}

void *
__wrap_reallocarray(void *block, size_t count, size_t size)
{
	return __wrap_realloc(block, count * size);
}

void
__wrap_free(void *block)
{
	disown(process_current, block);
	__real_free(block);
}

#ifdef SIM_HAS_LDNS
/* The linker does not wrap malloc() within ldns, but we free these texts. */
char *
__wrap_ldns_rdf2str(const void *field)
{
	return own(process_current, __real_ldns_rdf2str(field));
}

char *
__wrap_ldns_rr_type2str(int type)
{
	return own(process_current, __real_ldns_rr_type2str(type));
}
#endif

void *
process_alloc(size_t size)
{
	void *block = __real_calloc(1, size);

	must(block != NULL);
	return own(&simulator, block);
}

void
process_reset(void)
{
	free_blocks(&simulator);
}

/* ---- stacks */

/* Continues on another stack: at entry, or else where it left off. */
static void
switch_stack(struct stack *from, struct stack *to, const ucontext_t *entry)
{
	if (_setjmp(from->context) == 0) {
		if (__sanitizer_start_switch_fiber != NULL)
			__sanitizer_start_switch_fiber(&from->fake_stack,
			    to->bottom, to->size);
		if (entry != NULL)
			setcontext(entry);
		_longjmp(to->context, 1);
	}
	if (__sanitizer_finish_switch_fiber != NULL)
		__sanitizer_finish_switch_fiber(from->fake_stack, NULL, NULL);
}

/* Runs one thread after another. */
static void
stack_main(void)
{
	struct stack *volatile s = process_thread->stack;

	if (__sanitizer_finish_switch_fiber != NULL)
		__sanitizer_finish_switch_fiber(NULL, &scheduler.bottom,
		    &scheduler.size);
	for (;;) {
		if (_setjmp(s->outermost) == 0) {
			if (process_current->is_running)
				process_thread->run(process_thread->arg);
		}
		process_thread->stack = NULL;
		s->next_idle = idle_stacks;
		idle_stacks = s;
		switch_stack(s, &scheduler, NULL);
	}
}

static const ucontext_t *
map_stack(struct stack *s)
{
	static ucontext_t entry;
	char *base;

	must(getcontext(&entry) == 0);
	base = mmap(NULL, GUARD_SIZE + STACK_SIZE, PROT_READ | PROT_WRITE,
	    MAP_PRIVATE | MAP_ANON, -1, 0);
	must(base != MAP_FAILED && mprotect(base, GUARD_SIZE, PROT_NONE) == 0);
	base += GUARD_SIZE;
	(void)VALGRIND_STACK_REGISTER(base, base + STACK_SIZE);
	s->bottom = entry.uc_stack.ss_sp = base;
	s->size = entry.uc_stack.ss_size = STACK_SIZE;
	makecontext(&entry, stack_main, 0);
	return &entry;
}

static void
resume(struct coroutine *c)
{
	must(process_thread == NULL);
	process_thread = c;
	process_current = c->process;
	switch_stack(&scheduler, c->stack,
	    c->stack->bottom == NULL ? map_stack(c->stack) : NULL);
	process_thread = NULL;
	process_current = NULL;
}

static void
yield(void)
{
	switch_stack(process_thread->stack, &scheduler, NULL);
	if (!process_current->is_running)
		_longjmp(process_thread->stack->outermost, 1);
}

/* ---- scheduling */

static void
terminate(struct process *p, bool has_power)
{
	struct coroutine *c;

	p->is_running = false;
	for (c = p->threads; c != NULL; c = c->next) {
		if (c->stack != NULL)
			resume(c);
	}
	net_abandon(p, has_power);
	host_abandon(p);
	free_blocks(p);
	p->on_exit(p);
}

static void dispatch(void *coroutine, uint64_t arg);

static void
schedule(struct coroutine *c, uint64_t at_us)
{
	if (at_us >= c->due_us)
		return;
	c->due_us = at_us;
	clock_at(at_us, dispatch, c, 0);
}

static void
dispatch(void *coroutine, uint64_t arg)
{
	struct coroutine *c = coroutine;
	struct process *p = c->process;

	(void)arg;
	if (c->stack == NULL || c->due_us != clock_now.now_us)
		return;
	c->due_us = UINT64_MAX;
	if (p->stopped_until_us > clock_now.now_us) {
		schedule(c, p->stopped_until_us + below(100));
		return;
	}
	if (p->polls_left > 0 && --p->polls_left == 0) {
		process_kill(p, true);
		return;
	}
	resume(c);
	if (c->stack != NULL)
		return;
	process_wake(c->joiner);
	if (c->handle != NULL)
		return;
	if (p->nblocks > 0)
		fail("a process leaks %zu blocks", p->nblocks);
	terminate(p, true);
}

void
process_wake(struct coroutine *c)
{
	if (c != NULL)
		schedule(c,
		    clock_now.now_us + 2 + below(percent(2) ? 3000 : 40));
}

static void
spawn(struct process *p, struct thread *handle, void (*run)(void *), void *arg)
{
	struct coroutine *c = process_alloc(sizeof(*c));

	if (idle_stacks == NULL)
		idle_stacks = __real_calloc(1, sizeof(*idle_stacks));
	must(idle_stacks != NULL);
	*c = (struct coroutine){
	    p->threads, p, handle, run, arg, idle_stacks, NULL, UINT64_MAX};
	idle_stacks = idle_stacks->next_idle;
	p->threads = c;
	process_wake(c);
}

void
process_start(struct process *p)
{
	p->is_running = true;
	spawn(p, NULL, p->main, p);
}

void
process_kill(struct process *p, bool has_power)
{
	if (!p->is_running)
		return;
	p->was_killed = true;
	terminate(p, has_power);
}

/* ---- what the product calls */

bool
thread_start(struct thread *t, void (*run)(void *), void *arg)
{
	spawn(process_current, t, run, arg);
	t->is_running = true;
	return true;
}

void
thread_join(struct thread *t)
{
	struct coroutine *c = process_current->threads;

	while (c != NULL && c->handle != t)
		c = c->next;
	while (c != NULL && c->stack != NULL) {
		c->joiner = process_thread;
		yield();
	}
	t->is_running = false;
}

static bool
is_ready(struct pollfd *pfd, size_t n)
{
	int any = 0;
	size_t i;

	for (i = 0; i < n; i++)
		any |= pfd[i].revents = net_ready(pfd[i].fd, pfd[i].events);
	return any != 0;
}

void
sock_poll(struct pollfd *pfd, size_t n, uint64_t until_us)
{
	/* Even then time passes, and other threads may run. */
	if (is_ready(pfd, n) || until_us <= clock_now.now_us)
		process_wake(process_thread);
	do {
		/* poll() has a precision of milliseconds. */
		if (until_us != UINT64_MAX && until_us > clock_now.now_us)
			schedule(process_thread, until_us + below(1000));
		yield();
	} while (!is_ready(pfd, n) && until_us > clock_now.now_us);
}

uint64_t
mono_us(void)
{
	return clock_now.now_us;
}

static uint64_t
skewed_ms(void)
{
	uint64_t ms = WALL_START_MS + clock_now.now_us / 1000;

	if (process_current != NULL)
		ms += world.skew_ms[process_current->host];
	return ms;
}

uint64_t
wall_ms(void)
{
	if (process_current == NULL)
		return skewed_ms();
	return skewed_ms() + world.ahead_ms[process_current->host];
}

uint64_t
wall_s(void)
{
	return skewed_ms() / 1000;
}

void
arc4random_buf(void *data, size_t len)
{
	uint8_t *p = data;

	for (; len > 0; len--)
		*p++ = (uint8_t)draw();
}

uint32_t
arc4random(void)
{
	return (uint32_t)draw();
}

uint32_t
arc4random_uniform(uint32_t n)
{
	return below(n);
}
