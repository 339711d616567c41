/* SPDX-License-Identifier: ISC */
/*
 * The protocol of the control socket, between ddns-muxctl and the parent. A
 * connection carries one request, which consists of space-separated words. The
 * response is a line with the exit status, then text until end of file.
 */
#ifndef LIB_NET_CONTROL_PROTO_H
#define LIB_NET_CONTROL_PROTO_H

/* Size of every request in bytes, including its padding with NULs. */
#define CONTROL_REQUEST_SIZE 512

#endif
