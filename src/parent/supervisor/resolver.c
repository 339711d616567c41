/* SPDX-License-Identifier: ISC */
#include "parent/supervisor/resolver.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "lib/base/compat.h"
#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/forward/resolve.h"
#include "lib/net/sock.h"
#include "lib/os/detach.h"
#include "lib/os/privs.h"
#include "lib/os/signals.h"

/* Between the lookups of one target. This is also the time in which a new
 * address must respond, before the next one is tried. */
#define INTERVAL_US 5000000
#define READY_US 2000000
#define TIMEOUT_S 60

/* _POSIX_PIPE_BUF: the result is written all at once. */
_Static_assert(sizeof(struct resolve_result) <= 512, "writes must be atomic");

static void
set_error(struct resolver *resolver, size_t target, const char *reason)
{
	const struct conf_target *conf = &resolver->conf->targets[target];

	snprintf(resolver->targets[target].error, RESOLVER_ERROR_SIZE,
	    "cannot resolve %s%s: %s", conf->host,
	    conf->source_address.sa.sa_family != AF_UNSPEC
		? " in the family of source_address"
		: "",
	    reason);
}

void
resolver_init(struct resolver *resolver, const struct conf *conf,
    void (*erase_secrets)(void *arg), void *arg)
{
	size_t i;

	*resolver = (struct resolver){.conf = conf,
	    .ready_us = mono_us() + READY_US,
	    .erase_secrets = erase_secrets,
	    .arg = arg};
	for (i = 0; i < conf->ntargets; i++) {
		resolver->addrs[i] = conf->targets[i].addr;
		if (conf->targets[i].host[0] != '\0')
			set_error(resolver, i, "no response yet");
	}
}

void
resolver_inherit(struct resolver *resolver, const struct resolver *previous)
{
	const struct conf_target *old = previous->conf->targets;
	struct resolve_result result;
	size_t i;

	for (i = 0; i < resolver->conf->ntargets; i++) {
		const struct conf_target *new = &resolver->conf->targets[i];
		size_t t = conf_find_target(previous->conf, new->name);

		if (new->host[0] == '\0' || t == TARGET_NONE ||
		    strcasecmp(old[t].host, new->host) != 0 ||
		    !addr_eq(&old[t].source_address, &new->source_address))
			continue;
		result = (struct resolve_result){
		    .count = 1, .addrs = {previous->addrs[t]}};
		if (resolve_filter(&result, resolver->conf, resolver->addrs,
			i) == NULL)
			resolver->addrs[i] = result.addrs[0];
	}
}

void
resolver_close(struct resolver *resolver)
{
	struct resolver_target *resolved;
	char byte;

	for (resolved = resolver->targets;
	     resolved < resolver->targets + CONF_TARGETS_MAX; resolved++) {
		if (resolved->pid == 0)
			continue;
		/* A child that has exited may have been reaped, and its PID
		 * reused. Until it exits, its pipe is empty and open. */
		if (read(resolved->fd, &byte, 1) == -1)
			(void)kill(resolved->pid, SIGKILL);
		close(resolved->fd);
		resolved->pid = 0;
	}
}

/* The C library parses DNS responses here, so keep no socket and no secret. */
static _Noreturn void
run_child(const struct resolver *resolver, size_t target, int fd)
{
	int family =
	    resolver->conf->targets[target].source_address.sa.sa_family;
	char host[ADDR_HOST_SIZE];
	struct resolve_result result;

	strlcpy(host, resolver->conf->targets[target].host, sizeof(host));
	log_after_fork();
	resolver->erase_secrets(resolver->arg);
	privs_close_fds_except(&fd, 1);
	detach_redirect_stdio();
	(void)alarm(TIMEOUT_S);
	signals_reset_in_worker();
	signals_unblock();
	setproctitle("resolver");
	resolve_host(&result, host, family);
	_exit(write(fd, &result, sizeof(result)) != sizeof(result));
}

