/* SPDX-License-Identifier: ISC */
/*
 * The status of the client keys. sum is the result of parent_stats_collect(),
 * and generation->is_key_blocked must be up to date.
 * Threads: the parent's only thread.
 */
#ifndef PARENT_STATUS_KEYS_H
#define PARENT_STATUS_KEYS_H

#include "lib/base/json.h"
#include "parent/supervisor/generation.h"

#define KEYS_COLUMNS 5

/* A row of the table of keys: name, the numbers of accepted, rejected and
 * failed updates, and the time of the last accepted one. */
struct keys_row {
	bool is_failing;
	const char *cells[KEYS_COLUMNS];
};

/* The column headings. */
extern const struct keys_row keys_heading;

/* Returns whether the holder of any key has a wrong secret, algorithm or
 * clock. */
bool keys_have_fault(const struct totals *sum);
/* Calls print() for each key. If there are more than eight, and unless is_full,
 * those that are not failing share a row. */
void keys_print_rows(FILE *out, const struct generation *generation,
    const struct totals *sum, bool is_full,
    void (*print)(FILE *out, const struct keys_row *row));
/* Calls print() with the last error of each key that has such a fault. */
void keys_print_faults(FILE *out, const struct generation *generation,
    const struct totals *sum, void (*print)(FILE *out, const char *text));
/* Calls print() with the last error of each other key with a row of its own. */
void keys_print_errors(FILE *out, const struct generation *generation,
    const struct totals *sum, bool is_full,
    void (*print)(FILE *out, const char *text));
/* Adds the member "keys" to an object. */
void keys_print_json(struct json *json, const struct generation *generation,
    const struct totals *sum);

#endif
