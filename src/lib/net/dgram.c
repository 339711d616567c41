/* SPDX-License-Identifier: ISC */
#include "lib/net/dgram.h"

#include <sys/socket.h>
#include <sys/uio.h>

#include <netinet/in.h>

#include <string.h>

#include "lib/base/compat.h"

/* Aligned buffer for the control message of one datagram. */
union control {
	struct cmsghdr align;
	uint8_t data[CMSG_SPACE(sizeof(struct in6_pktinfo))];
};

/* The CMSG macros and the fields of their results have other types on each
 * system, and those of musl convert signs internally. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"

/* Makes len bytes of data the only control message of msg. control must stay
 * valid until msg is sent. */
static void
cmsg_put(struct msghdr *msg, union control *control, int level, int type,
    const void *data, size_t len)
{
	struct cmsghdr *cmsg = &control->align;

	memset(control, 0, CMSG_SPACE(len));
	msg->msg_control = control;
	msg->msg_controllen = CMSG_SPACE(len);
	cmsg->cmsg_level = level;
	cmsg->cmsg_type = type;
	cmsg->cmsg_len = CMSG_LEN(len);
	memcpy(CMSG_DATA(cmsg), data, len);
}

/* Copies len bytes of a received control message; false if there is none. */
static bool
cmsg_get(struct msghdr *msg, int level, int type, void *data, size_t len)
{
	struct cmsghdr *cmsg;

	for (cmsg = CMSG_FIRSTHDR(msg); cmsg != NULL;
	     cmsg = CMSG_NXTHDR(msg, cmsg)) {
		if (cmsg->cmsg_level == level && cmsg->cmsg_type == type &&
		    cmsg->cmsg_len >= CMSG_LEN(len)) {
			memcpy(data, CMSG_DATA(cmsg), len);
			return true;
		}
	}
	return false;
}

#pragma GCC diagnostic pop

bool
dgram_enable_pktinfo(int fd, sa_family_t family)
{
	int level = family == AF_INET6 ? IPPROTO_IPV6 : IPPROTO_IP;
	int option =
	    family == AF_INET6 ? IPV6_RECVPKTINFO : COMPAT_PKTINFO_RECEIVE;
	int on = 1;

	return setsockopt(fd, level, option, &on, sizeof(on)) == 0;
}

/* Stores the destination address of msg in *to, if the kernel reported it. */
static void
get_destination(struct msghdr *msg, struct addr *to)
{
	struct in6_pktinfo v6;
	COMPAT_PKTINFO v4;

	if (cmsg_get(msg, IPPROTO_IP, COMPAT_PKTINFO_RECEIVE, &v4,
		sizeof(v4))) {
		to->in.sin_family = AF_INET;
		to->in.sin_addr = v4.ipi_addr;
	} else if (cmsg_get(msg, IPPROTO_IPV6, IPV6_PKTINFO, &v6, sizeof(v6))) {
		to->in6.sin6_family = AF_INET6;
		to->in6.sin6_addr = v6.ipi6_addr;
		if (IN6_IS_ADDR_LINKLOCAL(&v6.ipi6_addr))
			to->in6.sin6_scope_id = (uint32_t)v6.ipi6_ifindex;
	}
}

/* Sets the source address of msg, unless from is AF_UNSPEC. */
static void
set_source(struct msghdr *msg, union control *control, const struct addr *from)
{
	if (from->sa.sa_family == AF_INET) {
		COMPAT_PKTINFO v4 = {.ipi_spec_dst = from->in.sin_addr};

		cmsg_put(msg, control, IPPROTO_IP, COMPAT_PKTINFO_SEND, &v4,
		    sizeof(v4));
	} else if (from->sa.sa_family == AF_INET6) {
		struct in6_pktinfo v6 = {.ipi6_addr = from->in6.sin6_addr,
		    .ipi6_ifindex = from->in6.sin6_scope_id};

		cmsg_put(msg, control, IPPROTO_IPV6, IPV6_PKTINFO, &v6,
		    sizeof(v6));
	}
}

ssize_t
dgram_receive(int fd, void *data, size_t cap, struct dgram_peer *peer)
{
	union control control;
	struct iovec iov = {data, cap};
	struct msghdr msg = {.msg_name = &peer->remote,
	    .msg_namelen = sizeof(peer->remote),
	    .msg_iov = &iov,
	    .msg_iovlen = 1,
	    .msg_control = &control,
	    .msg_controllen = sizeof(control)};
	ssize_t len;

	memset(peer, 0, sizeof(*peer));
	len = recvmsg(fd, &msg, MSG_DONTWAIT);
	if (len == -1)
		return -1;
	get_destination(&msg, &peer->local);
	return len;
}

bool
dgram_send(int fd, const void *data, size_t len, const struct dgram_peer *peer)
{
	union control control;
	/* sendmsg() modifies neither iov_base nor msg_name. */
	struct iovec iov = {(void *)(uintptr_t)data, len};
	struct msghdr msg = {.msg_iov = &iov, .msg_iovlen = 1};

	if (peer != NULL) {
		msg.msg_name = (void *)(uintptr_t)&peer->remote;
		msg.msg_namelen = addr_len(&peer->remote);
		set_source(&msg, &control, &peer->local);
	}
	return sendmsg(fd, &msg, MSG_NOSIGNAL) != -1;
}
