/* SPDX-License-Identifier: ISC */
#include "lib/os/endpoint.h"

#include "lib/net/sock.h"

bool
endpoint_find_source(const struct addr *remote, const struct addr *bound,
    struct addr *local)
{
	int fd = sock_connect_udp(remote, bound);
	bool is_found;

	if (fd == -1)
		return false;
	is_found = sock_local_addr(fd, local) == 0;
	sock_close(fd);
	return is_found;
}

static struct prefix
loopback_prefix(int family)
{
	struct prefix prefix = {.bits = 0};

	(void)prefix_parse(family == AF_INET ? "127.0.0.1" : "::1", &prefix);
	return prefix;
}

/* Finds the address of a listener for a client on this host. */
static bool
reach_locally(const struct conf_client *client, const struct addr *listener,
    struct addr *out)
{
	*out = addr_is_wildcard(listener)
		   ? loopback_prefix(listener->sa.sa_family).addr
		   : *listener;
	return prefix_set_covers(&client->sources, out);
}

/* Finds the address of a listener for a client at one of the key's sources. */
static bool
reach_remotely(const struct conf_client *client, const struct addr *listener,
    struct addr *out)
{
	struct prefix loopback = loopback_prefix(listener->sa.sa_family);
	size_t i;

	if (prefix_contains(&loopback, listener))
		return false;
	*out = *listener;
	for (i = 0; i < client->sources.count; i++) {
		struct addr remote = client->sources.prefixes[i].addr;

		addr_set_port(&remote, addr_port(listener));
		if (remote.sa.sa_family == listener->sa.sa_family &&
		    (!addr_is_wildcard(listener) ||
			endpoint_find_source(&remote, NULL, out)))
			return true;
	}
	return false;
}

static bool
find_reachable(const struct conf *conf, const struct conf_client *client,
    bool (*reach)(const struct conf_client *client, const struct addr *listener,
	struct addr *out),
    struct addr *out)
{
	size_t i;

	for (i = 0; i < conf->nlisten_udp; i++) {
		if (reach(client, &conf->listen_udp[i], out)) {
			addr_set_port(out, addr_port(&conf->listen_udp[i]));
			return true;
		}
	}
	return false;
}

bool
endpoint_find_listener(const struct conf *conf,
    const struct conf_client *client, struct addr *out)
{
	return find_reachable(conf, client, reach_locally, out) ||
	       find_reachable(conf, client, reach_remotely, out);
}
