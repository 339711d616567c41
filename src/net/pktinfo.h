/* SPDX-License-Identifier: ISC */
/*
 * The local address of datagrams on a wildcard socket, so that a response is
 * sent from the request's destination address (RFC 2181 4.1). configure selects
 * pktinfo_ip_pktinfo.c or pktinfo_recvdstaddr.c.
 * Threads: any. Errors: false with errno.
 */
#ifndef NET_PKTINFO_H
#define NET_PKTINFO_H

#include <sys/socket.h>

#include <stdbool.h>

#include "base/addr.h"

#define PKTINFO_CONTROL_MAX 64 /* bytes for one control message */

/* Makes the kernel report the destination address of received datagrams. */
bool pktinfo_enable(int fd, sa_family_t family);
/* Stores the destination address of msg in *to, if the kernel reported it. */
void pktinfo_get(struct msghdr *msg, struct addr *to);
/* Sets the source address. control: PKTINFO_CONTROL_MAX bytes, see cmsg.h. */
void pktinfo_put(struct msghdr *msg, void *control, const struct addr *from);

/* The IPv6 cases of the three functions above (RFC 3542 6.1, 6.2). */
bool pktinfo_enable_v6(int fd);
void pktinfo_get_v6(struct cmsghdr *cmsg, struct addr *to);
void pktinfo_put_v6(struct msghdr *msg, void *control, const struct addr *from);

#endif
