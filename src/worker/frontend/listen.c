/* SPDX-License-Identifier: ISC */
#include "worker/frontend/listen.h"

#include <errno.h>
#include <string.h>

#include "lib/base/compat.h"
#include "lib/base/log.h"
#include "lib/net/sock.h"

/* Tests the address with an exclusive bind, which also resolves port 0. A
 * load-balancing bind would succeed next to another daemon's socket and
 * silently share its traffic. */
static bool
is_address_free(struct listener *listener)
{
	int fd = sock_listen_udp(&listener->addr, false);
	bool is_free = fd != -1 && sock_local_addr(fd, &listener->addr) == 0;

	if (fd != -1)
		sock_close(fd);
	return is_free;
}

static const char *
bind_error_advice(int error)
{
	if (error == EADDRINUSE)
		return "; check for another daemon (changing to or from a "
		       "wildcard address requires a restart)";
	/* Privileges are dropped once the initial listeners are bound. */
	return error == EACCES ? ": a privileged port requires starting as root"
			       : "";
}

static bool
open_listener(struct listener *listener, const struct addr *addr, bool is_tcp,
    size_t workers)
{
	bool is_balanced = !is_tcp && SO_LOAD_BALANCE != 0 && workers > 1;
	size_t n = is_balanced ? workers : 1;
	const char *proto = is_tcp ? "tcp" : "udp";
	char text[ADDR_TEXT_MAX];
	int fd;

	*listener = (struct listener){
	    .configured = *addr, .addr = *addr, .is_tcp = is_tcp};
	if (is_balanced && !is_address_free(listener))
		goto fail;
	while (listener->nfds < n) {
		fd = is_tcp ? sock_listen_tcp(&listener->addr)
			    : sock_listen_udp(&listener->addr, is_balanced);
		if (fd == -1)
			goto fail;
		listener->fds[listener->nfds++] = fd;
	}
	if (sock_local_addr(listener->fds[0], &listener->addr) == -1)
		goto fail;
	log_notice(
	    "listening on %s %s", proto, addr_text(&listener->addr, text));
	if (sock_is_nonlocal(addr))
		log_warn("listen_%s %s: address not assigned to this host; "
			 "check it, unless it is added later",
		    proto, text);
	return true;
fail:
	log_error("cannot listen on %s %s: %s%s", proto, addr_text(addr, text),
	    strerror(errno), bind_error_advice(errno));
	while (listener->nfds > 0)
		sock_close(listener->fds[--listener->nfds]);
	return false;
}

/* Returns a listener of set, or NULL if it is not found or set is NULL. */
static const struct listener *
find_listener(
    const struct listen_set *set, const struct addr *wanted, bool is_tcp)
{
	size_t i;

	for (i = 0; set != NULL && i < set->count; i++) {
		const struct listener *listener = &set->listeners[i];

		if (listener->is_tcp == is_tcp &&
		    addr_eq(&listener->configured, wanted))
			return listener;
	}
	return NULL;
}

bool
listen_open(const struct conf *conf, const struct listen_set *old,
    struct listen_set *set)
{
	size_t n = conf->nlisten_udp + conf->nlisten_tcp, i;
	const struct listener *same;

	for (i = 0; i < n; i++) {
		bool is_tcp = i >= conf->nlisten_udp;
		const struct addr *addr =
		    is_tcp ? &conf->listen_tcp[i - conf->nlisten_udp]
			   : &conf->listen_udp[i];

		set->count = i;
		same = find_listener(old, addr, is_tcp);
		if (same != NULL) {
			set->listeners[i] = *same;
		} else if (!open_listener(&set->listeners[i], addr, is_tcp,
			       conf->workers)) {
			listen_close(set, old);
			return false;
		}
	}
	set->count = n;
	return true;
}

static bool
has_fd(const struct listen_set *set, int fd)
{
	size_t i, k;

	for (i = 0; set != NULL && i < set->count; i++) {
		for (k = 0; k < set->listeners[i].nfds; k++) {
			if (set->listeners[i].fds[k] == fd)
				return true;
		}
	}
	return false;
}

void
listen_close(struct listen_set *set, const struct listen_set *keep)
{
	size_t i, k;

	for (i = 0; i < set->count; i++) {
		for (k = 0; k < set->listeners[i].nfds; k++) {
			if (!has_fd(keep, set->listeners[i].fds[k]))
				sock_close(set->listeners[i].fds[k]);
		}
	}
	set->count = 0;
}

size_t
listen_worker_fds(const struct listener *listener, size_t index, size_t workers,
    int fds[CONF_WORKERS_MAX])
{
	size_t n = 0, k;

	if (workers > listener->nfds) {
		fds[n++] = listener->fds[index % listener->nfds];
		return n;
	}
	for (k = index; k < listener->nfds; k += workers)
		fds[n++] = listener->fds[k];
	return n;
}

void
listen_all_worker_fds(const struct listen_set *set, size_t index,
    size_t workers, struct listen_fds *own)
{
	int fds[CONF_WORKERS_MAX];
	size_t i, k, n;

	own->count = 0;
	for (i = 0; i < set->count; i++) {
		n = listen_worker_fds(&set->listeners[i], index, workers, fds);
		for (k = 0; k < n; k++)
			own->fds[own->count++] = (struct listen_fd){
			    fds[k], set->listeners[i].is_tcp};
	}
}

void
listen_restore(const struct listen_set *set, size_t index, size_t workers)
{
	struct listen_fds own;
	size_t i;

	listen_all_worker_fds(set, index, workers, &own);
	for (i = 0; i < own.count; i++) {
		if (!sock_restore_listener(own.fds[i].fd, own.fds[i].is_tcp))
			log_error("listener shut down unexpectedly (a worker "
				  "may be compromised); restart ddns-mux");
	}
}

bool
listen_is_own_address(const struct listen_set *set, const struct addr *from,
    const struct addr *to)
{
	size_t i;

	for (i = 0; i < set->count; i++) {
		const struct listener *listener = &set->listeners[i];

		if (listener->is_tcp ||
		    addr_port(&listener->addr) != addr_port(from))
			continue;
		if (addr_same_host(&listener->addr, from) ||
		    (addr_is_wildcard(&listener->addr) &&
			addr_same_host(to, from)))
			return true;
	}
	return false;
}
