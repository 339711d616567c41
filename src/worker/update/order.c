/* SPDX-License-Identifier: ISC */
#include "worker/update/order.h"

#include "lib/base/siphash.h"

static struct order_entry *
find(struct order_entry *e, uint64_t id)
{
	while (e != NULL && e->id != id)
		e = LIST_NEXT(e, link);
	return e;
}

struct order_entry *
order_join(struct order *o, struct update *u, const struct name *name,
    struct order_entry **list)
{
	struct name lower = *name;
	struct order_entry *e;
	uint64_t id;

	name_lower(&lower);
	id = siphash(o->key, lower.data, lower.len);
	e = find(LIST_FIRST(&o->buckets[id % ORDER_BUCKETS]), id);
	if (e != NULL && e->update == u)
		return e;
	if ((e = o->free) != NULL)
		o->free = e->next;
	else if (o->ntouched < o->capacity)
		e = &o->entries[o->ntouched++];
	else
		return NULL;
	*e = (struct order_entry){.next = *list, .update = u, .id = id};
	*list = e;
	LIST_INSERT_HEAD(&o->buckets[id % ORDER_BUCKETS], e, link);
	return e;
}

struct order_entry *
order_previous(const struct order_entry *e)
{
	return find(LIST_NEXT(e, link), e->id);
}

void
order_leave(struct order *o, struct order_entry *list)
{
	struct order_entry *e;

	while ((e = list) != NULL) {
		list = e->next;
		LIST_REMOVE(e, link);
		e->next = o->free;
		o->free = e;
	}
}
