/* SPDX-License-Identifier: ISC */
#include "net/batch_peer.h"

#include <string.h>

#include "base/mono.h"

/* Returns the time since arrival; 0 if unknown or the clock stepped back. */
static uint64_t
waited_us(struct msghdr *msg)
{
	struct cmsghdr *cmsg = CMSG_FIRSTHDR(msg);
	struct timespec now;
	struct timeval arrival;
	int64_t us;

	while (cmsg != NULL && (cmsg->cmsg_level != SOL_SOCKET ||
				   cmsg->cmsg_type != SCM_TIMESTAMP))
		cmsg = CMSG_NXTHDR(msg, cmsg);
	if (cmsg == NULL)
		return 0;
	memcpy(&arrival, CMSG_DATA(cmsg), sizeof(arrival));
	wall_timespec(&now);
	us = (int64_t)(now.tv_sec - arrival.tv_sec) * 1000000 +
	     now.tv_nsec / 1000 - arrival.tv_usec;
	return us > 0 ? (uint64_t)us : 0;
}

void
batch_peer_prepare(
    struct msghdr *msg, struct batch_peer *peer, union batch_control *control)
{
	if (peer == NULL)
		return;
	memset(&peer->remote, 0, sizeof(peer->remote));
	msg->msg_name = &peer->remote;
	msg->msg_namelen = sizeof(peer->remote);
	msg->msg_control = control;
	msg->msg_controllen = sizeof(*control);
}

void
batch_peer_get(struct msghdr *msg, struct batch_peer *peer)
{
	if (peer == NULL)
		return;
	memset(&peer->local, 0, sizeof(peer->local));
	pktinfo_get(msg, &peer->local);
	peer->waited_us = waited_us(msg);
}

void
batch_peer_set(struct msghdr *msg, const struct batch_peer *peer,
    union batch_control *control)
{
	if (peer == NULL)
		return;
	/* sendmsg() does not modify msg_name. */
	msg->msg_name = (void *)(uintptr_t)&peer->remote;
	msg->msg_namelen = addr_len(&peer->remote);
	if (peer->local.sa.sa_family != AF_UNSPEC)
		pktinfo_put(msg, control, &peer->local);
}
