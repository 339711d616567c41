/* SPDX-License-Identifier: ISC */
#include "net/fds.h"

#include <sys/socket.h>
#include <sys/uio.h>

#include <fcntl.h>
#include <stdint.h>
#include <string.h>

#include "net/cmsg.h"

union control {
	struct cmsghdr head;
	unsigned char data[CMSG_SPACE(FDS_MAX * sizeof(int))];
};

bool
fds_send(int sock, const void *data, size_t len, const int *fds, size_t nfds)
{
	union control control;
	/* sendmsg() does not modify iov_base. */
	struct iovec iov = {(void *)(uintptr_t)data, len};
	struct msghdr msg = {.msg_iov = &iov, .msg_iovlen = 1};

	if (nfds > 0)
		cmsg_put(&msg, &control, SOL_SOCKET, SCM_RIGHTS, fds,
		    nfds * sizeof(*fds));
	return sendmsg(sock, &msg, MSG_NOSIGNAL) == (ssize_t)len;
}

ssize_t
fds_receive(int sock, void *data, size_t cap, int fds[FDS_MAX], size_t *nfds)
{
	union control control;
	struct iovec iov = {data, cap};
	struct msghdr msg = {.msg_iov = &iov,
	    .msg_iovlen = 1,
	    .msg_control = &control,
	    .msg_controllen = sizeof(control)};
	ssize_t n = recvmsg(sock, &msg, 0);
	struct cmsghdr *head;
	size_t i;

	*nfds = 0;
	if (n == -1)
		return -1;
	/* At most one control message is expected. */
	head = CMSG_FIRSTHDR(&msg);
	if (head == NULL || head->cmsg_level != SOL_SOCKET ||
	    head->cmsg_type != SCM_RIGHTS)
		return n;
	*nfds = (head->cmsg_len - CMSG_LEN(0)) / sizeof(*fds);
	memcpy(fds, CMSG_DATA(head), *nfds * sizeof(*fds));
	for (i = 0; i < *nfds; i++)
		(void)fcntl(fds[i], F_SETFD, FD_CLOEXEC);
	return n;
}
