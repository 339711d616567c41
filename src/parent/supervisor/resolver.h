/* SPDX-License-Identifier: ISC */
/*
 * Maintains the addresses of a generation's targets that have a host name. Each
 * lookup runs in its own child process, so that it delays neither the parent
 * nor other lookups. The child writes the result to a pipe and exits; SIGCHLD
 * then wakes the parent, which calls resolver_tick().
 * Ownership: the generation. Threads: the parent's only thread.
 * Errors: logged, and kept for each target until a lookup succeeds.
 */
#ifndef PARENT_SUPERVISOR_RESOLVER_H
#define PARENT_SUPERVISOR_RESOLVER_H

#include <sys/types.h>

#include "lib/conf/conf.h"

#define RESOLVER_ERROR_SIZE (ADDR_HOST_SIZE + 128)

/* What a target's health requires of the resolver. */
enum resolver_need {
	RESOLVER_NOTHING,
	RESOLVER_REFRESH, /* repeat the lookup: the name may have moved */
	RESOLVER_NEXT_ADDR /* repeat the lookup, and try the next address */
};

/* The lookups of one target. */
struct resolver_target {
	pid_t pid; /* of the running lookup, or 0 */
	int fd; /* the pipe from the running lookup */
	enum resolver_need need; /* set by health_tick() */
	bool has_result; /* a lookup has ended, with or without success */
	uint64_t next_us; /* earliest next lookup (mono_us) */
	char error[RESOLVER_ERROR_SIZE]; /* of the last lookup, or "" */
};

/* The addresses and lookups of all targets, indexed like conf->targets. */
struct resolver {
	const struct conf *conf;
	struct addr addrs[CONF_TARGETS_MAX]; /* AF_UNSPEC: none */
	struct resolver_target targets[CONF_TARGETS_MAX];
	uint64_t ready_us; /* end of the wait for the first lookups */
	void (*erase_secrets)(void *arg); /* called in each child */
	void *arg;
};

/* Initialises resolver. conf must outlive it. The first tick starts the
 * lookups. */
void resolver_init(struct resolver *resolver, const struct conf *conf,
    void (*erase_secrets)(void *arg), void *arg);
/* Adopts the addresses of targets whose name, host name and source_address are
 * unchanged, so that a reload does not depend on the system's resolver. */
void resolver_inherit(struct resolver *resolver,
    const struct resolver *previous);
/* Kills the running lookups. */
void resolver_close(struct resolver *resolver);

/*
 * Collects results, and starts the lookups that are due (ddns-mux(8), "Host
 * names"). Returns whether an address has changed. A failed lookup sets the
 * target's error, which is logged if it has changed.
 */
bool resolver_tick(struct resolver *resolver);
/* Returns whether each name has been looked up once, or ready_us has passed. */
bool resolver_is_ready(const struct resolver *resolver);

#endif
