/* SPDX-License-Identifier: ISC */
/* Tests struct queue and struct wakeup, in one thread and across threads. */
#include "lib/net/queue.h"
#include "lib/net/wakeup.h"

#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <unistd.h>

#include "check.h"

#define ITEMS 200000u
#define ROUND_TRIPS 10000u

/* Fills an item with a pattern derived from its sequence number. */
static void
fill_item(uint8_t *item, size_t len, size_t number)
{
	size_t i;

	for (i = 0; i < len; i++)
		item[i] = (uint8_t)(number >> (8 * (i % 4)) ^ i);
}

static const struct {
	const char *name;
	size_t capacity, item_len, slots;
	size_t first; /* initial index, to test wraparound */
} rings[] = {
    {"1 of 1", 1, 1, 2, 0},
    {"2 of 4", 2, 4, 2, 0},
    {"3 of 16", 3, 16, 4, 0},
    {"5 of 7", 5, 7, 8, SIZE_MAX - 20},
    {"8 of 24", 8, 24, 8, SIZE_MAX},
    {"1000 of 32", 1000, 32, 1024, SIZE_MAX - 5000},
};

static void
check_ring(const char *row, struct queue *q, size_t slots)
{
	uint8_t item[64], want[64];
	size_t put = 0, taken = 0, step;
	unsigned seed = 1;

	for (step = 0; step < 20 * slots + 1000; step++) {
		seed = seed * 1103515245 + 12345;
		/* Alternate between mostly filling and mostly draining. */
		if ((seed >> 16) % 4 < (step / (2 * slots) % 2 == 0 ? 3 : 1)) {
			fill_item(item, q->item_len, put);
			check_row_int(row, queue_push(q, item),
			    put - taken < slots);
			put += put - taken < slots;
		} else {
			check_row_int(row, queue_pop(q, item), taken < put);
			if (taken == put)
				continue;
			fill_item(want, q->item_len, taken++);
			check_row_octets(row, item, q->item_len, want,
			    q->item_len);
		}
		check_row_int(row, queue_is_empty(q), put == taken);
	}
}

static void
test_queue_is_bounded_fifo(void **state)
{
	struct queue q;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rings); i++) {
		check_row(rings[i].name,
		    queue_init(&q, rings[i].capacity, rings[i].item_len));
		atomic_store(&q.head, rings[i].first);
		atomic_store(&q.tail, rings[i].first);
		check_row(rings[i].name, queue_is_empty(&q));
		check_ring(rings[i].name, &q, rings[i].slots);
		queue_free(&q);
		queue_free(&q);
	}
}

static bool
is_readable(const struct wakeup *w)
{
	struct pollfd pfd = {.fd = w->fds[0], .events = POLLIN};

	return poll(&pfd, 1, 0) == 1;
}

static void
test_signal_writes_only_when_sleeping(void **state)
{
	struct wakeup w;

	(void)state;
	check_row("init", wakeup_init(&w));
	wakeup_signal(&w);
	check_row("signalled while awake", !is_readable(&w));
	wakeup_begin_wait(&w);
	check_row("asleep", !is_readable(&w));
	wakeup_signal(&w);
	check_row("signalled while asleep", is_readable(&w));
	wakeup_signal(&w);
	wakeup_signal(&w);
	wakeup_end_wait(&w, true);
	check_row("awake", !is_readable(&w));
	wakeup_signal(&w);
	check_row("signalled while awake again", !is_readable(&w));
	wakeup_begin_wait(&w);
	wakeup_end_wait(&w, false);
	check_row("not signalled", !is_readable(&w));
	wakeup_signal(&w);
	check_row("still awake", !is_readable(&w));
	wakeup_stop(&w);
	check_row("stopped while awake", is_readable(&w));
	wakeup_free(&w);
	wakeup_free(&w);
}

