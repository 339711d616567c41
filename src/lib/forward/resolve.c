/* SPDX-License-Identifier: ISC */
#include "lib/forward/resolve.h"

#include <netdb.h>
#include <string.h>

void
resolve_host(struct resolve_result *result, const char *host, int family)
{
	const struct addrinfo hints = {
	    .ai_family = family, .ai_socktype = SOCK_STREAM};
	struct addrinfo *list, *ai;

	memset(result, 0, sizeof(*result));
	result->error = getaddrinfo(host, NULL, &hints, &list);
	if (result->error != 0)
		return;
	for (ai = list; ai != NULL && result->count < RESOLVE_ADDRS_MAX;
	     ai = ai->ai_next) {
		if (ai->ai_addrlen <= sizeof(result->addrs[0]))
			memcpy(&result->addrs[result->count++], ai->ai_addr,
			    ai->ai_addrlen);
	}
	freeaddrinfo(list);
}

bool
resolve_is_inconclusive(const struct resolve_result *result)
{
	return result->error == EAI_AGAIN || result->error == EAI_FAIL ||
	       result->error == EAI_MEMORY || result->error == EAI_SYSTEM;
}

/* Returns why the target must not use an address, or NULL. */
static const char *
check_addr(const struct addr *addr, const struct conf *conf,
    const struct addr *addrs, size_t target)
{
	size_t i;

	if ((addr->sa.sa_family != AF_INET && addr->sa.sa_family != AF_INET6) ||
	    addr_is_wildcard(addr))
		return "it has no usable address";
	if (conf_find_listener(conf, addr) != NULL)
		return "forwarding loop: ddns-mux listens on its address";
	/* One server's confirmation would count twice. */
	for (i = 0; i < conf->ntargets; i++) {
		if (i != target && addr_eq(addr, &addrs[i]) &&
		    conf_is_same_view(&conf->targets[i],
			&conf->targets[target]))
			return "another target has the same address and key";
	}
	return NULL;
}

const char *
resolve_filter(struct resolve_result *result, const struct conf *conf,
    const struct addr *addrs, size_t target)
{
	const char *reason = "it has no address";
	uint32_t i, count = result->count;

	result->count = 0;
	if (result->error != 0)
		return gai_strerror(result->error);
	for (i = 0; i < count && i < RESOLVE_ADDRS_MAX; i++) {
		struct addr addr = result->addrs[i];

		addr_unmap(&addr);
		addr_set_port(&addr, addr_port(&conf->targets[target].addr));
		reason = check_addr(&addr, conf, addrs, target);
		if (reason == NULL)
			result->addrs[result->count++] = addr;
	}
	return result->count > 0 ? NULL : reason;
}

const struct addr *
resolve_choose(const struct resolve_result *result, const struct addr *current,
    bool has_failed)
{
	const struct addr *addr, *lowest = result->addrs, *next = NULL;
	bool is_listed = false;

	for (addr = result->addrs; addr < result->addrs + result->count;
	     addr++) {
		is_listed |= addr_eq(addr, current);
		if (addr_cmp(addr, lowest) < 0)
			lowest = addr;
		if (addr_cmp(addr, current) > 0 &&
		    (next == NULL || addr_cmp(addr, next) < 0))
			next = addr;
	}
	if (!is_listed)
		return result->addrs;
	if (!has_failed)
		return current;
	return next != NULL ? next : lowest;
}
