/* SPDX-License-Identifier: ISC */
/*
 * The recent problems (lib/counters/problem.h) as text and JSON.
 * Threads: the parent's only thread.
 */
#ifndef LIB_COUNTERS_PROBLEM_TEXT_H
#define LIB_COUNTERS_PROBLEM_TEXT_H

#include "lib/base/json.h"
#include "lib/counters/problem.h"

/* The number of problems shown by "ddns-muxctl status". */
#define PROBLEMS_IN_STATUS 3
/* The number shown on the status page, and by "ddns-muxctl lookup". */
#define PROBLEMS_ON_PAGE 10
/* Precedes the exported problems if some are missing. */
#define PROBLEM_TEXT_OVERFLOW "overflow\n"

/* Calls print() with one sentence for each of the newest max problems. Names
 * are escaped as in a zone file. */
void problem_text_print(FILE *out, const struct problem_list *list, size_t max,
    void (*print)(FILE *out, const char *text));
/* Adds the member "problems", an array of all entries, to an object. */
void problem_text_print_json(struct json *json,
    const struct problem_list *list);

/* Writes all entries, a line each, for problem_text_import(). */
void problem_text_export(FILE *out, const struct problem_list *list);
/*
 * Parses a line from problem_text_export(), which it splits in place. Returns
 * false, with *entry undefined, if the line is invalid or its cause is unknown.
 */
bool problem_text_import(char *line, struct problem_entry *entry);

#endif