static void
run_iteration(struct wakeup *w)
{
	wakeup_begin_wait(w);
	wakeup_end_wait(w, is_readable(w));
}

/* The producer sees is_sleeping, but its write arrives after the consumer has
 * woken. This may cause one spurious wakeup, but no busy loop. */
static void
test_late_signal_is_drained(void **state)
{
	struct wakeup w;

	(void)state;
	check_row("late signal", wakeup_init(&w));
	wakeup_begin_wait(&w);
	check_row("late signal", atomic_exchange(&w.is_sleeping, false));
	wakeup_end_wait(&w, false);
	check_row_int("late signal", write(w.fds[1], "", 1), 1);
	run_iteration(&w);
	wakeup_begin_wait(&w);
	check_row("late signal, next iteration", !is_readable(&w));
	wakeup_signal(&w);
	check_row("the next signal arrives", is_readable(&w));
	wakeup_end_wait(&w, true);
	wakeup_free(&w);
}

/* The wakeup still works after enough late signals to fill the pipe. */
static void
test_full_pipe_is_drained(void **state)
{
	struct wakeup w;
	size_t i;

	(void)state;
	check_row("late signals", wakeup_init(&w));
	for (i = 0; i < 200000; i++) {
		wakeup_begin_wait(&w);
		wakeup_signal(&w);
		wakeup_end_wait(&w, false);
	}
	for (i = 0; i < 200000 && is_readable(&w); i++)
		run_iteration(&w);
	check_row("late signals", !is_readable(&w));
	wakeup_begin_wait(&w);
	wakeup_signal(&w);
	check_row("the next signal arrives", is_readable(&w));
	wakeup_free(&w);
}

/* Each producer has its own queue; all share one wakeup and one consumer. */
#define PRODUCERS_MAX 3

struct channel {
	struct queue q;
	struct wakeup *wakeup;
	unsigned items;
	unsigned burst;
	bool waits_for_sleep;
};

static void *
produce(void *arg)
{
	struct channel *c = arg;
	unsigned i;

	for (i = 0; i < c->items; i++) {
		while (!queue_push(&c->q, &i)) {
			wakeup_signal(c->wakeup);
			sched_yield();
		}
		if (i % c->burst != 0 && i + 1 != c->items)
			continue;
		/* Race the signal against the consumer going to sleep. */
		while (c->waits_for_sleep && i % 64 == 0 &&
		       !atomic_load(&c->wakeup->is_sleeping) &&
		       !queue_is_empty(&c->q))
			sched_yield();
		wakeup_signal(c->wakeup);
	}
	return NULL;
}

static bool
are_empty(struct channel *channels, size_t n)
{
	size_t i;

	for (i = 0; i < n; i++) {
		if (!queue_is_empty(&channels[i].q))
			return false;
	}
	return true;
}

/* Waits for items with the same protocol as the daemon's threads. */
static void
sleep_on(struct wakeup *w, struct channel *channels, size_t n)
{
	struct pollfd pfd = {.fd = w->fds[0], .events = POLLIN};
	int ready;

	wakeup_begin_wait(w);
	ready = poll(&pfd, 1, are_empty(channels, n) ? -1 : 0);
	wakeup_end_wait(w, ready > 0 && pfd.revents != 0);
}

/* Returns the number of the first mismatched item, or UINT32_MAX if none. */
static unsigned
consume(struct wakeup *w, struct channel *channels, size_t n)
{
	unsigned next[PRODUCERS_MAX] = {0}, item;
	size_t i, left = n;

	while (left > 0) {
		for (i = 0; i < n; i++) {
			while (queue_pop(&channels[i].q, &item)) {
				if (item != next[i])
					return next[i];
				if (++next[i] == channels[i].items)
					left--;
			}
		}
		if (left > 0)
			sleep_on(w, channels, n);
	}
	return UINT32_MAX;
}