/* Records the end of a lookup. reason is NULL if it succeeded. A failure is
 * logged only if it differs from the previous one. */
static void
end_lookup(struct resolver *resolver, size_t target, const char *reason)
{
	struct resolver_target *resolved = &resolver->targets[target];
	char previous[RESOLVER_ERROR_SIZE];

	resolved->has_result = true;
	resolved->next_us = mono_us() + INTERVAL_US;
	strlcpy(previous, resolved->error, sizeof(previous));
	resolved->error[0] = '\0';
	if (reason == NULL)
		return;
	set_error(resolver, target, reason);
	if (strcmp(previous, resolved->error) != 0)
		log_warn("target %s: %s", resolver->conf->targets[target].name,
		    resolved->error);
}

static void
start_lookup(struct resolver *resolver, size_t target)
{
	struct resolver_target *resolved = &resolver->targets[target];
	int fds[2], error;
	pid_t pid;

	if (sock_pipe(fds) == -1) {
		end_lookup(resolver, target, strerror(errno));
		return;
	}
	signals_block();
	pid = fork();
	error = errno;
	if (pid == 0)
		run_child(resolver, target, fds[1]);
	signals_unblock();
	close(fds[1]);
	if (pid == -1) {
		close(fds[0]);
		end_lookup(resolver, target, strerror(error));
		return;
	}
	resolved->pid = pid;
	resolved->fd = fds[0];
}

/* Returns whether the address has changed. */
static bool
set_addr(struct resolver *resolver, size_t target, const struct addr *addr)
{
	const struct conf_target *conf = &resolver->conf->targets[target];
	char text[ADDR_TEXT_MAX];

	if (addr_eq(addr, &resolver->addrs[target]))
		return false;
	resolver->addrs[target] = *addr;
	if (addr->sa.sa_family != AF_UNSPEC)
		log_notice("target %s: using address %s of %s", conf->name,
		    addr_text(addr, text), conf->host);
	return true;
}

/* Applies the result of the running lookup, if it has ended. Returns whether
 * the address has changed. */
static bool
collect_result(struct resolver *resolver, size_t target)
{
	struct resolver_target *resolved = &resolver->targets[target];
	struct resolve_result result;
	ssize_t n = read(resolved->fd, &result, sizeof(result));

	if (n == -1 && sock_is_transient(errno))
		return false;
	close(resolved->fd);
	resolved->pid = 0;
	if (n != sizeof(result)) {
		end_lookup(resolver, target,
		    "the lookup timed out or was killed");
		return false;
	}
	end_lookup(resolver, target,
	    resolve_filter(&result, resolver->conf, resolver->addrs, target));
	if (result.count > 0)
		return set_addr(resolver, target,
		    resolve_choose(&result, &resolver->addrs[target],
			resolved->need == RESOLVER_NEXT_ADDR));
	/*
	 * Drop the address only if the name is known to have none. The system's
	 * resolver may depend on this target.
	 */
	return !resolve_is_inconclusive(&result) &&
	       set_addr(resolver, target,
		   &resolver->conf->targets[target].addr);
}

bool
resolver_tick(struct resolver *resolver)
{
	bool has_changed = false;
	size_t i;

	for (i = 0; i < resolver->conf->ntargets; i++) {
		const struct resolver_target *resolved = &resolver->targets[i];
		bool is_due = !resolved->has_result ||
			      (resolved->need != RESOLVER_NOTHING &&
				  mono_us() >= resolved->next_us);

		if (resolved->pid != 0)
			has_changed |= collect_result(resolver, i);
		else if (resolver->conf->targets[i].host[0] != '\0' && is_due)
			start_lookup(resolver, i);
	}
	return has_changed;
}

bool
resolver_is_ready(const struct resolver *resolver)
{
	size_t i;

	for (i = 0; i < resolver->conf->ntargets; i++) {
		if (resolver->conf->targets[i].host[0] != '\0' &&
		    !resolver->targets[i].has_result)
			return mono_us() >= resolver->ready_us;
	}
	return true;
}
