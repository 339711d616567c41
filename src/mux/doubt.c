/* SPDX-License-Identifier: ISC */
#include "mux/doubt.h"

#include <string.h>

#include "base/siphash.h"
#include "dns/dns.h"
#include "dns/wire.h"

/* Keyed, so that nobody can choose names that meet in one bucket. */
static uint32_t
hash(const struct doubts *ds, const uint8_t *lower, size_t len)
{
	const uint64_t key[2] = {ds->seed, 0};

	return (uint32_t)siphash(key, lower, len);
}

static uint32_t *
bucket_of(const struct doubts *ds, const uint8_t *lower, size_t len)
{
	return &ds->bucket[hash(ds, lower, len) & (ds->nbuckets - 1)];
}

void
doubts_init(struct doubts *ds)
{
	uint32_t i;

	for (i = 0; i < ds->nbuckets; i++)
		ds->bucket[i] = DOUBT_NONE;
}

static void
place(struct doubts *ds, uint32_t at, uint32_t i)
{
	ds->heap[at] = i;
	ds->entry[i].heap_at = at;
}

static bool
is_before(const struct doubts *ds, uint32_t i, uint32_t other)
{
	const struct doubt_entry *a = &ds->entry[i], *b = &ds->entry[other];

	return a->due_us != b->due_us ? a->due_us < b->due_us
				      : a->zone_hash < b->zone_hash;
}

/* Moves record i from this place of the heap to its own, up or down. */
static void
sift(struct doubts *ds, uint32_t at, uint32_t i)
{
	uint32_t child;

	while (at > 0 && is_before(ds, i, ds->heap[(at - 1) / 2])) {
		place(ds, at, ds->heap[(at - 1) / 2]);
		at = (at - 1) / 2;
	}
	while ((child = 2 * at + 1) < ds->count) {
		if (child + 1 < ds->count &&
		    is_before(ds, ds->heap[child + 1], ds->heap[child]))
			child++;
		if (!is_before(ds, ds->heap[child], i))
			break;
		place(ds, at, ds->heap[child]);
		at = child;
	}
	place(ds, at, i);
}

void
doubts_schedule(struct doubts *ds, uint32_t i, uint64_t due_us)
{
	ds->entry[i].due_us = ds->record[i].due_us = due_us;
	sift(ds, ds->entry[i].heap_at, i);
}

uint32_t
doubts_next(const struct doubts *ds)
{
	return ds->count > 0 ? ds->heap[0] : DOUBT_NONE;
}

/* The heap is built anew, in its own place. */
void
doubts_schedule_all(struct doubts *ds, uint64_t due_us)
{
	uint32_t count = ds->count;

	for (ds->count = 0; ds->count < count;) {
		uint32_t i = ds->heap[ds->count];
		struct doubt *d = &ds->record[i];

		ds->entry[i].due_us = d->due_us = due_us;
		ds->entry[i].zone_hash = hash(ds, d->text + d->zone_at,
		    (uint8_t)(d->name_octets - d->zone_at));
		sift(ds, ds->count++, i);
	}
}

/* A record that is used becomes this worker's. */
static void
take_on(struct doubts *ds, uint32_t i, uint32_t served)
{
	const struct doubt *d = &ds->record[i];
	uint32_t *bucket = bucket_of(ds, d->text, d->name_octets);
	struct doubt_entry *e = &ds->entry[i];

	memset(e, 0, sizeof(*e));
	e->copies = ds->copies + i * ds->ntargets;
	memset(e->copies, 0, ds->ntargets * sizeof(*e->copies));
	e->served = served;
	e->due_us = UINT64_MAX;
	e->next = *bucket;
	*bucket = i;
	sift(ds, ds->count++, i);
}

void
doubt_name(const struct doubt *d, struct name *name, struct name *zone)
{
	name->len = d->name_octets;
	memcpy(name->octets, d->text, name->len);
	zone->len = (uint8_t)(d->name_octets - d->zone_at);
	memcpy(zone->octets, d->text + d->zone_at, zone->len);
}

