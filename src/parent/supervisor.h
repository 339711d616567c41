/* SPDX-License-Identifier: ISC */
/*
 * The workers of all generations, as the parent keeps them: started, started
 * again, replaced by a reload, ended.
 * Owner: the parent. Threads: one, for ever.
 */
#ifndef PARENT_SUPERVISOR_H
#define PARENT_SUPERVISOR_H

#include "base/sbuf.h"
#include "parent/generation.h"
#include "parent/out_file.h"

#define SUPERVISOR_PFDS_MAX \
	((size_t)GENERATIONS_MAX * CONF_WORKERS_MAX * CHILD_PFDS)
#define RELOAD_TEXT_SIZE 16384

/* Does it run, or why does it end? The first reason stays. */
enum supervisor_state {
	SUPERVISOR_RUNNING,
	SUPERVISOR_STOPPING, /* it was asked to */
	SUPERVISOR_HANDED_OVER, /* a new daemon serves, and writes the files */
	SUPERVISOR_FAILED /* it could not start */
};

struct reload {
	bool is_requested;
	uint64_t started; /* how many; the last one may be under way */
	uint64_t ended;
	bool is_ok; /* was the last one that ended taken? */
	struct sbuf text; /* what the log says of the last one */
	char data[RELOAD_TEXT_SIZE];
};

/* What ddns-muxctl has found when it compared all zones. */
enum compared { COMPARED_EQUAL, COMPARED_DIFFERENT, COMPARED_FAILED };

struct comparison_result {
	uint64_t at_s; /* Unix time of the last one; 0: there was none */
	enum compared result;
};

/* What the counters were a while ago, for rates. */
struct rate_sample {
	uint64_t at_us;
	uint64_t received;
	uint64_t responded;
};

struct supervisor {
	enum supervisor_state state;
	struct generation_env env;
	struct generation *current; /* serves; NULL before it is ready */
	struct live_settings live_settings; /* but for what is disabled */
	struct reload reload;
	uint64_t start_us;
	uint64_t start_time_s; /* Unix time */
	uint64_t restarts; /* of workers */
	struct comparison_result compared;
	/* parent_stats.c: */
	struct out_file stats_file;
	struct rate_sample
	    rate_samples[2]; /* a new one each 10 s, and the one before */
};

/* Zeroed before. */
void supervisor_init(struct supervisor *s, enum log_level level);

/* A generation whose workers are all ready, for supervisor_replace; or NULL. */
struct generation *supervisor_find_ready(const struct supervisor *s);
/* g becomes the current one, and the one before it finishes what it has. */
void supervisor_replace(struct supervisor *s, struct generation *g);
/* Is it time for the current generation to serve, since all workers before it
 * have ended, those of a former daemon included? */
bool supervisor_can_serve(struct supervisor *s);
void supervisor_serve(struct supervisor *s);
/* Reloads, starts workers again and frees generations that have ended, as it is
 * due; returns when to call it again. */
uint64_t supervisor_tick(struct supervisor *s);
/* Looks after workers that have ended. */
void supervisor_reap(struct supervisor *s);
/* All workers finish what they have, and end. */
void supervisor_stop(struct supervisor *s, enum supervisor_state why);

/* Fills up to SUPERVISOR_PFDS_MAX entries; how many. */
size_t supervisor_prepare_poll(struct supervisor *s, struct pollfd *pfd);
/* Reads what poll has found. */
void supervisor_handle_events(struct supervisor *s, const struct pollfd *pfd);

/* Tells live_settings to every worker: called when they have changed. */
void supervisor_send_settings(struct supervisor *s);
/* Gives a target no more updates, or gives it updates again. It stays so when
 * the configuration is reloaded. */
void supervisor_set_disabled(
    struct supervisor *s, const char *target, bool is_disabled);

#endif
