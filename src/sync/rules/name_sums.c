/* SPDX-License-Identifier: ISC */
#include "sync/rules/name_sums.h"

#include <stdlib.h>
#include <string.h>

#include "lib/conf/conf.h"

#define CAPACITY_MIN 1024
#define INSERTION_SORT_MAX 64

static void
insertion_sort(struct name_sum *sums, size_t count)
{
	size_t i, at;

	for (i = 1; i < count; i++) {
		struct name_sum moved = sums[i];

		for (at = i; at > 0 && sums[at - 1].name > moved.name; at--)
			sums[at] = sums[at - 1];
		sums[at] = moved;
	}
}

/* In-place MSD radix sort, starting with the byte at this bit offset. qsort()
 * may allocate a second array, which would double the peak memory use. */
static void
radix_sort(struct name_sum *sums, size_t count, unsigned bit)
{
	size_t next[257] = {0}, end[256], i, at, start;
	struct name_sum moved, other;

	for (i = 0; i < count; i++)
		next[(sums[i].name >> bit & 255) + 1]++;
	for (i = 0; i < 256; i++)
		end[i] = next[i + 1] += next[i];
	for (i = 0; i < 256; i++) {
		while (next[i] < end[i]) {
			moved = sums[next[i]];
			while ((at = moved.name >> bit & 255) != i) {
				other = sums[next[at]];
				sums[next[at]++] = moved;
				moved = other;
			}
			sums[next[i]++] = moved;
		}
	}
	for (i = 0, start = 0; i < 256; start = end[i++]) {
		if (end[i] - start > INSERTION_SORT_MAX && bit > 0)
			radix_sort(sums + start, end[i] - start, bit - 8);
		else
			insertion_sort(sums + start, end[i] - start);
	}
}

void
name_sums_finish(struct name_sums *sums)
{
	size_t i, kept = 0;

	if (sums->count == 0)
		return;
	radix_sort(sums->sums, sums->count, 56);
	for (i = 1; i < sums->count; i++) {
		if (sums->sums[i].name == sums->sums[kept].name)
			sums->sums[kept].sum += sums->sums[i].sum;
		else
			sums->sums[++kept] = sums->sums[i];
	}
	sums->count = kept + 1;
}

/* Merges duplicate names, then grows the table if it is at least half full. */
static bool
compact_or_grow(struct name_sums *sums)
{
	size_t capacity =
	    sums->capacity > 0 ? 2 * sums->capacity : CAPACITY_MIN;
	struct name_sum *grown;

	name_sums_finish(sums);
	if (sums->count < sums->capacity / 2)
		return true;
	if (capacity > NAME_SUMS_MAX)
		return false;
	grown = realloc(sums->sums, capacity * sizeof(*grown));
	if (grown == NULL)
		return false;
	sums->sums = grown;
	sums->capacity = capacity;
	return true;
}

bool
name_sums_add(struct name_sums *sums, uint64_t name, uint64_t record)
{
	if (sums->count > 0 && sums->sums[sums->count - 1].name == name) {
		sums->sums[sums->count - 1].sum += record;
		return true;
	}
	if (sums->count == sums->capacity && !compact_or_grow(sums))
		return false;
	sums->sums[sums->count++] = (struct name_sum){name, record};
	return true;
}

static int
compare(const void *a, const void *b)
{
	const struct name_sum *x = a, *y = b;

	return x->name < y->name ? -1 : x->name > y->name;
}

uint64_t
name_sums_get(const struct name_sums *sums, uint64_t name)
{
	const struct name_sum wanted = {name, 0}, *found;

	if (sums->count == 0)
		return 0;
	found =
	    bsearch(&wanted, sums->sums, sums->count, sizeof(wanted), compare);
	return found != NULL ? found->sum : 0;
}

/* Finds the smallest name at the cursors in at. Returns false at the end. */
static bool
next_name(const struct name_sums *tables, const size_t *at, size_t count,
    uint64_t *name)
{
	bool is_found = false;
	size_t i;

	*name = UINT64_MAX;
	for (i = 0; i < count; i++) {
		if (at[i] == tables[i].count)
			continue;
		is_found = true;
		if (tables[i].sums[at[i]].name < *name)
			*name = tables[i].sums[at[i]].name;
	}
	return is_found;
}

static bool
is_at(const struct name_sums *sums, size_t at, uint64_t name)
{
	return at < sums->count && sums->sums[at].name == name;
}

static uint64_t
sum_at(const struct name_sums *sums, size_t at, uint64_t name)
{
	return is_at(sums, at, name) ? sums->sums[at].sum : 0;
}

size_t
name_sums_keep_different(struct name_sums *tables, size_t count)
{
	size_t at[CONF_TARGETS_MAX] = {0}, kept[CONF_TARGETS_MAX] = {0};
	size_t i, nnames = 0;
	uint64_t name;

	while (next_name(tables, at, count, &name)) {
		bool is_same = true;

		for (i = 1; i < count; i++)
			is_same &= sum_at(&tables[i], at[i], name) ==
				   sum_at(&tables[0], at[0], name);
		for (i = 0; i < count; i++) {
			struct name_sum *sums = tables[i].sums;

			if (!is_at(&tables[i], at[i], name))
				continue;
			if (!is_same)
				sums[kept[i]++] = sums[at[i]];
			at[i]++;
		}
		nnames += !is_same;
	}
	for (i = 0; i < count; i++)
		tables[i].count = kept[i];
	return nnames;
}

void
name_sums_free(struct name_sums *sums)
{
	free(sums->sums);
	*sums = (struct name_sums){.sums = NULL};
}

bool
name_sums_equal(const struct name_sums *a, const struct name_sums *b)
{
	return a->count == b->count &&
	       (a->count == 0 ||
		   memcmp(a->sums, b->sums, a->count * sizeof(*a->sums)) == 0);
}
