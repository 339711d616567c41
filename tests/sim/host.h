/* SPDX-License-Identifier: ISC */
/* Simulated pipes and client-facing sockets, both implemented as queues. */
#ifndef SIM_HOST_H
#define SIM_HOST_H

#include "net.h"
#include "net/batch.h"

#define HOST_FDS 1000 /* first descriptor of the connections in net.h */

void host_reset(void);
short host_ready(int fd, short events);
/* Opens a listener and returns its descriptor. */
int host_listen(void);
/* Delivers a client's message to a listener. */
void host_arrive(int fd, unsigned op, const uint8_t *data, size_t len);
void host_close(int fd);
/* Closes the pipes that a process has opened. */
void host_abandon(const struct process *p);
/* Discards unread data. */
void host_drain(int fd);

int host_receive(int fd, struct batch_in *b, struct batch_peer *peers);
int host_send(
    const struct batch_out *b, size_t from, const struct batch_peer *peers);

#endif
