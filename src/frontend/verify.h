/* SPDX-License-Identifier: ISC */
/*
 * The first decision on a client's message: drop it, answer it now, accept it
 * as an authentic, allowed and well-formed UPDATE, or ask a target what it
 * asks.
 * Threads: the worker's main thread.
 * RFC 8945 5.2 sets the order: structure, key, MAC, time, truncation. All
 * other checks come after these, so that their answers are signed.
 */
#ifndef FRONTEND_VERIFY_H
#define FRONTEND_VERIFY_H

#include "request/request.h"
#include "request/response.h"
#include "stats/stats.h"

enum action { ACTION_DROP, ACTION_RESPOND, ACTION_UPDATE, ACTION_QUERY };

struct verifier {
	const struct conf *conf;
	struct hmac *const *hmacs; /* by index into conf->clients */
	uint64_t now_s;
};

/* The caller has set octets, len and is_tcp of m. *reply is what to answer with
 * ACTION_RESPOND, *cause what to count and to log. */
enum action verify_message(const struct verifier *v, const struct addr *from,
    struct request *req, struct response *response, enum counter *cause);

/* Reads an update once more that another worker has verified: octets, len and
 * client are set. False if it is none. */
bool verify_relayed(const struct conf *conf, struct request *req);

/* The context that signs for this client; NULL if client is NULL. */
struct hmac *verify_hmac(
    const struct verifier *v, const struct conf_client *client);

#endif
