/* SPDX-License-Identifier: ISC */
#include "worker/update/order.h"

#include "lib/base/siphash.h"

static struct order_entry *
find(struct order_entry *entry, uint64_t id)
{
	while (entry != NULL && entry->id != id)
		entry = LIST_NEXT(entry, link);
	return entry;
}

struct order_entry *
order_enqueue(struct order *order, struct update *update,
    const struct name *name, struct order_entry **list)
{
	struct name lower = *name;
	struct order_entry *entry;
	uint64_t id;

	name_lower(&lower);
	id = siphash(order->key, lower.data, lower.len);
	entry = find(LIST_FIRST(&order->buckets[id % ORDER_BUCKETS]), id);
	/* With two entries for one name, the update would wait for itself. */
	if (entry != NULL && entry->update == update)
		return entry;
	/* Reuse entries first, since untouched pages need no memory. */
	if ((entry = order->free) != NULL)
		order->free = entry->next;
	else if (order->ntouched < order->capacity)
		entry = &order->entries[order->ntouched++];
	else
		return NULL;
	*entry =
	    (struct order_entry){.next = *list, .update = update, .id = id};
	*list = entry;
	LIST_INSERT_HEAD(&order->buckets[id % ORDER_BUCKETS], entry, link);
	return entry;
}

struct order_entry *
order_previous(const struct order_entry *entry)
{
	return find(LIST_NEXT(entry, link), entry->id);
}

void
order_dequeue(struct order *order, struct order_entry *list)
{
	struct order_entry *entry;

	while ((entry = list) != NULL) {
		list = entry->next;
		LIST_REMOVE(entry, link);
		entry->next = order->free;
		order->free = entry;
	}
}
