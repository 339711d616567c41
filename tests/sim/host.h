/* SPDX-License-Identifier: ISC */
/*
 * What processes have among themselves, and with clients: pipes, and the
 * sockets where updates arrive. All of them are queues that one end reads.
 */
#ifndef SIM_HOST_H
#define SIM_HOST_H

#include "net.h"
#include "net/batch.h"

#define HOST_FDS 1000 /* from here on they are connections: net.h */

void host_reset(void);
short host_ready(int fd, short events);
/* A socket that clients send to; whoever polls it reads it. */
int host_listen(void);
/* A client's message reaches such a socket. */
void host_arrive(int fd, unsigned op, const uint8_t *data, size_t len);
void host_close(int fd);
/* Closes the pipes that a process has opened. */
void host_abandon(const struct process *p);
/* Unread data is discarded. */
void host_drain(int fd);

int host_receive(int fd, struct batch_in *b, struct batch_peer *peers);
int host_send(
    const struct batch_out *b, size_t from, const struct batch_peer *peers);

#endif
