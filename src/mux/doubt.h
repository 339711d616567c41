/* SPDX-License-Identifier: ISC */
/*
 * Names that may differ between the targets.
 *
 * The truth stays on the targets; what is kept here is which names may not be
 * the same everywhere, and which targets hold of them what clients were told.
 * A name without a record is the same everywhere. A name that is being updated
 * has one, too, so that whoever reads the records after a crash knows of it.
 *
 * Owner: the caller gives the memory: records, which outlive every process,
 *   and entries, which are the worker's own. Each zone belongs to one worker,
 *   and so do its names: nobody else changes them.
 * Threads: the worker's main thread. At any instant the records say what would
 *   be true if every process ended now: what matters changes in one store.
 * Errors: DOUBT_NONE where all records are in use.
 */
#ifndef MUX_DOUBT_H
#define MUX_DOUBT_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "conf/conf.h"
#include "dns/tsig.h"
#include "mux/content.h"

#define DOUBT_NONE UINT32_MAX
#define DOUBT_TYPES_MAX 8
#define DOUBT_TEXT_OCTETS 340 /* name and content */
/* So long a copy can be carried out. It may be signed a moment later, by a
 * clock that is a little ahead of the target's. */
#define DOUBT_LATE_S (TSIG_FUDGE_S + 10)

/* 512 octets: one sector, which a disk writes as a whole. */
struct doubt {
	/* Bit i: target i holds the truth. Above: DOUBT_* */
	_Atomic uint64_t state;
	uint64_t due_us; /* when healing goes on: of mono_us, for operators */
	uint32_t since_s; /* Unix time when it began to differ */
	/* Until when a copy without an answer may still be carried out by
	 * target i, in Unix time; 0: there is none. */
	uint32_t until_s[CONF_TARGETS_MAX];
	uint16_t types[DOUBT_TYPES_MAX]; /* that may differ */
	uint8_t ntypes;
	uint8_t ncovered; /* the first of them, that the content is of */
	uint8_t name_octets;
	uint8_t zone_at; /* where the zone begins in the name */
	uint8_t list; /* of targets: supervisor/records.h */
	uint8_t source; /* 1 + the only target that is right; 0: all holders */
	uint16_t content_octets; /* behind the name */
	uint8_t text[DOUBT_TEXT_OCTETS];
};

_Static_assert(sizeof(struct doubt) == 512, "a record is one sector");

#define DOUBT_USED (UINT64_C(1) << 32)
/* Those that hold the truth may differ from each other: an update is under
 * way, or nobody knows what became of it. The first that is read is right. */
#define DOUBT_TORN (UINT64_C(1) << 33)
#define DOUBT_WHOLE (UINT64_C(1) << 34) /* every type may differ */
/* What the name holds, in all types that may differ, is written here. Never
 * while it is torn: then it is what the name held before. */
#define DOUBT_KNOWN (UINT64_C(1) << 35)
/* ncovered: the content is of every type. */
#define DOUBT_COVERS_ALL UINT8_MAX
/* An operator says which target is right. The worker that owns the name has
 * not taken this record on yet. */
#define DOUBT_GIVEN (UINT64_C(1) << 36)

/* The copies that could change a name at one target. */
struct doubt_copies {
	uint32_t lost_s; /* until when a lost one may come */
	uint32_t awaited; /* without an answer yet */
};

/* What only the worker that owns the name has to know. */
struct doubt_entry {
	uint32_t next; /* of the same bucket */
	uint32_t heap_at; /* its place among those to be healed */
	uint64_t change; /* which update was the last one, */
	uint64_t change_us; /* and when its copies left */
	uint64_t due_us; /* when healing goes on */
	struct doubt_copies *copies; /* by target */
	uint32_t zone_hash; /* orders names that are due at the same time */
	uint32_t served; /* targets that serve the zone */
	uint32_t refused; /* targets that refuse to hold the truth */
	uint32_t outdated; /* targets whose lost copies all left before the last
			    * update that a client was told of */
	uint8_t tries; /* of healing, since the last update */
	uint8_t former_ntypes; /* that might differ before it */
	bool was_whole; /* or all of them */
	bool is_seen; /* a target was found to hold what is known of it */
	bool is_claimed; /* an update has the name */
	bool has_errand; /* the healer has the name, which stays meanwhile */
};

/* More than there are names in hand, mostly. */
#define DOUBTS_FREED_MAX 256

struct doubts {
	/* The caller sets these. */
	struct doubt *record; /* max of them, */
	struct doubt_entry *entry; /* and of these, zeroed */
	struct doubt_copies *copies; /* ntargets for each entry */
	uint32_t *heap; /* max places: the records in use, by due_us */
	uint32_t *bucket; /* first of each, or DOUBT_NONE */
	_Atomic uint32_t *ever_used; /* no record from here on ever was */
	size_t ntargets;
	uint32_t max;
	uint32_t nbuckets; /* a power of two */
	uint64_t seed; /* random */

	uint32_t count;
	/* Records that became free, the last one last: its memory is warm, and
	 * few pages of the file ever change. */
	uint32_t freed[DOUBTS_FREED_MAX];
	uint32_t nfreed;
	uint32_t next_free; /* where to look for one if there is none */
	uint32_t searches_left_out; /* so often, after there was none */
	uint64_t last_change;
	uint8_t list; /* of new records */
};

