/* SPDX-License-Identifier: ISC */
/*
 * Sets of targets. One target is a size_t index into conf->targets. The
 * operators | and & give the union and the intersection of two sets, and ==
 * compares them. All other operations have a function. No I/O.
 */
#ifndef LIB_CONF_TARGETS_H
#define LIB_CONF_TARGETS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The number of targets that a configuration, and a set, can have. */
#define CONF_TARGETS_MAX 32

/* Bit i stands for conf->targets[i]. Zeroed memory is the empty set. */
typedef uint32_t target_set;
_Static_assert(CONF_TARGETS_MAX <= 32, "a target_set has 32 bits");

#define TARGETS_EMPTY ((target_set)0)
/* Every possible index, including those that are not configured. */
#define TARGETS_ALL ((target_set)UINT32_MAX)
/* In place of one target: there is none. No set contains it. */
#define TARGET_NONE ((size_t)CONF_TARGETS_MAX)

/* Returns the set with only this target, or the empty set for TARGET_NONE. */
static inline target_set
targets_only(size_t target)
{
	return target < CONF_TARGETS_MAX ? (target_set)1 << target
					 : TARGETS_EMPTY;
}

/* Returns the set of the first count targets; count is at most
 * CONF_TARGETS_MAX. */
static inline target_set
targets_below(size_t count)
{
	return count < CONF_TARGETS_MAX ? targets_only(count) - 1 : TARGETS_ALL;
}

/* Returns the targets that are in set, but not in excluded. */
static inline target_set
targets_without(target_set set, target_set excluded)
{
	return set & ~excluded;
}

/* Adds a target to *set, which may contain it already. */
static inline void
targets_add(target_set *set, size_t target)
{
	*set |= targets_only(target);
}

/* Removes a target from *set, which need not contain it. */
static inline void
targets_remove(target_set *set, size_t target)
{
	*set = targets_without(*set, targets_only(target));
}

/* Returns whether the set has no target. */
static inline bool
targets_is_empty(target_set set)
{
	return set == TARGETS_EMPTY;
}

/* Returns whether some target is in both sets. */
static inline bool
targets_overlap(target_set first, target_set second)
{
	return !targets_is_empty(first & second);
}

/* Returns whether the target is in the set. */
static inline bool
targets_contain(target_set set, size_t target)
{
	return targets_overlap(set, targets_only(target));
}

/* Returns whether every target of subset, which may be empty, is in set. */
static inline bool
targets_contain_all(target_set set, target_set subset)
{
	return targets_is_empty(targets_without(subset, set));
}

/* Returns whether first sorts before second. The highest target that is in only
 * one of the sets decides: the set without it comes first. */
static inline bool
targets_sort_before(target_set first, target_set second)
{
	return first < second;
}

/* Returns the number of targets in the set. */
static inline unsigned
targets_count(target_set set)
{
	unsigned count = 0;

	for (; !targets_is_empty(set); set &= set - 1)
		count++;
	return count;
}

/* Returns the lowest target in the set from index i on, or TARGET_NONE. */
static inline size_t
targets_next(target_set set, size_t i)
{
	for (; i < CONF_TARGETS_MAX && !targets_is_empty(set >> i); i++) {
		if (targets_contain(set, i))
			return i;
	}
	return TARGET_NONE;
}

/* Returns the lowest target in the set, or TARGET_NONE if it is empty. */
static inline size_t
targets_first(target_set set)
{
	return targets_next(set, 0);
}

/* Sets the size_t t to each target in ascending order. The expression set is
 * evaluated again for each step, so the loop's body may remove targets. */
#define TARGETS_FOREACH(t, set) \
	for ((t) = 0; ((t) = targets_next((set), (t))) < TARGET_NONE; (t)++)

#endif
