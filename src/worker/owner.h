/* SPDX-License-Identifier: ISC */
/*
 * The updates of the zones that this worker owns: one at a time for each name,
 * sent to targets that hold the same, and answered as soon as that is enough.
 * What is not the same everywhere afterwards is healed in the background
 * (healer.h). Nobody else sends anything for these zones.
 * Owner: the worker. Threads: its main thread.
 * Errors: where no record is free the update goes on, and is counted: only a
 *   comparison can find what such a name lacks.
 */
#ifndef WORKER_OWNER_H
#define WORKER_OWNER_H

#include <sys/queue.h>

#include "mux/doubt.h"
#include "mux/fanout.h"
#include "mux/reach.h"
#include "targets/target.h"

/* One update, in the slot that its octets are in. */
struct update {
	TAILQ_ENTRY(update) link; /* in the list of its state */
	uint32_t slot;
	const struct client_msg *in;
	struct fanout fanout;
	uint64_t change; /* its number among the changes of names */
	uint32_t *names; /* their records */
	unsigned nnames;
	size_t taken_at; /* offset of the record whose name is taken, or 0 */
	bool is_unrecorded; /* there was no record for one of them */
	/* A target lacks it: the client is told when the record of that is on
	 * the disk. */
	bool must_last;
};

TAILQ_HEAD(update_list, update);

struct healer;

struct owner {
	const struct conf *conf;
	size_t index; /* of the worker */
	struct target *const *targets;
	uint64_t now_us;
	uint64_t now_s; /* Unix time */
	uint32_t disabled; /* targets that are given nothing */
	struct doubts doubts;
	uint32_t given; /* records that operators gave, and were taken on */
	struct reach reach;
	struct update_list held; /* the oldest first */
	struct update_list asked;
	struct update_list told; /* and their clients still wait for it */
	uint64_t due_us; /* of the updates that are held or asked */
	uint32_t lagging; /* targets whose return the log has not seen whole */
	bool has_news; /* names are free, or in line: who is held may go */
	/* A name stays in doubt: the disk should know of it soon, should the
	 * machine lose its power. */
	bool must_flush;
	bool has_work[CONF_TARGETS_MAX]; /* given since the target's turn */
	struct content scratch;
	struct healer *healer;
};

/* Nobody else sends anything for the zones of this worker from here on. What
 * the workers before it have left is in doubt. list: of new records. */
void owner_begin(struct owner *o, uint8_t list);
/* Names that an operator wants to be the same everywhere. false: some of them
 * have to wait for an update. */
bool owner_take_given(struct owner *o);
/* u has slot, in and names (room for records_per_update of them). The client
 * waits until deadline_us. */
void owner_take(struct owner *o, struct update *u, uint64_t deadline_us);
/* A target's outcome of an update. */
void owner_outcome(struct owner *o, struct update *u, size_t target,
    const struct result *result);
/* The next update whose client can be told, or NULL. */
struct update *owner_next_told(struct owner *o);
bool owner_is_over(const struct update *u);
/* Does what is due; o->due_us is when something is next. */
void owner_tick(struct owner *o);
/* Says which targets have all again that they missed. */
void owner_log_equal(struct owner *o);

/* Records which of these targets hold the name as the client was told. u is the
 * last update of the name. false: all targets are equal, and the name has no
 * record any more. */
bool owner_set_holders(
    struct owner *o, const struct update *u, uint32_t name, uint32_t targets);

/* For the healer, too. Any result says whether its target is there. */
void owner_heard(struct owner *o, size_t target, const struct result *result);
/* A copy that could change a name ended. */
void owner_settle_copy(struct owner *o, uint32_t name, size_t target,
    const struct outcome *outcome);
bool owner_give(struct owner *o, size_t target, const struct name *zone,
    const struct job *job);

#endif
