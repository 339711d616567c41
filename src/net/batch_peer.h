/* SPDX-License-Identifier: ISC */
/*
 * What all of burst_*.c need: whom a datagram is from, and to.
 * Threads: any.
 */
#ifndef NET_BATCH_PEER_H
#define NET_BATCH_PEER_H

#include <sys/socket.h>
#include <sys/time.h>

#include "net/batch.h"
#include "net/pktinfo.h"

union batch_control {
	struct cmsghdr align;
	uint8_t data[PKTINFO_CONTROL_MAX + CMSG_SPACE(sizeof(struct timeval))];
};

/* Before msg receives, and when it has. peer may be NULL. */
void batch_peer_prepare(
    struct msghdr *msg, struct batch_peer *peer, union batch_control *control);
void batch_peer_get(struct msghdr *msg, struct batch_peer *peer);
/* Before msg is sent. It and peer stay where they are until then. */
void batch_peer_set(struct msghdr *msg, const struct batch_peer *peer,
    union batch_control *control);

#endif