bool
doubt_is_sound(const struct doubt *d)
{
	struct name name;
	size_t at = 0;
	struct rd r;

	rd_init(&r, d->text, d->name_octets);
	name_read(&r, &name);
	while (at < d->zone_at && at < d->name_octets)
		at += (size_t)d->text[at] + 1;
	return rd_ok(&r) && name.len == d->name_octets && at == d->zone_at &&
	       d->source <= CONF_TARGETS_MAX && d->ntypes <= DOUBT_TYPES_MAX &&
	       (d->ncovered <= d->ntypes || d->ncovered == DOUBT_COVERS_ALL) &&
	       d->content_octets <= DOUBT_TEXT_OCTETS - d->name_octets;
}

void
doubts_adopt(struct doubts *ds, uint32_t i, uint32_t served)
{
	struct doubt *d = &ds->record[i];
	uint32_t holders = doubt_holders(d) & served;
	uint64_t flags = doubt_flags(d) & ~DOUBT_GIVEN;
	size_t target;

	/* A worker may have ended while it wrote the content. */
	if ((flags & DOUBT_TORN) != 0)
		flags &= ~DOUBT_KNOWN;
	if ((flags & DOUBT_KNOWN) == 0)
		d->ncovered = 0;
	/* Who held the truth is configured no more: anybody's word counts. */
	if (holders == 0 && (flags & DOUBT_KNOWN) == 0) {
		holders = served;
		flags |= DOUBT_TORN;
	}
	take_on(ds, i, served);
	doubt_set(d, holders, flags);
	for (target = 0; target < CONF_TARGETS_MAX; target++) {
		if ((served >> target & 1) == 0)
			d->until_s[target] = 0;
		else
			ds->entry[i].copies[target].lost_s = d->until_s[target];
	}
}

void
doubt_forget_content(struct doubt *d)
{
	atomic_fetch_and(&d->state, ~DOUBT_KNOWN);
}

uint32_t
doubts_find(
    const struct doubts *ds, const struct name *zone, const struct name *name)
{
	struct name lower = *name;
	uint32_t i;

	name_lower(&lower);
	for (i = *bucket_of(ds, lower.octets, lower.len); i != DOUBT_NONE;
	     i = ds->entry[i].next) {
		const struct doubt *d = &ds->record[i];

		if (d->name_octets == lower.len &&
		    d->name_octets - d->zone_at == zone->len &&
		    memcmp(d->text, lower.octets, lower.len) == 0)
			return i;
	}
	return DOUBT_NONE;
}

/* Other workers look for free ones, too. */
static bool
take_if_free(struct doubts *ds, uint32_t i)
{
	uint64_t unused = 0;

	return atomic_compare_exchange_strong(
	    &ds->record[i].state, &unused, DOUBT_TORN);
}

static uint32_t
find_free(struct doubts *ds)
{
	uint32_t tries, end, i;

	while (ds->nfreed > 0) {
		i = ds->freed[--ds->nfreed];
		if (take_if_free(ds, i))
			return i;
	}
	/* A search through all of them is not for each update. */
	if (ds->searches_left_out > 0) {
		ds->searches_left_out--;
		return DOUBT_NONE;
	}
	for (tries = 0; tries < ds->max; tries++) {
		i = ds->next_free;
		ds->next_free = (i + 1) % ds->max;
		if (!take_if_free(ds, i))
			continue;
		end = atomic_load(ds->ever_used);
		while (i >= end && !atomic_compare_exchange_weak(
				       ds->ever_used, &end, i + 1))
			;
		return i;
	}
	ds->searches_left_out = ds->max / 64;
	return DOUBT_NONE;
}

