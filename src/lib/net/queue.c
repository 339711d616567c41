/* SPDX-License-Identifier: ISC */
#include "lib/net/queue.h"

#include <stdlib.h>
#include <string.h>

bool
queue_init(struct queue *queue, size_t capacity, size_t item_len)
{
	size_t n = 2;

	while (n < capacity)
		n *= 2;
	atomic_init(&queue->head, 0);
	atomic_init(&queue->tail, 0);
	queue->mask = n - 1;
	queue->item_len = item_len;
	queue->items = calloc(n, item_len);
	return queue->items != NULL;
}

void
queue_free(struct queue *queue)
{
	free(queue->items);
	queue->items = NULL;
}

bool
queue_push(struct queue *queue, const void *item)
{
	size_t tail = atomic_load_explicit(&queue->tail, memory_order_relaxed);
	size_t head = atomic_load_explicit(&queue->head, memory_order_acquire);

	if (tail - head > queue->mask)
		return false;
	memcpy(queue->items + (tail & queue->mask) * queue->item_len, item,
	    queue->item_len);
	/* Must be sequentially consistent: see wakeup_begin_wait(). */
	atomic_store(&queue->tail, tail + 1);
	return true;
}

bool
queue_pop(struct queue *queue, void *item)
{
	size_t head = atomic_load_explicit(&queue->head, memory_order_relaxed);

	if (head == atomic_load_explicit(&queue->tail, memory_order_acquire))
		return false;
	memcpy(item, queue->items + (head & queue->mask) * queue->item_len,
	    queue->item_len);
	atomic_store_explicit(&queue->head, head + 1, memory_order_release);
	return true;
}

bool
queue_is_empty(struct queue *queue)
{
	return atomic_load_explicit(&queue->head, memory_order_relaxed) ==
	       atomic_load(&queue->tail);
}
