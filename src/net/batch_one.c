/* SPDX-License-Identifier: ISC */
/* Portable fallback: one datagram per system call. */
#include "net/batch_peer.h"

const size_t batch_max = 1;

int
batch_receive(int fd, struct batch_in *b, struct batch_peer *peers)
{
	union batch_control control;
	struct iovec iov = {b->data[0], BATCH_ITEM_SIZE};
	struct msghdr msg = {.msg_iov = &iov, .msg_iovlen = 1};
	ssize_t n;

	batch_peer_prepare(&msg, peers, &control);
	n = recvmsg(fd, &msg, 0);
	if (n == -1)
		return -1;
	b->lens[0] = (size_t)n;
	batch_peer_get(&msg, peers);
	return 1;
}

int
batch_send(
    int fd, struct batch_out *b, size_t from, const struct batch_peer *peers)
{
	union batch_control control;
	struct iovec iov = {b->data, b->lens[0]};
	struct msghdr msg = {.msg_iov = &iov, .msg_iovlen = 1};

	/* A batch has only one datagram, so from is 0. */
	(void)from;
	batch_peer_set(&msg, peers, &control);
	return sendmsg(fd, &msg, MSG_NOSIGNAL) == -1 ? -1 : 1;
}
