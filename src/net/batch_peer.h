/* SPDX-License-Identifier: ISC */
/*
 * Converts between struct batch_peer and struct msghdr, for batch_*.c. The
 * functions do nothing if peer is NULL.
 * Threads: any.
 */
#ifndef NET_BATCH_PEER_H
#define NET_BATCH_PEER_H

#include <sys/socket.h>
#include <sys/time.h>

#include "net/batch.h"
#include "net/pktinfo.h"

/* Aligned buffer for the control messages of one datagram. */
union batch_control {
	struct cmsghdr align;
	uint8_t data[PKTINFO_CONTROL_MAX + CMSG_SPACE(sizeof(struct timeval))];
};

/* Prepares msg to receive the source address and control messages. */
void batch_peer_prepare(
    struct msghdr *msg, struct batch_peer *peer, union batch_control *control);
/* Sets peer->local and peer->waited_us from the received msg. */
void batch_peer_get(struct msghdr *msg, struct batch_peer *peer);
/* Sets the addresses of msg. peer and control must stay valid until sent. */
void batch_peer_set(struct msghdr *msg, const struct batch_peer *peer,
    union batch_control *control);

#endif
