/* SPDX-License-Identifier: ISC */
/* Selects addresses by this host's routes. Sends nothing. Threads: any. */
#ifndef LIB_OS_ENDPOINT_H
#define LIB_OS_ENDPOINT_H

#include "lib/conf/conf.h"

/* Finds the address from which this host sends to remote. bound is a target's
 * source_address, or NULL. Returns false if there is no route, or no socket can
 * be opened or bound. */
bool endpoint_find_source(const struct addr *remote, const struct addr *bound,
    struct addr *local);
/*
 * Finds the UDP address and port at which the client with this key reaches the
 * daemon. Prefers one for a client on this host. Returns false if the key's
 * "sources" can reach none.
 */
bool endpoint_find_listener(const struct conf *conf,
    const struct conf_client *client, struct addr *out);

#endif
