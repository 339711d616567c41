/* SPDX-License-Identifier: ISC */
#include "lib/target/pending.h"

#include <string.h>

void
pending_init(struct pending_table *t, struct pending *entries, size_t max,
    struct pending_bucket *buckets, size_t nbuckets)
{
	size_t i;

	memset(t, 0, sizeof(*t));
	for (i = 0; i < PENDING_STATES; i++)
		TAILQ_INIT(&t->list[i]);
	t->buckets = buckets;
	t->nbuckets = nbuckets;
	for (i = 0; i < nbuckets; i++)
		LIST_INIT(&buckets[i]);
	for (i = 0; i < max; i++) {
		entries[i].state = PENDING_UNUSED;
		TAILQ_INSERT_TAIL(&t->list[PENDING_UNUSED], &entries[i], link);
	}
	t->count[PENDING_UNUSED] = max;
}

static bool
has_id(enum pending_state state)
{
	return state == PENDING_SENT || state == PENDING_OVERDUE;
}

/* Moves p to the list of another state: requeued and released entries to the
 * head, others to the tail. */
static void
set_state(struct pending_table *t, struct pending *p, enum pending_state to)
{
	bool is_first = to == PENDING_UNUSED ||
			(to == PENDING_WAITING && p->state != PENDING_UNUSED);

	if (has_id(p->state) && !has_id(to))
		LIST_REMOVE(p, hash_link);
	if (has_id(p->state))
		t->awaited[p->proto]--;
	if (has_id(to))
		t->awaited[p->proto]++;
	TAILQ_REMOVE(&t->list[p->state], p, link);
	t->count[p->state]--;
	p->state = to;
	t->count[to]++;
	if (is_first)
		TAILQ_INSERT_HEAD(&t->list[to], p, link);
	else
		TAILQ_INSERT_TAIL(&t->list[to], p, link);
}

struct pending *
pending_add(struct pending_table *t)
{
	struct pending *p = TAILQ_FIRST(&t->list[PENDING_UNUSED]);

	if (p == NULL)
		return NULL;
	set_state(t, p, PENDING_WAITING);
	p->times_sent = 0;
	p->is_cancelled = false;
	p->received = (struct forward_response){.kind = FORWARD_NO_RESPONSE};
	return p;
}

static struct pending_bucket *
bucket_of(const struct pending_table *t, uint16_t id)
{
	return &t->buckets[id & (t->nbuckets - 1)];
}

bool
pending_mark_sent(struct pending_table *t, struct pending *p, uint16_t id)
{
	if (pending_find(t, PROTO_UDP, id) != NULL ||
	    pending_find(t, PROTO_TCP, id) != NULL)
		return false;
	p->forward.id = id;
	p->times_sent++;
	set_state(t, p, PENDING_SENT);
	LIST_INSERT_HEAD(bucket_of(t, id), p, hash_link);
	return true;
}

struct pending *
pending_find(const struct pending_table *t, enum proto proto, uint16_t id)
{
	struct pending *p;

	LIST_FOREACH (p, bucket_of(t, id), hash_link) {
		if (p->forward.id == id && p->proto == proto)
			return p;
	}
	return NULL;
}

void
pending_requeue(struct pending_table *t, struct pending *p)
{
	set_state(t, p, PENDING_WAITING);
}

void
pending_mark_overdue(struct pending_table *t, struct pending *p)
{
	set_state(t, p, PENDING_OVERDUE);
}

void
pending_remove(struct pending_table *t, struct pending *p)
{
	set_state(t, p, PENDING_UNUSED);
	p->req = NULL;
}

bool
pending_is_empty(const struct pending_table *t)
{
	return t->count[PENDING_WAITING] == 0 && t->count[PENDING_SENT] == 0 &&
	       t->count[PENDING_OVERDUE] == 0;
}

struct pending *
pending_oldest_sent(const struct pending_table *t)
{
	struct pending *p = TAILQ_FIRST(&t->list[PENDING_OVERDUE]);

	return p != NULL ? p : TAILQ_FIRST(&t->list[PENDING_SENT]);
}
