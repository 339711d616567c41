/* SPDX-License-Identifier: ISC */
/*
 * One request to the daemon's control socket, and its answer.
 * Threads: one. Errors: said on standard error, and EXIT_CTL_ERROR.
 */
#ifndef CTL_CTL_CLIENT_H
#define CTL_CTL_CLIENT_H

#include <stdbool.h>
#include <stdio.h>

#include "control/control.h"

#define EXIT_CTL_ERROR 3 /* 0, 1, 2 are the daemon's to say */

/* Prints an error, and returns EXIT_CTL_ERROR. */
int ctl_client_fail(const char *what, const char *why);
/* Sends a request, and copies the response to the output as it arrives.
 * Returns the exit status. */
int ctl_client_run(const char *path, const char request[CONTROL_REQUEST_SIZE]);
/* Sends a request whose answer does not matter, nor whether anybody is there.
 */
void ctl_client_notify(
    const char *path, const char request[CONTROL_REQUEST_SIZE]);

#endif
