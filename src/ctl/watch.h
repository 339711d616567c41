/* SPDX-License-Identifier: ISC */
/* "ddns-muxctl watch --json". Threads: any. */
#ifndef CTL_WATCH_H
#define CTL_WATCH_H

/* Prints the log line of an update (frontend/request_log.h) to standard output
 * as a JSON object on one line. Overwrites line. */
void watch_print_json(char *line);

#endif
