/* SPDX-License-Identifier: ISC */
/* What a comparison has found, for people and for programs. Threads: one. */
#ifndef COMPARE_COMPARE_PRINT_H
#define COMPARE_COMPARE_PRINT_H

#include <stdio.h>

#include "ctl/compare.h"

/*
 * A line for each record that not all targets have, as zone files take it;
 * those that the same targets have stand together, below a comment that names
 * these. If the zone is to be made as target number truth has it, the lines are
 * what nsupdate would have to send to the others.
 */
#define COMPARE_NO_TRUTH CONF_TARGETS_MAX
void compare_print(FILE *out, const struct compare *c, size_t truth);
/* An object; of a comparison that was made in whole or in part. */
void compare_print_json(
    FILE *out, const struct compare *c, enum compare_result result);

#endif
