/* SPDX-License-Identifier: ISC */
/* Sends an update to the running daemon, as one of its clients. Uses UDP, as
 * Kea does, because the daemon need not listen on TCP. Threads: one. */
#ifndef MUXCTL_COMMON_DAEMON_UPDATE_H
#define MUXCTL_COMMON_DAEMON_UPDATE_H

#include "lib/dns/builder.h"
#include "lib/forward/forward.h"

/* One update, and where it is sent. */
struct daemon_update {
	const struct conf_client *key;
	struct addr listener;
	struct builder builder; /* the caller adds the records */
	/* Optional. Is called after each silence_us without a response, and
	 * returns whether to send the same datagram again. */
	bool (*should_retransmit)(void *arg);
	void *arg;
	uint64_t silence_us;
	uint8_t request[DNS_MSG_MAX], wire[DNS_MSG_MAX];
};

/* Starts an update of a zone in update->builder (RFC 2136 2). */
void daemon_update_begin(struct daemon_update *update, const struct name *zone);
/* Selects a key, and the listener for it. Returns false, with update unchanged,
 * unless the key's "sources" let this host reach one. */
bool daemon_update_use_key(struct daemon_update *update,
    const struct conf *conf, const struct conf_client *key);
/* Signs and sends the update, and waits up to timeout_us. Any local
 * error gives FORWARD_NO_RESPONSE. */
struct forward_response daemon_update_send(struct daemon_update *update,
    uint64_t timeout_us);

#endif
