/* SPDX-License-Identifier: ISC */
/*
 * Runs that "make check" always includes. In each row, some seed fails if the
 * rule is removed from the product. Any change of the product's timing changes
 * what a seed does, so a row has several, and faults under which many need it.
 */
#ifndef SIM_SEEDS_H
#define SIM_SEEDS_H

#include <stdbool.h>

static const struct listed_seed {
	bool is_ordinary;
	const char *faults;
	unsigned first, count;
	const char *rule;
} listed_seeds[] = {
    {false, "x", 1, 8, "a client's update has guards"},
    {false, "qxz", 1, 8, "a repair has guards"},
    {false, "x", 36, 6, "an update waits for another mux's update"},
    {false, "u", 9, 6, "a missed update ends \"in sync\""},
    {false, "quk", 108, 1, "an update fails if the mux knows a higher version"},
    {true, "E", 19, 1, "an update is refused if the holders disagree"},
    {true, "Gi", 10, 6, "a source that lacks an edit was edited again"},
    {false, "y", 1, 8, "a retry joins the update that it repeats"},
    {false, "Mi", 1, 12, "no record is removed at first contact"},
};

#endif
