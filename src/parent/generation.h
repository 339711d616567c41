/* SPDX-License-Identifier: ISC */
/*
 * The workers of one configuration, from the first fork to the last exit.
 * A reload is a new generation beside the one that serves; once it is
 * ready, the former finishes what it has.
 * Owner: the supervisor; a generation owns its configuration.
 * Threads: the parent has only one.
 */
#ifndef PARENT_GENERATION_H
#define PARENT_GENERATION_H

#include <sys/queue.h>

#include "frontend/listen.h"
#include "parent/child.h"
#include "parent/shared.h"
#include "stats/report.h"

#define GENERATIONS_MAX 4 /* one serves, one starts, the others drain */

enum generation_state {
	GENERATION_STARTING, /* not all of its workers are ready */
	GENERATION_WAITING, /* for the end of all workers before them */
	GENERATION_SERVING,
	GENERATION_DRAINING /* its workers finish what they have, and end */
};

struct generation {
	TAILQ_ENTRY(generation) link;
	struct generation_env *env;
	unsigned number;
	enum generation_state state;
	struct conf *conf;
	struct listen_set listen;
	struct child children[CONF_WORKERS_MAX];
	struct shared_generation *shared;
	struct report_zone *zones; /* each synced zone on each of its targets */
	size_t nzones;
	struct relay_fds relays; /* between its workers */
	struct live_settings live_settings; /* disabled: by indexes of conf */
	struct totals *base; /* what its dead workers had counted, and, of the
				one that serves, generations before it */
	uint64_t serving_since_s; /* Unix time when it began to serve */
	uint64_t until_us; /* starting or draining: then it is killed */
	uint64_t due_us; /* serving: when it wanted the next tick */
};

TAILQ_HEAD(generation_list, generation);

/* What all generations have in common. */
struct generation_env {
	struct generation_list list; /* in the order of their numbers */
	unsigned last_number;
	struct shared shared;
	struct child_sink sink;
	bool is_daemon;
};

/* Raises the limit of descriptors: the parent needs the sockets of all workers
 * and the pipes of all generations. False after a line in the log. */
bool generation_raise_fd_limit(const struct conf *conf);

/* Opens the listeners of conf, but for those that old has, and puts the
 * generation into the list. Takes conf over. NULL after a line in the log. */
struct generation *generation_new(struct generation_env *env, struct conf *conf,
    const struct listen_set *old);
/* Closes its listeners, except those that keep (or NULL) shares. */
void generation_free(struct generation *g, const struct listen_set *keep);

/* Forks all workers, which begin with these settings. False, after a line in
 * the log, if one can't be had: then the others end. */
bool generation_start(struct generation *g, const struct live_settings *live);
bool generation_is_ready(const struct generation *g); /* are all workers? */
void generation_drain(struct generation *g);
bool generation_has_exited(const struct generation *g); /* drained, none runs */
/* Drained: none of its workers sends anything any more. */
bool generation_is_quiescent(const struct generation *g);

/* Kills workers that hang, and starts those again that have ended; returns when
 * to call it again. */
uint64_t generation_tick(struct generation *g);
/* Tells these settings to every worker, and to those that are started later.
 * live->disabled does not count: each generation has its own. */
void generation_send_settings(
    struct generation *g, const struct live_settings *live);
/* Of all its workers. */
uint64_t generation_gauge(
    const struct generation *g, size_t target, enum target_gauge gauge);
/* Refreshes g->zones from the memory that the workers write. */
void generation_read_zones(struct generation *g);
/* Copies the history of zones whose target has kept its name and address. */
void generation_inherit_zones(
    struct generation *g, struct generation *previous);
/* Has one of the workers probe a target. False: none can take it now. A poll
 * also goes, with ID 0, to the other workers that own a synced zone, so that
 * they detect an outage while they are idle. */
bool generation_probe(struct generation *g, const struct probe_request *probe);
/* Adds all that was counted to the sum, which is of conf. */
void generation_sum(
    const struct generation *g, struct totals *sum, const struct conf *conf);

#endif
