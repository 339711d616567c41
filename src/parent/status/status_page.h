/* SPDX-License-Identifier: ISC */
/*
 * Writes status_page: self-contained HTML without scripts.
 * Ownership: the parent. Threads: one.
 * Errors: see parent/supervisor/out_file.h.
 */
#ifndef PARENT_STATUS_STATUS_PAGE_H
#define PARENT_STATUS_STATUS_PAGE_H

#include "parent/status/status.h"
#include "parent/supervisor/out_file.h"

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
/* Samples the history and writes the page every 10 s, on a target state change
 * and at shutdown. Call at least once a second. */
void status_page_tick(struct status_page *page, struct supervisor *supervisor);
/* Prints the page. Requires supervisor->current. */
void status_page_print(FILE *out, const struct status_page *page,
    const struct status *status, const struct supervisor *supervisor);

#endif
