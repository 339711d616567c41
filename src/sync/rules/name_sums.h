/* SPDX-License-Identifier: ISC */
/*
 * A digest of one target's zone, in 16 bytes per name: the name's hash, and the
 * order-independent sum of its records' hashes. Equal sums are taken to mean
 * equal records.
 * Ownership: the caller, who zeroes it before use. Threads: no locking.
 */
#ifndef SYNC_RULES_NAME_SUMS_H
#define SYNC_RULES_NAME_SUMS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Entries in a table, which is 64 MiB. Half as many names always fit. */
#define NAME_SUMS_MAX ((size_t)1 << 22)

/* A name's hash, and the sum of the hashes of its records. */
struct name_sum {
	uint64_t name;
	uint64_t sum;
};

/* A growing array of sums; capacity is in entries. */
struct name_sums {
	struct name_sum *sums;
	size_t count;
	size_t capacity;
};

/* Adds a record's hash to a name's sum, in any order. Returns false if out of
 * memory, or if the table would exceed NAME_SUMS_MAX entries. */
bool name_sums_add(struct name_sums *sums, uint64_t name, uint64_t record);
/* Sorts the table and merges each name's entries. Call before any lookup or
 * comparison. */
void name_sums_finish(struct name_sums *sums);
/* Returns the sum for a name's hash, or 0 if the name is absent. */
uint64_t name_sums_get(const struct name_sums *sums, uint64_t name);
/* Returns whether two tables are equal, after name_sums_finish() of both. */
bool name_sums_equal(const struct name_sums *a, const struct name_sums *b);
/* Removes the names whose sums are equal in all count tables (at most
 * CONF_TARGETS_MAX). Returns the number of distinct names that remain. */
size_t name_sums_keep_different(struct name_sums *tables, size_t count);
/* Frees the entries and leaves sums empty. */
void name_sums_free(struct name_sums *sums);

#endif
