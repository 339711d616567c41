/* SPDX-License-Identifier: ISC */
/*
 * Writes status_page (ddns-mux.conf(5)) as one self-contained HTML file.
 * Ownership: the parent. Threads: one.
 * Errors: see lib/os/out_file.h.
 */
#ifndef PARENT_STATUS_STATUS_PAGE_H
#define PARENT_STATUS_STATUS_PAGE_H

#include "lib/os/out_file.h"
#include "parent/status/status.h"

/* The state of the page between writes. */
struct status_page {
	char host[256]; /* the name of this host */
	struct out_file file;
	uint32_t changes; /* health.changes at the last write */
	bool is_last; /* set by the final write, at shutdown */
	struct history clients; /* responses to all clients */
};

/* Initialises page, which must be zeroed. */
void status_page_init(struct status_page *page);
/*
 * If status_page is set, writes the page every 10 s, when a target changes its
 * state, and at shutdown. Each write adds a sample to the histories, including
 * those in supervisor->health. A write is skipped if memory runs out, and a
 * file error is logged. Call in each iteration of the parent's loop.
 */
void status_page_tick(struct status_page *page, struct supervisor *supervisor);
/* Prints the status page as HTML. Requires supervisor->current. The caller
 * checks out with ferror(). */
void status_page_print(FILE *out, const struct status_page *page,
    const struct status *status, const struct supervisor *supervisor);

#endif
