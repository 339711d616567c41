/* SPDX-License-Identifier: ISC */
/*
 * Control messages (ancillary data) for sendmsg() and recvmsg().
 * Threads: any.
 */
#ifndef NET_CMSG_H
#define NET_CMSG_H

#include <sys/socket.h>

#include <stdbool.h>
#include <stddef.h>

/* Makes len bytes of data the only control message of msg. control must have
 * CMSG_SPACE(len) bytes, be aligned for cmsghdr, and stay valid until sent. */
void cmsg_put(struct msghdr *msg, void *control, int level, int type,
    const void *data, size_t len);
/* Copies len bytes of a received control message; false if there is none. */
bool cmsg_get(struct msghdr *msg, int level, int type, void *data, size_t len);

#endif
