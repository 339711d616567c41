/* SPDX-License-Identifier: ISC */
/*
 * What one target holds of a zone, in 16 octets a name: a hash of the name,
 * and the sum of its records' hashes, which is the same in whatever order
 * they came. Where two targets have equal sums they have equal records.
 * Owner: the caller; zeroed before its first use. Grows with the names.
 * Threads: any, one per table.
 * Errors: false without memory, or with more names than any zone has.
 */
#ifndef SYNC_NAME_SUMS_H
#define SYNC_NAME_SUMS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define NAME_SUMS_MAX ((size_t)1 << 24)

struct name_sum {
	uint64_t name;
	uint64_t sum;
};

struct name_sums {
	struct name_sum *sums;
	size_t count;
	size_t capacity;
};

/* Adds a record. Those of one name may come in any order, and cost least in
 * a row. */
bool name_sums_add(struct name_sums *s, uint64_t name, uint64_t record);
/* Once all are added, before what follows: each name has one sum, and they
 * are sorted. */
void name_sums_finish(struct name_sums *s);
/* 0 if the name has no records. */
uint64_t name_sums_get(const struct name_sums *s, uint64_t name);
/* Leaves in each of n tables only the names that are not the same in all of
 * them; how many names that are. */
size_t name_sums_keep_different(struct name_sums *tables, size_t n);
void name_sums_free(struct name_sums *s);

#endif
