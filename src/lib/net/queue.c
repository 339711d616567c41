/* SPDX-License-Identifier: ISC */
#include "lib/net/queue.h"

#include <stdlib.h>
#include <string.h>

bool
queue_init(struct queue *q, size_t capacity, size_t item_len)
{
	size_t n = 2;

	while (n < capacity)
		n *= 2;
	atomic_init(&q->head, 0);
	atomic_init(&q->tail, 0);
	q->mask = n - 1;
	q->item_len = item_len;
	q->items = calloc(n, item_len);
	return q->items != NULL;
}

void
queue_free(struct queue *q)
{
	free(q->items);
	q->items = NULL;
}

bool
queue_push(struct queue *q, const void *item)
{
	size_t tail = atomic_load_explicit(&q->tail, memory_order_relaxed);
	size_t head = atomic_load_explicit(&q->head, memory_order_acquire);

	if (tail - head > q->mask)
		return false;
	memcpy(q->items + (tail & q->mask) * q->item_len, item, q->item_len);
	/* Must be sequentially consistent: see wakeup_begin_wait(). */
	atomic_store(&q->tail, tail + 1);
	return true;
}

bool
queue_pop(struct queue *q, void *item)
{
	size_t head = atomic_load_explicit(&q->head, memory_order_relaxed);

	if (head == atomic_load_explicit(&q->tail, memory_order_acquire))
		return false;
	memcpy(item, q->items + (head & q->mask) * q->item_len, q->item_len);
	atomic_store_explicit(&q->head, head + 1, memory_order_release);
	return true;
}

bool
queue_is_empty(struct queue *q)
{
	return atomic_load_explicit(&q->head, memory_order_relaxed) ==
	       atomic_load(&q->tail);
}
