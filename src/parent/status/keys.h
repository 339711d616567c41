/* SPDX-License-Identifier: ISC */
/*
 * The status of the client keys, as a table and as JSON (ddns-muxctl(8)).
 * Threads: the parent's only thread.
 */
#ifndef PARENT_STATUS_KEYS_H
#define PARENT_STATUS_KEYS_H

#include "lib/base/json.h"
#include "parent/metrics/totals.h"

#define KEYS_COLUMNS 5

/* What is known about the keys in conf->clients. */
struct keys {
	const struct conf *conf;
	const struct totals *sum; /* from parent_stats_collect() */
	const bool *is_blocked; /* by key; from availability_assess() */
};

/* A row of the table of keys: name, the numbers of successful, rejected and
 * failed updates, and the time of the last accepted one. */
struct keys_row {
	bool is_failing;
	const char *cells[KEYS_COLUMNS];
};

/* The column headings of the table of keys. */
extern const struct keys_row keys_heading;

/* Returns whether the client of any key is misconfigured, as with a wrong
 * secret or clock. */
bool keys_have_fault(const struct keys *keys);
/* Calls print() with a row for each key. If there are more than eight keys,
 * those that are not failing are combined in one row, unless is_full. */
void keys_print_rows(FILE *out, const struct keys *keys, bool is_full,
    void (*print)(FILE *out, const struct keys_row *row));
/* Calls print() with the last error of each key whose client is
 * misconfigured. */
void keys_print_faults(FILE *out, const struct keys *keys,
    void (*print)(FILE *out, const char *text));
/* Calls print() with the last error of each key that has a row of its own in
 * keys_print_rows(), except for the keys that keys_print_faults() reports. */
void keys_print_errors(FILE *out, const struct keys *keys, bool is_full,
    void (*print)(FILE *out, const char *text));
/* Adds the array "keys", with an element for each key, to the open object. */
void keys_print_json(struct json *json, const struct keys *keys);

#endif