static const struct {
	const char *name;
	size_t producers;
	size_t capacity;
	unsigned items, burst;
	bool waits_for_sleep;
} workloads[] = {
    {"one by one", 1, 256, ITEMS, 1, false},
    {"bursts of 16", 1, 256, ITEMS, 16, false},
    {"tiny ring", 1, 2, ITEMS / 4, 1, false},
    {"burst larger than the ring", 1, 8, ITEMS / 4, 100, false},
    {"waiting for sleep", 1, 256, ITEMS / 4, 1, true},
    {"three producers", 3, 64, ITEMS / 4, 3, false},
};

static void
run_workload(size_t row)
{
	struct channel channels[PRODUCERS_MAX];
	pthread_t threads[PRODUCERS_MAX];
	size_t i, n = workloads[row].producers;
	struct wakeup w;

	assert_true(wakeup_init(&w));
	for (i = 0; i < n; i++) {
		channels[i].wakeup = &w;
		channels[i].items = workloads[row].items;
		channels[i].burst = workloads[row].burst;
		channels[i].waits_for_sleep = workloads[row].waits_for_sleep;
		assert_true(queue_init(&channels[i].q, workloads[row].capacity,
		    sizeof(unsigned)));
		assert_int_equal(pthread_create(&threads[i], NULL, produce,
				     &channels[i]),
		    0);
	}
	check_row_int(workloads[row].name, consume(&w, channels, n),
	    UINT32_MAX);
	for (i = 0; i < n; i++) {
		pthread_join(threads[i], NULL);
		check_row(workloads[row].name, queue_is_empty(&channels[i].q));
		queue_free(&channels[i].q);
	}
	wakeup_free(&w);
}

static void
test_order_is_kept_across_threads(void **state)
{
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(workloads); i++)
		run_workload(i);
}

/* One of two threads that wake each other alternately. */
struct side {
	struct channel in;
	struct channel *out;
};

static bool
echo(struct side *s, unsigned first)
{
	unsigned i, item;

	for (i = 0; i < ROUND_TRIPS; i++) {
		item = i;
		if (first != 0) {
			(void)queue_push(&s->out->q, &item);
			wakeup_signal(s->out->wakeup);
		}
		while (!queue_pop(&s->in.q, &item))
			sleep_on(s->in.wakeup, &s->in, 1);
		if (item != i)
			return false;
		if (first == 0) {
			(void)queue_push(&s->out->q, &item);
			wakeup_signal(s->out->wakeup);
		}
	}
	return true;
}

static void *
echo_thread(void *arg)
{
	return echo(arg, 0) ? arg : NULL;
}

static void
test_no_wakeup_is_lost(void **state)
{
	struct wakeup wakeups[2];
	struct side sides[2];
	pthread_t thread;
	void *result;
	size_t i;

	(void)state;
	for (i = 0; i < 2; i++) {
		assert_true(wakeup_init(&wakeups[i]));
		assert_true(queue_init(&sides[i].in.q, 4, sizeof(unsigned)));
		sides[i].in.wakeup = &wakeups[i];
		sides[i].out = &sides[1 - i].in;
	}
	assert_int_equal(pthread_create(&thread, NULL, echo_thread, &sides[1]),
	    0);
	check_row("round trips", echo(&sides[0], 1));
	pthread_join(thread, &result);
	check_row("round trips", result != NULL);
	for (i = 0; i < 2; i++) {
		queue_free(&sides[i].in.q);
		wakeup_free(&wakeups[i]);
	}
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_queue_is_bounded_fifo),
	    cmocka_unit_test(test_signal_writes_only_when_sleeping),
	    cmocka_unit_test(test_late_signal_is_drained),
	    cmocka_unit_test(test_full_pipe_is_drained),
	    cmocka_unit_test(test_order_is_kept_across_threads),
	    cmocka_unit_test(test_no_wakeup_is_lost),
	};

	return cmocka_run_group_tests_name("queue", tests, NULL, NULL);
}
