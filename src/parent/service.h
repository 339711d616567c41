/* SPDX-License-Identifier: ISC */
/*
 * The parent process: binds sockets, drops privileges and supervises the
 * workers. It never reads DNS messages.
 * Threads: single-threaded.
 */
#ifndef PARENT_SERVICE_H
#define PARENT_SERVICE_H

#include <stdbool.h>

#include "lib/base/log.h"
#include "lib/conf/conf.h"

/* The command-line options that affect a running daemon. */
struct service_options {
	bool is_daemon; /* detach once ready, log to syslog */
	const char *pid_file; /* NULL: none */
	enum log_level min_level; /* from -v; log_level cannot lower it */
};

/*
 * Runs the daemon and takes ownership of conf. conf->file must be absolute, for
 * reloads. Returns the exit status (ddns-mux(8)): 0 after a shutdown, or 1
 * after logging why the start has failed.
 */
int service_run(struct conf *conf, const struct service_options *options);

#endif
