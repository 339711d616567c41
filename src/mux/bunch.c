/* SPDX-License-Identifier: ISC */
#include "mux/bunch.h"

#include <string.h>

#include "mux/heal.h"

/* A bunch may take twice as long as a small one, and so much longer; */
#define GRACE_US 10000
/* but never so long that its target would soon count as slow. */
#define LONGEST_US 125000
#define SIZE_LASTS_US 1000000

/* The first target of the set, which has one. */
static size_t
first_of(uint32_t set)
{
	size_t t = 0;

	while ((set >> t & 1) == 0)
		t++;
	return t;
}

bool
bunch_of(struct bunch *b, const struct doubts *ds, uint32_t name, uint32_t up)
{
	const struct doubt *d = &ds->record[name];
	const struct doubt_entry *e = &ds->entry[name];
	uint32_t sources = up & doubt_holders(d), lagging = up & ~sources;
	struct name whole;

	/* What did not work with others is tried alone. */
	if (!doubt_is(d, DOUBT_KNOWN) || doubt_is(d, DOUBT_TORN) ||
	    d->source != 0 || e->tries > 0 || e->refused != 0 ||
	    entry_awaited(e) != 0 || sources == 0 || lagging == 0)
		return false;
	/* Rather one where no lost copy can have changed it. */
	if ((sources & ~doubt_late(d)) != 0)
		sources &= ~doubt_late(d);
	doubt_name(d, &whole, &b->zone);
	b->source = first_of(sources);
	b->lagging = first_of(lagging);
	b->records = heal_records(d);
	b->took_us = 0;
	b->count = 1;
	b->names[0] = name;
	b->changes[0] = e->change;
	return b->records <= BUNCH_RECORDS;
}

bool
bunch_join(struct bunch *b, const struct bunch *other, size_t names_max,
    unsigned records_max)
{
	if (names_max > BUNCH_NAMES)
		names_max = BUNCH_NAMES;
	if (b->count + other->count > names_max ||
	    b->records + other->records > records_max ||
	    b->source != other->source || b->lagging != other->lagging ||
	    !name_eq(&b->zone, &other->zone))
		return false;
	memcpy(b->names + b->count, other->names,
	    other->count * sizeof(*b->names));
	memcpy(b->changes + b->count, other->changes,
	    other->count * sizeof(*b->changes));
	b->count += other->count;
	b->records += other->records;
	return true;
}

bool
bunch_is_unchanged(const struct bunch *b, const struct doubts *ds, size_t k)
{
	return ds->entry[b->names[k]].change == b->changes[k];
}

unsigned
bunch_records_max(const struct bunch_size *s, uint64_t now_us)
{
	return BUNCH_RECORDS + (now_us < s->until_us ? s->more_records : 0);
}

void
bunch_written(struct bunch_size *s, const struct bunch *b, uint64_t now_us)
{
	unsigned records = bunch_records_max(s, now_us);

	if (b->records <= BUNCH_RECORDS)
		s->small_us = b->took_us;
	if (b->took_us > 2 * s->small_us + GRACE_US || b->took_us > LONGEST_US)
		records = b->records * 3 / 4;
	else if (records < b->records * 3 / 2)
		records = b->records * 3 / 2;
	if (records > BUNCH_RECORDS_MAX)
		records = BUNCH_RECORDS_MAX;
	s->more_records = records > BUNCH_RECORDS ? records - BUNCH_RECORDS : 0;
	s->until_us = now_us + SIZE_LASTS_US;
}
