/* SPDX-License-Identifier: ISC */
/*
 * Batches with recvmmsg() and sendmmsg(). On a connected socket, consecutive
 * datagrams of equal length use segmentation offload (GSO, UDP_SEGMENT).
 */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/udp.h>

#include "net/batch_peer.h"
#include "net/cmsg.h"

/* Segments cannot be fragmented: stay below the minimum MTU (RFC 8200 5). */
#define SEGMENT_LEN_MAX 1200

const size_t batch_max = BATCH_MAX;

int
batch_receive(int fd, struct batch_in *b, struct batch_peer *peers)
{
	union batch_control controls[BATCH_MAX];
	struct mmsghdr hdrs[BATCH_MAX];
	struct iovec iov[BATCH_MAX];
	int n, i;

	for (i = 0; i < BATCH_MAX; i++) {
		iov[i] = (struct iovec){b->data[i], BATCH_ITEM_SIZE};
		hdrs[i].msg_hdr =
		    (struct msghdr){.msg_iov = &iov[i], .msg_iovlen = 1};
		batch_peer_prepare(&hdrs[i].msg_hdr,
		    peers != NULL ? &peers[i] : NULL, &controls[i]);
	}
	n = recvmmsg(fd, hdrs, BATCH_MAX, MSG_DONTWAIT, NULL);
	for (i = 0; i < n; i++) {
		b->lens[i] = hdrs[i].msg_len;
		batch_peer_get(
		    &hdrs[i].msg_hdr, peers != NULL ? &peers[i] : NULL);
	}
	return n;
}

/* Counts the equally long datagrams at from; the last may be shorter. */
static size_t
count_segments(const struct batch_out *b, size_t from)
{
	size_t i = from + 1, len = b->lens[from];

	if (b->is_gso_disabled || len == 0 || len > SEGMENT_LEN_MAX)
		return 1;
	while (i < b->count && b->lens[i] == len)
		i++;
	if (i < b->count && b->lens[i] > 0 && b->lens[i] < len)
		i++;
	return i - from;
}

int
batch_send(
    int fd, struct batch_out *b, size_t from, const struct batch_peer *peers)
{
	union batch_control controls[BATCH_MAX];
	struct mmsghdr hdrs[BATCH_MAX];
	struct iovec iov[BATCH_MAX];
	size_t counts[BATCH_MAX] = {0}; /* datagrams per message */
	uint8_t *data = b->data;
	int n, sent, ndatagrams = 0;
	uint16_t segment;
	size_t i, end;

	for (i = 0; i < from; i++)
		data += b->lens[i];
	for (n = 0; i < b->count; n++) {
		struct msghdr *msg;

		hdrs[n].msg_hdr =
		    (struct msghdr){.msg_iov = &iov[n], .msg_iovlen = 1};
		msg = &hdrs[n].msg_hdr;
		iov[n] = (struct iovec){data, 0};
		counts[n] = peers == NULL ? count_segments(b, i) : 1;
		if (peers != NULL) {
			batch_peer_set(msg, &peers[i], &controls[n]);
		} else if (counts[n] > 1) {
			segment = (uint16_t)b->lens[i];
			cmsg_put(msg, &controls[n], IPPROTO_UDP, UDP_SEGMENT,
			    &segment, sizeof(segment));
		}
		for (end = i + counts[n]; i < end; i++)
			iov[n].iov_len += b->lens[i];
		data += iov[n].iov_len;
	}
	sent = sendmmsg(fd, hdrs, (unsigned)n, MSG_NOSIGNAL);
	/* Retry without GSO if the kernel or the device lacks support. */
	if (sent == -1 && counts[0] > 1 &&
	    (errno == EINVAL || errno == EIO || errno == EMSGSIZE)) {
		b->is_gso_disabled = true;
		return batch_send(fd, b, from, peers);
	}
	for (n = 0; n < sent; n++)
		ndatagrams += (int)counts[n];
	return sent == -1 ? -1 : ndatagrams;
}