/* The record of a name that has none yet: nobody reads it before doubt_set. */
static void
fill(const struct doubts *ds, struct doubt *d, const struct name *zone,
    const struct name *name)
{
	struct name lower = *name;

	name_lower(&lower);
	memcpy(d->text, lower.octets, lower.len);
	d->name_octets = lower.len;
	d->zone_at = (uint8_t)(lower.len - zone->len);
	d->list = ds->list;
	d->source = 0;
	d->due_us = 0;
	d->since_s = 0;
	d->ntypes = 0;
	d->ncovered = 0;
	d->content_octets = 0;
	memset(d->until_s, 0, sizeof(d->until_s));
}

uint32_t
doubts_add(struct doubts *ds, const struct name *zone, const struct name *name,
    uint32_t served)
{
	uint32_t i = find_free(ds);

	if (i == DOUBT_NONE)
		return DOUBT_NONE;
	fill(ds, &ds->record[i], zone, name);
	take_on(ds, i, served);
	doubt_set(&ds->record[i], served, 0);
	return i;
}

bool
doubts_give(struct doubts *ds, const struct doubt_given *g)
{
	uint64_t flags = DOUBT_GIVEN;
	uint32_t i = find_free(ds);
	struct doubt *d;

	if (i == DOUBT_NONE)
		return false;
	d = &ds->record[i];
	fill(ds, d, &g->zone, &g->name);
	d->source = (uint8_t)(g->source + 1);
	d->since_s = (uint32_t)g->since_s;
	if (g->ntypes == 0 || g->ntypes > DOUBT_TYPES_MAX) {
		flags |= DOUBT_WHOLE;
	} else {
		memcpy(d->types, g->types, g->ntypes * sizeof(*g->types));
		d->ntypes = (uint8_t)g->ntypes;
	}
	doubt_set(d, g->others | target_bit(g->source), flags);
	return true;
}

bool
doubts_take_given(
    struct doubts *ds, uint32_t i, uint32_t served, uint64_t now_us)
{
	struct doubt *given = &ds->record[i], *d;
	uint32_t known, holders;
	struct name name, zone;
	uint8_t k;

	doubt_name(given, &name, &zone);
	known = doubts_find(ds, &zone, &name);
	if (known == DOUBT_NONE) {
		doubts_adopt(ds, i, served);
		doubts_schedule(ds, i, now_us);
		return true;
	}
	if (ds->entry[known].is_claimed)
		return false;
	/* Who was to be right is configured no more. */
	if (given->source == 0 || (served >> (given->source - 1) & 1) == 0) {
		atomic_store(&given->state, 0);
		return true;
	}
	/* Whatever is under way for the name counts no more. */
	d = &ds->record[known];
	ds->entry[known].change = ++ds->last_change;
	for (k = 0; k < given->ntypes; k++)
		doubt_add_type(d, given->types[k]);
	d->ncovered = 0;
	d->source = given->source;
	/* Others stay as they are, unless they differ already. */
	holders = doubt_is(d, DOUBT_TORN)
		      ? 0
		      : doubt_holders(d) & served & doubt_holders(given);
	/* The source has missed an update since: these have it. */
	if (holders != 0 && (holders & target_bit(d->source - 1)) == 0)
		d->source = 0;
	else
		holders |= target_bit(d->source - 1);
	doubt_set(d, holders & served,
	    (doubt_flags(d) | doubt_flags(given)) & DOUBT_WHOLE);
	doubts_schedule(ds, known, now_us);
	atomic_store(&given->state, 0);
	return true;
}

void
doubts_remove(struct doubts *ds, uint32_t i)
{
	const struct doubt *d = &ds->record[i];
	uint32_t *link = bucket_of(ds, d->text, d->name_octets), last;

	while (*link != i)
		link = &ds->entry[*link].next;
	*link = ds->entry[i].next;
	last = ds->heap[--ds->count];
	if (last != i)
		sift(ds, ds->entry[i].heap_at, last);
	atomic_store_explicit(&ds->record[i].state, 0, memory_order_release);
	if (ds->nfreed < DOUBTS_FREED_MAX)
		ds->freed[ds->nfreed++] = i;
	else
		ds->searches_left_out = 0;
}

