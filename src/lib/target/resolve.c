/* SPDX-License-Identifier: ISC */
#include "lib/target/resolve.h"

#include <netdb.h>
#include <string.h>

void
resolve_host(struct resolve_result *l, const char *host, int family)
{
	const struct addrinfo hints = {
	    .ai_family = family, .ai_socktype = SOCK_STREAM};
	struct addrinfo *list, *ai;

	memset(l, 0, sizeof(*l));
	l->error = getaddrinfo(host, NULL, &hints, &list);
	if (l->error != 0)
		return;
	for (ai = list; ai != NULL && l->count < RESOLVE_ADDRS_MAX;
	     ai = ai->ai_next) {
		if (ai->ai_addrlen <= sizeof(l->addrs[0]))
			memcpy(
			    &l->addrs[l->count++], ai->ai_addr, ai->ai_addrlen);
	}
	freeaddrinfo(list);
}

bool
resolve_is_inconclusive(const struct resolve_result *l)
{
	return l->error == EAI_AGAIN || l->error == EAI_FAIL ||
	       l->error == EAI_MEMORY || l->error == EAI_SYSTEM;
}

/* Returns why the target must not use address a, or NULL. */
static const char *
check_addr(const struct addr *a, const struct conf *conf,
    const struct addr *addrs, size_t target)
{
	size_t i;

	if ((a->sa.sa_family != AF_INET && a->sa.sa_family != AF_INET6) ||
	    addr_is_wildcard(a))
		return "it has no usable address";
	if (conf_find_listener(conf, a) != NULL)
		return "forwarding loop: ddns-mux listens on its address";
	/* One server's confirmation would count twice. */
	for (i = 0; i < conf->ntargets; i++) {
		if (i != target && addr_eq(a, &addrs[i]) &&
		    conf_is_same_view(
			&conf->targets[i], &conf->targets[target]))
			return "another target has the same address and key";
	}
	return NULL;
}

const char *
resolve_filter(struct resolve_result *l, const struct conf *conf,
    const struct addr *addrs, size_t target)
{
	const char *reason = "it has no address";
	uint32_t i, count = l->count;

	l->count = 0;
	if (l->error != 0)
		return gai_strerror(l->error);
	for (i = 0; i < count && i < RESOLVE_ADDRS_MAX; i++) {
		struct addr a = l->addrs[i];

		addr_unmap(&a);
		addr_set_port(&a, addr_port(&conf->targets[target].addr));
		reason = check_addr(&a, conf, addrs, target);
		if (reason == NULL)
			l->addrs[l->count++] = a;
	}
	return l->count > 0 ? NULL : reason;
}

const struct addr *
resolve_choose(
    const struct resolve_result *l, const struct addr *current, bool has_failed)
{
	const struct addr *a, *lowest = l->addrs, *next = NULL;
	bool is_listed = false;

	for (a = l->addrs; a < l->addrs + l->count; a++) {
		is_listed |= addr_eq(a, current);
		if (addr_cmp(a, lowest) < 0)
			lowest = a;
		if (addr_cmp(a, current) > 0 &&
		    (next == NULL || addr_cmp(a, next) < 0))
			next = a;
	}
	if (!is_listed)
		return l->addrs;
	if (!has_failed)
		return current;
	return next != NULL ? next : lowest;
}
