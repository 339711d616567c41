/* SPDX-License-Identifier: ISC */
/*
 * Linked into the builds with UBSan. Without it, gcc's library ignores
 * UBSAN_OPTIONS in a worker, whose report then reaches no file. setproctitle()
 * has overwritten the original environment there, but getenv() has a copy.
 */
#include <stdlib.h>

/* Returns the options for the sanitizer's library, which calls it. */
const char *__ubsan_default_options(void);

const char *
__ubsan_default_options(void)
{
	const char *options = getenv("UBSAN_OPTIONS");

	return options != NULL ? options : "";
}