bool
doubts_settle(struct doubts *ds, uint32_t i)
{
	const struct doubt *d = &ds->record[i];
	const struct doubt_entry *e = &ds->entry[i];
	/* Updates have only required something of it. */
	bool is_unchanged = d->ntypes == 0 && !doubt_is(d, DOUBT_WHOLE);

	if (e->is_claimed || e->has_errand ||
	    (!is_unchanged && (doubt_is(d, DOUBT_TORN) || doubt_late(d) != 0 ||
				  (e->served & ~doubt_holders(d)) != 0)))
		return false;
	doubts_remove(ds, i);
	return true;
}

void
doubt_add_type(struct doubt *d, uint16_t type)
{
	uint8_t i;

	for (i = 0; i < d->ntypes; i++) {
		if (d->types[i] == type)
			return;
	}
	if (type == TYPE_ANY || d->ntypes == DOUBT_TYPES_MAX) {
		atomic_fetch_or(&d->state, DOUBT_WHOLE);
		return;
	}
	d->types[i] = type;
	d->ntypes++;
}

void
doubt_widen(struct doubt *d)
{
	if (doubt_is(d, DOUBT_WHOLE))
		return;
	doubt_keep_content(d, NULL);
	doubt_add_type(d, TYPE_ANY);
}

void
doubts_sent(struct doubts *ds, uint32_t i, uint32_t targets, uint64_t now_s)
{
	size_t target;

	for (target = 0; targets_reach(targets, target); target++) {
		if ((targets >> target & 1) == 0)
			continue;
		if (ds->entry[i].copies[target].lost_s < now_s)
			ds->entry[i].copies[target].lost_s = 0;
		ds->record[i].until_s[target] = (uint32_t)now_s + DOUBT_LATE_S;
		ds->entry[i].copies[target].awaited++;
	}
}

void
doubts_answered(struct doubts *ds, uint32_t i, size_t target, uint64_t until_s)
{
	struct doubt_entry *e = &ds->entry[i];

	if (until_s != 0)
		e->outdated &= ~target_bit(target);
	if (--e->copies[target].awaited > 0)
		return;
	ds->record[i].until_s[target] = e->copies[target].lost_s > until_s
					    ? e->copies[target].lost_s
					    : (uint32_t)until_s;
}

void
doubts_lost(struct doubts *ds, uint32_t i, size_t target)
{
	ds->entry[i].copies[target].awaited--;
	ds->entry[i].copies[target].lost_s = ds->record[i].until_s[target];
	ds->entry[i].outdated &= ~target_bit(target);
}

uint32_t
doubts_expired(const struct doubts *ds, uint32_t i, uint64_t now_s)
{
	const struct doubt_entry *e = &ds->entry[i];
	uint32_t expired = 0;
	size_t target;

	for (target = 0; targets_reach(e->served, target); target++) {
		if (e->copies[target].lost_s != 0 &&
		    e->copies[target].lost_s < now_s &&
		    e->copies[target].awaited == 0)
			expired |= target_bit(target);
	}
	return expired;
}

void
doubts_looked(struct doubts *ds, uint32_t i, size_t target, uint64_t then_s)
{
	if (ds->entry[i].copies[target].awaited == 0 &&
	    ds->entry[i].copies[target].lost_s == 0 &&
	    ds->record[i].until_s[target] < then_s)
		ds->record[i].until_s[target] = 0;
}

uint32_t
doubt_late(const struct doubt *d)
{
	uint32_t late = 0;
	size_t target;

	for (target = 0; target < CONF_TARGETS_MAX; target++) {
		if (d->until_s[target] != 0)
			late |= target_bit(target);
	}
	return late;
}