/* ds has what the caller sets, and zeros in the rest. */
void doubts_init(struct doubts *ds);
/* Takes on a record that was there before this worker; nothing is known of
 * copies that had no answer. */
void doubts_adopt(struct doubts *ds, uint32_t i, uint32_t served);

/* A name that differs though no update has caused it, as an operator sees it.
 */
struct doubt_given {
	struct name zone;
	struct name name; /* in the zone */
	const uint16_t *types; /* that may differ, */
	size_t ntypes; /* 0: all */
	size_t source; /* the target that is right */
	uint32_t others; /* and those that stay as they are */
	uint64_t since_s;
};

/* For the name's owner to take on. Needs of ds only what is about records.
 * False: none is free. */
bool doubts_give(struct doubts *ds, const struct doubt_given *g);
/* Takes on such a record; false: not yet, since an update has the name. */
bool doubts_take_given(
    struct doubts *ds, uint32_t i, uint32_t served, uint64_t now_us);
/* After a loss of power, before that: who holds the truth was written to disk
 * whenever it mattered, but what that is may have changed since. */
void doubt_forget_content(struct doubt *d);

uint32_t doubts_find(
    const struct doubts *ds, const struct name *zone, const struct name *name);
/* A new one, which all targets hold alike. */
uint32_t doubts_add(struct doubts *ds, const struct name *zone,
    const struct name *name, uint32_t served);
/* Forgets the name if all targets are alike and no copy may come any more. */
bool doubts_settle(struct doubts *ds, uint32_t i);
void doubts_remove(struct doubts *ds, uint32_t i);

/* When a name is to be healed, and which one is next. */
void doubts_schedule(struct doubts *ds, uint32_t i, uint64_t due_us);
uint32_t doubts_next(const struct doubts *ds);
/* All names at once, since a target is back. They come zone by zone: only names
 * of one zone can share a message. */
void doubts_schedule_all(struct doubts *ds, uint64_t due_us);

void doubt_name(const struct doubt *d, struct name *name, struct name *zone);
/* Whoever reads a record that another process has written asks this first. */
bool doubt_is_sound(const struct doubt *d);

static inline uint32_t
doubt_holders(const struct doubt *d)
{
	return (uint32_t)atomic_load_explicit(&d->state, memory_order_relaxed);
}

static inline bool
doubt_is(const struct doubt *d, uint64_t flags)
{
	return (atomic_load_explicit(&d->state, memory_order_relaxed) &
		   flags) != 0;
}

static inline uint64_t
doubt_flags(const struct doubt *d)
{
	return atomic_load_explicit(&d->state, memory_order_relaxed) &
	       ~(uint64_t)UINT32_MAX;
}

/* The one store that changes who holds the truth. */
static inline void
doubt_set(struct doubt *d, uint32_t holders, uint64_t flags)
{
	atomic_store_explicit(
	    &d->state, DOUBT_USED | flags | holders, memory_order_release);
}

void doubt_add_type(struct doubt *d, uint16_t type);
/* The targets may differ in any type: what is known of some says too little. */
void doubt_widen(struct doubt *d);
/* A copy is about to leave for each of these targets. */
void doubts_sent(
    struct doubts *ds, uint32_t i, uint32_t targets, uint64_t now_s);
/* One of them has been answered: it may come again until then, or 0. */
void doubts_answered(
    struct doubts *ds, uint32_t i, size_t target, uint64_t until_s);
/* Or it may still be carried out, and nobody will say so. */
void doubts_lost(struct doubts *ds, uint32_t i, size_t target);
/* Targets whose lost copies can't come any more. No look sees TTLs, so the
 * truth is written there once more. */
uint32_t doubts_expired(const struct doubts *ds, uint32_t i, uint64_t now_s);
/* The target was as it should be when it was asked then: what had expired
 * before has done no harm. */
void doubts_looked(
    struct doubts *ds, uint32_t i, size_t target, uint64_t then_s);
/* Targets where a copy may still come. */
uint32_t doubt_late(const struct doubt *d);
/* Those of them that are worth a look now: a lost copy mostly comes soon, a
 * second one of what was answered hardly ever, so that one look is enough. */
uint32_t doubts_to_look(const struct doubts *ds, uint32_t i, uint64_t now_s);
/* Targets where a lost copy may still change the name, or has. */
uint32_t entry_lost(const struct doubt_entry *e);
/* Targets that still have to answer. */
uint32_t entry_awaited(const struct doubt_entry *e);

/* Of the types that are covered; c has room for DOUBT_TEXT_OCTETS. */
void doubt_copy_content(const struct doubt *d, struct content *c);
/* c is what the name holds, in all types that may differ: DOUBT_KNOWN, if it
 * fits. NULL: nothing is known. */
void doubt_keep_content(struct doubt *d, const struct content *c);
/* Of c only the types count that were covered before. */
void doubt_keep_part(struct doubt *d, struct content *c);
/* The same as before the last update, which has changed nothing. */
void doubt_keep_former(struct doubt *d);

/* An update is about to leave; or it has changed nothing, and never will: the
 * name is what it was, though maybe not at targets that failed. */
void doubts_tear(struct doubts *ds, uint32_t i);
void doubts_go_back(struct doubts *ds, uint32_t i, uint32_t failed);

#endif
