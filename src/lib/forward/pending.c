/* SPDX-License-Identifier: ISC */
#include "lib/forward/pending.h"

#include <assert.h>
#include <string.h>

void
pending_init(struct pending_table *table, struct pending *entries, size_t max)
{
	size_t i;

	memset(table, 0, sizeof(*table));
	for (i = 0; i < PENDING_STATES; i++)
		TAILQ_INIT(&table->list[i]);
	for (i = 0; i < PENDING_BUCKETS; i++)
		LIST_INIT(&table->buckets[i]);
	for (i = 0; i < max; i++) {
		entries[i].state = PENDING_UNUSED;
		TAILQ_INSERT_TAIL(&table->list[PENDING_UNUSED], &entries[i],
		    link);
	}
	table->count[PENDING_UNUSED] = max;
}

static bool
has_id(enum pending_state state)
{
	return state == PENDING_SENT || state == PENDING_OVERDUE;
}

/* Moves the request to the list of another state: requeued and released entries
 * to the head, others to the tail. */
static void
set_state(struct pending_table *table, struct pending *pending,
    enum pending_state to)
{
	bool is_first =
	    to == PENDING_UNUSED ||
	    (to == PENDING_WAITING && pending->state != PENDING_UNUSED);

	if (has_id(pending->state) && !has_id(to))
		LIST_REMOVE(pending, hash_link);
	if (has_id(pending->state))
		table->awaited[pending->proto]--;
	if (has_id(to))
		table->awaited[pending->proto]++;
	if (pending->state == PENDING_SENT && !pending->is_follower)
		table->nleaders--;
	if (to == PENDING_SENT && !pending->is_follower)
		table->nleaders++;
	if (!has_id(to))
		pending->is_follower = false;
	TAILQ_REMOVE(&table->list[pending->state], pending, link);
	table->count[pending->state]--;
	pending->state = to;
	table->count[to]++;
	if (is_first)
		TAILQ_INSERT_HEAD(&table->list[to], pending, link);
	else
		TAILQ_INSERT_TAIL(&table->list[to], pending, link);
}

struct pending *
pending_add(struct pending_table *table)
{
	struct pending *pending = TAILQ_FIRST(&table->list[PENDING_UNUSED]);

	if (pending == NULL)
		return NULL;
	set_state(table, pending, PENDING_WAITING);
	pending->times_sent = 0;
	pending->is_cancelled = false;
	pending->must_go_alone = false;
	pending->received =
	    (struct forward_response){.kind = FORWARD_NO_RESPONSE};
	return pending;
}

static size_t
bucket_of(uint16_t id)
{
	return id % PENDING_BUCKETS;
}

bool
pending_mark_sent(struct pending_table *table, struct pending *pending,
    uint16_t id)
{
	if (pending_find(table, PROTO_UDP, id) != NULL ||
	    pending_find(table, PROTO_TCP, id) != NULL)
		return false;
	pending->forward.id = id;
	pending->sequence = ++table->sent_sequence;
	pending->times_sent++;
	set_state(table, pending, PENDING_SENT);
	LIST_INSERT_HEAD(&table->buckets[bucket_of(id)], pending, hash_link);
	return true;
}

void
pending_follow(struct pending_table *table, struct pending *pending,
    const struct pending *leader, uint64_t now_us)
{
	assert(pending->state == PENDING_WAITING &&
	       leader->state == PENDING_SENT);
	assert(pending->proto == leader->proto);
	pending->forward = leader->forward;
	pending->sequence = leader->sequence;
	pending->stream_start = leader->stream_start;
	pending->is_grouped = leader->is_grouped;
	pending->is_follower = true;
	pending->sent_us = now_us;
	pending->times_sent++;
	set_state(table, pending, PENDING_SENT);
	LIST_INSERT_HEAD(&table->buckets[bucket_of(pending->forward.id)],
	    pending, hash_link);
}

static struct pending *
search_bucket(struct pending *from, enum proto proto, uint16_t id)
{
	struct pending *pending;

	for (pending = from; pending != NULL;
	     pending = LIST_NEXT(pending, hash_link)) {
		if (pending->forward.id == id && pending->proto == proto)
			return pending;
	}
	return NULL;
}

struct pending *
pending_find(const struct pending_table *table, enum proto proto, uint16_t id)
{
	return search_bucket(LIST_FIRST(&table->buckets[bucket_of(id)]), proto,
	    id);
}

struct pending *
pending_find_next(const struct pending *pending)
{
	return search_bucket(LIST_NEXT(pending, hash_link), pending->proto,
	    pending->forward.id);
}

void
pending_note_response(struct pending_table *table,
    const struct pending *pending)
{
	assert(has_id(pending->state));
	if (pending->sequence > table->responded_sequence)
		table->responded_sequence = pending->sequence;
}

void
pending_requeue(struct pending_table *table, struct pending *pending)
{
	set_state(table, pending, PENDING_WAITING);
}

void
pending_mark_overdue(struct pending_table *table, struct pending *pending)
{
	set_state(table, pending, PENDING_OVERDUE);
}

void
pending_remove(struct pending_table *table, struct pending *pending)
{
	set_state(table, pending, PENDING_UNUSED);
	pending->req = NULL;
}

bool
pending_is_empty(const struct pending_table *table)
{
	return table->count[PENDING_WAITING] == 0 &&
	       table->count[PENDING_SENT] == 0 &&
	       table->count[PENDING_OVERDUE] == 0;
}

bool
pending_is_overtaken(const struct pending_table *table,
    const struct pending *pending)
{
	assert(has_id(pending->state));
	return pending->sequence < table->responded_sequence;
}

struct pending *
pending_oldest_sent(const struct pending_table *table)
{
	struct pending *pending = TAILQ_FIRST(&table->list[PENDING_OVERDUE]);

	return pending != NULL ? pending
			       : TAILQ_FIRST(&table->list[PENDING_SENT]);
}
