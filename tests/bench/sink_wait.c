/* SPDX-License-Identifier: ISC */
#include "sink.h"

#include <err.h>
#include <stdlib.h>

/* A min-heap of indexes into slots, ordered by due time. */
static struct sink_response *slots;
static uint32_t *heap;
static size_t waiting, capacity;

static uint64_t
due(size_t i)
{
	return slots[heap[i]].due_ns;
}

static void
swap(size_t a, size_t b)
{
	uint32_t slot = heap[a];

	heap[a] = heap[b];
	heap[b] = slot;
}

static void
grow(void)
{
	size_t more = capacity == 0 ? 1024 : 2 * capacity;

	slots = reallocarray(slots, more, sizeof(*slots));
	heap = reallocarray(heap, more, sizeof(*heap));
	if (slots == NULL || heap == NULL)
		err(1, "out of memory");
	for (; capacity < more; capacity++)
		heap[capacity] = (uint32_t)capacity;
}

void
sink_wait_put(const struct sink_response *a)
{
	size_t i;

	if (waiting == capacity)
		grow();
	i = waiting++;
	slots[heap[i]] = *a;
	for (; i > 0 && due(i) < due((i - 1) / 2); i = (i - 1) / 2)
		swap(i, (i - 1) / 2);
}

const struct sink_response *
sink_wait_pop(uint64_t now_ns)
{
	size_t i = 0, child;

	if (waiting == 0 || due(0) > now_ns)
		return NULL;
	swap(0, --waiting);
	while ((child = 2 * i + 1) < waiting) {
		if (child + 1 < waiting && due(child + 1) < due(child))
			child++;
		if (due(i) <= due(child))
			break;
		swap(i, child);
		i = child;
	}
	return &slots[heap[waiting]];
}

uint64_t
sink_wait_due_ns(void)
{
	return waiting > 0 ? due(0) : UINT64_MAX;
}
