/* SPDX-License-Identifier: ISC */
/*
 * The state as a page for a browser, in a file that a web server may have:
 * status_page. It holds all that it needs, and no script.
 * Owner: the parent. Threads: one.
 * Errors: as parent/out_file.h.
 */
#ifndef STATUS_STATUS_PAGE_H
#define STATUS_STATUS_PAGE_H

#include "parent/out_file.h"
#include "status/status.h"

/* Zeroed before its first use. */
struct status_page {
	struct out_file file;
	uint32_t changes; /* of struct health, when it was written */
	bool is_last; /* it says that the daemon was stopped */
	struct history clients;
};

/* Writes the page now and then, and when the state of a target has changed. It
 * is called once a second at least. */
void status_page_tick(
    struct status_page *p, const struct supervisor *s, struct health *h);
/* The page itself, of what has been noted. */
void status_page_print(FILE *out, const struct status_page *p,
    const struct status *v, const struct supervisor *s, const struct health *h);

#endif
