/* SPDX-License-Identifier: ISC */
/* Simulated pipes and client-facing sockets, both implemented as queues. */
#ifndef SIM_HOST_H
#define SIM_HOST_H

#include "net.h"
#include "lib/net/dgram.h"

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

ssize_t host_receive(int fd, void *data, size_t cap, struct dgram_peer *peer);
bool host_send(const void *data, size_t len, const struct dgram_peer *peer);

#endif
