/* SPDX-License-Identifier: ISC */
/*
 * String builder over a caller-owned, fixed-size buffer, always NUL-terminated.
 * Threads: no locking. Errors: overflow sets the sticky flag "truncated".
 */
#ifndef LIB_BASE_SBUF_H
#define LIB_BASE_SBUF_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/base/compat.h"

/* A string under construction. */
struct sbuf {
	char *text;
	size_t len; /* without the terminating NUL */
	size_t cap; /* buffer size in bytes; at least 1 */
	bool truncated;
};

/* Starts an empty string in buf (cap bytes). */
void sbuf_init(struct sbuf *sbuf, char *buf, size_t cap);
/* Appends formatted text. Sets sbuf->truncated on overflow. */
void sbuf_addf(struct sbuf *sbuf, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Appends len characters, none of which is a NUL. Sets sbuf->truncated on
 * overflow. */
void sbuf_add_len(struct sbuf *sbuf, const char *text, size_t len);
/* Appends a string. Sets sbuf->truncated on overflow. */
void sbuf_add(struct sbuf *sbuf, const char *text);

#endif
