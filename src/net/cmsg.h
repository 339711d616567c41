/* SPDX-License-Identifier: ISC */
/*
 * Control messages (ancillary data) for sendmsg().
 * Threads: any.
 */
#ifndef NET_CMSG_H
#define NET_CMSG_H

#include <sys/socket.h>

#include <stddef.h>

/* Makes len bytes of data the only control message of msg. control must have
 * CMSG_SPACE(len) bytes, be aligned for cmsghdr, and stay valid until sent. */
void cmsg_put(struct msghdr *msg, void *control, int level, int type,
    const void *data, size_t len);

#endif
