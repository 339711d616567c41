/* SPDX-License-Identifier: ISC */
/*
 * Runs that "make check" always includes. Each fails if its rule is removed from
 * the product. A change of the product's timing changes what a seed does, so each
 * entry has several seeds, with faults under which many need the rule.
 */
#ifndef SIM_SEEDS_H
#define SIM_SEEDS_H

static const struct listed_seed {
	const char *faults;
	unsigned first, count;
	const char *rule;
} listed_seeds[] = {
    {"qu", 1, 2, "a dropped hint is a miss"},
};

#endif
