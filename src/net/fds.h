/* SPDX-License-Identifier: ISC */
/*
 * File descriptor passing over UNIX domain sockets (SCM_RIGHTS).
 * Threads: any, one per socket.
 */
#ifndef NET_FDS_H
#define NET_FDS_H

#include <sys/types.h>

#include <stdbool.h>
#include <stddef.h>

#define FDS_MAX 64 /* per message; enough for all sockets of a listener */

/* Sends len bytes and nfds <= FDS_MAX descriptors, which stay open. Returns
 * false on a short write, or with errno on failure. */
bool fds_send(
    int sock, const void *data, size_t len, const int *fds, size_t nfds);
/* Like recv(); also stores *nfds close-on-exec descriptors, which the caller
 * must close. */
ssize_t fds_receive(
    int sock, void *data, size_t cap, int fds[FDS_MAX], size_t *nfds);

#endif
