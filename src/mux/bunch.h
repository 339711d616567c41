/* SPDX-License-Identifier: ISC */
/*
 * Names that one target lacks, and another is known to hold. They are checked,
 * and then written, with one message for all of them: a target carries that
 * out as a whole, and has its disk write it once.
 * Threads: the worker's main thread.
 */
#ifndef MUX_BUNCH_H
#define MUX_BUNCH_H

#include "mux/doubt.h"

#define BUNCH_NAMES 128
#define BUNCH_RECORDS 64 /* in a small message: any target is soon done */
#define BUNCH_RECORDS_MAX 500 /* as many as another ddns-mux takes */

struct bunch {
	struct name zone;
	size_t source; /* the target that holds them, */
	size_t lagging; /* and the one that lacks them */
	unsigned records;
	uint64_t took_us; /* the check or the write, whichever took longer */
	size_t count;
	uint32_t names[BUNCH_NAMES];
	uint64_t changes[BUNCH_NAMES]; /* the last of each name's, then */
};

/* How large the bunches for one target are. Clients wait behind a bunch: Knot
 * needs as long for a large one as for a small one, a database far away needs
 * its time for each record. Zeroed: bunches are small. */
struct bunch_size {
	unsigned more_records; /* than BUNCH_RECORDS */
	uint64_t small_us; /* what the last small bunch took */
	uint64_t until_us; /* the next outage begins with small bunches */
};

/* One of a single name. false: there is more to do for it than to write to a
 * target what it holds. up: targets that answer. */
bool bunch_of(
    struct bunch *b, const struct doubts *ds, uint32_t name, uint32_t up);
/* false: they have not the same to do, or together they are too many. */
bool bunch_join(struct bunch *b, const struct bunch *other, size_t names_max,
    unsigned records_max);
/* Has no update had the name since? */
bool bunch_is_unchanged(
    const struct bunch *b, const struct doubts *ds, size_t k);

/* How many records the next bunch may have. */
unsigned bunch_records_max(const struct bunch_size *s, uint64_t now_us);
/* The bunch was written: the next ones are larger, or smaller. */
void bunch_written(
    struct bunch_size *s, const struct bunch *b, uint64_t now_us);

#endif
