/* SPDX-License-Identifier: ISC */
/*
 * The commands compare and copy of ddns-muxctl: which zones at which targets,
 * and what of it the daemon is given to heal.
 * Threads: one. Errors: said on standard error; the exit status.
 */
#ifndef CTL_COMPARE_H
#define CTL_COMPARE_H

#include <stdbool.h>

struct compare_options {
	const char *file; /* the daemon's configuration */
	const char *from; /* the target that is right; NULL: just compare */
	bool has_zone; /* the first word is a zone, whatever it looks like */
	bool is_json;
	bool is_dry; /* what would be healed is shown, and nothing done */
	bool is_sure; /* the operator is asked nothing */
};

/* words: a zone, targets; up to NULL. */
int compare_zones(const struct compare_options *o, char **words);

#endif