uint32_t
doubts_to_look(const struct doubts *ds, uint32_t i, uint64_t now_s)
{
	uint32_t late = doubt_late(&ds->record[i]) & ds->entry[i].served;
	size_t target;

	for (target = 0; targets_reach(late, target); target++) {
		if (ds->entry[i].copies[target].lost_s == 0 &&
		    ds->record[i].until_s[target] >= now_s)
			late &= ~target_bit(target);
	}
	return late;
}

uint32_t
entry_lost(const struct doubt_entry *e)
{
	uint32_t lost = 0;
	size_t target;

	for (target = 0; targets_reach(e->served, target); target++) {
		if (e->copies[target].lost_s != 0)
			lost |= target_bit(target);
	}
	return lost;
}

uint32_t
entry_awaited(const struct doubt_entry *e)
{
	uint32_t awaited = 0;
	size_t target;

	for (target = 0; targets_reach(e->served, target); target++) {
		if (e->copies[target].awaited != 0)
			awaited |= target_bit(target);
	}
	return awaited;
}

void
doubt_copy_content(const struct doubt *d, struct content *c)
{
	c->len = d->ncovered > 0 ? d->content_octets : 0;
	memcpy(c->octets, d->text + d->name_octets, c->len);
}

void
doubt_keep_content(struct doubt *d, const struct content *c)
{
	/* What is being written is nobody's to read. */
	atomic_fetch_and(&d->state, ~DOUBT_KNOWN);
	d->ncovered = 0;
	if (c == NULL || c->len > (size_t)DOUBT_TEXT_OCTETS - d->name_octets)
		return;
	memcpy(d->text + d->name_octets, c->octets, c->len);
	d->content_octets = (uint16_t)c->len;
	d->ncovered = doubt_is(d, DOUBT_WHOLE) ? DOUBT_COVERS_ALL : d->ntypes;
	atomic_fetch_or(&d->state, DOUBT_KNOWN);
}

void
doubt_keep_part(struct doubt *d, struct content *c)
{
	bool has_cname = false;
	uint8_t i;

	for (i = d->ncovered; i < d->ntypes; i++) {
		content_remove_type(c, d->types[i]);
		has_cname |= d->types[i] == TYPE_CNAME;
	}
	/* Beside a CNAME others are ignored. */
	if (d->ncovered == 0 || has_cname ||
	    c->len > (size_t)DOUBT_TEXT_OCTETS - d->name_octets) {
		doubt_keep_content(d, NULL);
		return;
	}
	memcpy(d->text + d->name_octets, c->octets, c->len);
	d->content_octets = (uint16_t)c->len;
}

void
doubt_keep_former(struct doubt *d)
{
	if (d->ncovered == DOUBT_COVERS_ALL ||
	    (d->ncovered == d->ntypes && !doubt_is(d, DOUBT_WHOLE)))
		atomic_fetch_or(&d->state, DOUBT_KNOWN);
}

void
doubts_tear(struct doubts *ds, uint32_t i)
{
	struct doubt *d = &ds->record[i];

	ds->entry[i].former_ntypes = d->ntypes;
	ds->entry[i].was_whole = doubt_is(d, DOUBT_WHOLE);
	doubt_set(
	    d, doubt_holders(d), DOUBT_TORN | (doubt_flags(d) & DOUBT_WHOLE));
}

void
doubts_go_back(struct doubts *ds, uint32_t i, uint32_t failed)
{
	struct doubt *d = &ds->record[i];
	uint32_t holders = doubt_holders(d);

	/* What a target says later does not make it right. */
	ds->entry[i].change = ++ds->last_change;
	d->ntypes = ds->entry[i].former_ntypes;
	if ((holders & ~failed) != 0)
		holders &= ~failed;
	doubt_set(d, holders, ds->entry[i].was_whole ? DOUBT_WHOLE : 0);
	doubt_keep_former(d);
}
