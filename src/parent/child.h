/* SPDX-License-Identifier: ISC */
/*
 * One worker process as the parent sees it: its pipes, its last counters,
 * when it was heard, and when it is started again.
 * Owner: its generation. Threads: the parent has only one.
 * Errors: what a worker sends is hostile input; one that sends anything
 *   but frames and lines is killed.
 */
#ifndef PARENT_CHILD_H
#define PARENT_CHILD_H

#include <sys/types.h>

#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "stats/totals.h"
#include "worker/worker.h"
#include "worker/worker_msg.h"

/* What a child is polled for. */
#define CHILD_PFDS 2

/* Who is told of lines for "watch", and of probes that are done. */
struct child_sink {
	void (*watch)(void *arg, const char *text);
	void (*probe_done)(void *arg, const struct probe_result *result);
	void *arg;
};

struct child {
	pid_t pid; /* 0: not running */
	size_t index;
	int stats_fd; /* brings its counters */
	int log_fd; /* brings its log */
	int msg_fd; /* to it; closing it means: finish and end */
	bool is_ready;
	bool has_settings; /* the live settings have reached it */
	unsigned failures; /* in a row */
	uint64_t started_us;
	uint64_t last_seen_us;
	uint64_t restart_us;
	unsigned nlines; /* of its log, in the interval that ends then: */
	uint64_t lines_until_us;
	unsigned nrecords; /* LOG_RECORD lines in that interval */
	struct totals *totals; /* its generation's to free */
	const struct child_sink *sink;
};

void child_init(struct child *c, size_t index, const struct child_sink *sink);
/* As fork(2), with pipes between the two; -1 after a line in the log. The new
 * process has its ends of them in *setup, and calls child_run. */
pid_t child_fork(struct child *c, struct worker_setup *setup);
_Noreturn void child_run(const struct worker_setup *setup);

/* The worker is to finish what it has, and end. */
void child_drain(struct child *c);
void child_kill(struct child *c);
/* Called once the process is gone. */
void child_close(struct child *c);
/* After a failure: sets restart_us, later with each one in a row. */
void child_schedule_restart(struct child *c);

void child_prepare_poll(const struct child *c, struct pollfd pfd[CHILD_PFDS]);
/* Reads what poll has found. */
void child_handle_events(struct child *c, const struct pollfd pfd[CHILD_PFDS]);
/* Reads whatever the worker has sent. */
void child_read(struct child *c);

#endif
