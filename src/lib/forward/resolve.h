/* SPDX-License-Identifier: ISC */
/*
 * Looks up the addresses of a target's host name, and chooses among them. They
 * are taken to be addresses of one server.
 * Threads: any.
 */
#ifndef LIB_FORWARD_RESOLVE_H
#define LIB_FORWARD_RESOLVE_H

#include "lib/conf/conf.h"

#define RESOLVE_ADDRS_MAX 16

/* The result of a lookup. */
struct resolve_result {
	int error; /* 0, or an EAI_* value of getaddrinfo() */
	uint32_t count;
	struct addr addrs[RESOLVE_ADDRS_MAX]; /* most preferred first */
};

/*
 * Resolves host, and stores its first addresses without a port. family is
 * AF_UNSPEC for both IPv4 and IPv6. May block for a long time. On failure, sets
 * result->error, and stores no address.
 */
void resolve_host(struct resolve_result *result, const char *host, int family);
/* Returns whether the lookup failed without showing that the name has no
 * address, as when no name server responds. */
bool resolve_is_inconclusive(const struct resolve_result *result);
/*
 * Sets the target's port in each address, and removes those that it must not
 * use: wildcards, the daemon's listeners, and addresses at which another target
 * uses the same view. addrs has the address of each target. result may be
 * untrusted. Returns NULL if an address remains, otherwise the reason as a
 * static string.
 */
const char *resolve_filter(struct resolve_result *result,
    const struct conf *conf, const struct addr *addrs, size_t target);
/*
 * Returns the address to use after current; result must not be empty. The
 * choice is the first address if current is not listed, and otherwise current
 * itself unless has_failed. Repeated failures visit all addresses, even if each
 * lookup lists them in another order.
 */
const struct addr *resolve_choose(const struct resolve_result *result,
    const struct addr *current, bool has_failed);

#endif
