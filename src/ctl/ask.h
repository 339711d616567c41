/* SPDX-License-Identifier: ISC */
/*
 * One request to the daemon's control socket, and its answer.
 * Threads: one. Errors: said on standard error, and EXIT_TROUBLE.
 */
#ifndef CTL_ASK_H
#define CTL_ASK_H

#include <stdbool.h>
#include <stdio.h>

#include "control/control.h"

#define EXIT_TROUBLE 3 /* 0, 1, 2 are the daemon's to say */

/* Connects and sends the request. NULL if the daemon is not there. */
FILE *ask_begin(const char *path, const char request[CONTROL_REQUEST_OCTETS]);
/* One more request on the same connection; false if the daemon has closed it:
 * its answer says why. */
bool ask_more(FILE *daemon, const char request[CONTROL_REQUEST_OCTETS]);
/* Copies the answer, line by line as it comes, and closes the connection; the
 * exit status. */
int ask_end(FILE *daemon);
/* Sends a request whose answer does not matter, nor whether anybody is there.
 */
void ask_tell(const char *path, const char request[CONTROL_REQUEST_OCTETS]);

#endif
