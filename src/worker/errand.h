/* SPDX-License-Identifier: ISC */
/*
 * An errand of the healer: a message to a target at a time, until there is
 * nothing more to do for a name (name_errand.h), or for a bunch of them
 * (bunch_errand.h). A probe is one for no name.
 * Owner: the healer has all of them, and their memory.
 * Threads: the worker's main thread.
 */
#ifndef WORKER_ERRAND_H
#define WORKER_ERRAND_H

#include "mux/bunch.h"
#include "mux/heal.h"
#include "worker/healer.h"

#define ERRAND_AGAIN_US 100000 /* after the first try that did not end it */
#define ERRAND_ALLOWED_MAX (HEALER_ERRANDS / 2)

enum errand_step {
	STEP_CHECK, /* does a target hold what we think? */
	STEP_QUESTION, /* what else, type by type? */
	STEP_WILDCARD, /* or was that a wildcard's answer? */
	STEP_WRITE, /* to a target that lags behind */
	STEP_WHY, /* refused: the zone, or this name alone? */
	STEP_PROBE, /* of a target or a zone, for no name */
	STEP_GATHER, /* a bunch, for STEP_CHECK_BUNCH */
	STEP_CHECK_BUNCH,
	STEP_WRITE_BUNCH
};

struct errand {
	bool is_open;
	bool has_name; /* or it is a probe, or the name goes on without it */
	enum errand_step step;
	size_t target; /* that has the message */
	uint64_t sent_us;
	uint64_t sent_s;
	struct name zone;
	uint32_t name; /* its record */
	uint64_t change; /* the name's, when the errand began */
	bool is_known; /* content is the truth */
	bool is_guessed; /* that the name holds nothing */
	uint32_t differing; /* these targets hold something else */
	uint32_t done; /* these are in line, or were tried */
	unsigned rounds; /* so often it was decided what comes next */
	uint8_t ncovered; /* types that were known when reading began */
	size_t type_at; /* of the question */
	struct bunch bunch;
	struct content content;
	struct heal_msg msg;
	uint8_t *answer;
};

struct healer {
	uint32_t first_slot;
	unsigned open;
	unsigned names; /* open ones that have a name, */
	unsigned allowed; /* and how many there may be: more with each success,
			   * so that no storm meets who is back */
	uint64_t silent_us; /* when a message has gone unanswered for long */
	struct bunch_size sizes[CONF_TARGETS_MAX]; /* by the target that lags */
	struct errand errands[HEALER_ERRANDS];
	uint8_t *octets; /* of all messages, answers and contents */
};

/* Can one more name be healed now? */
bool errand_has_room(const struct healer *h);
struct errand *errand_open(struct healer *h);
void errand_close(struct healer *h, struct errand *e);
/* Gives e->msg to the target. false: that has too much to do. */
bool errand_give(
    struct owner *o, struct errand *e, enum errand_step step, size_t target);

/* Targets that serve the name and can be asked about it. */
uint32_t errand_targets(
    const struct owner *o, uint32_t name, const struct name *zone);
/* When it is worth to look at the name again. */
uint64_t errand_next_try_us(
    const struct owner *o, uint32_t name, const struct name *zone);
/* No errand has the name any more. */
void errand_leave_name(struct owner *o, uint32_t name, uint64_t due_us);
/* The target holds the name's truth from now on. */
void errand_written(struct owner *o, uint32_t name, size_t target);

/* What the target says to a probe holds for the whole zone. */
void errand_zone_refused(
    struct owner *o, size_t target, const struct name *zone, bool is_silent);
/* A probe of this zone has its answer; before owner_heard. If the target went
 * away over another zone, that one needs a probe of its own: to heal a frozen
 * zone would make the whole target go away again. */
void errand_zone_answered(
    struct owner *o, size_t target, const struct name *zone);
void errand_probed(
    struct owner *o, const struct errand *e, const struct result *r);

/* Did the target carry it out, or say why not by the rules of RFC 2136? */
static inline bool
errand_is_verdict(const struct result *r)
{
	return r->outcome.class == OUTCOME_APPLIED ||
	       r->outcome.class == OUTCOME_PREREQUISITE;
}

#endif
