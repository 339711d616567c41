/* SPDX-License-Identifier: ISC */
#include "lib/base/sbuf.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void
sbuf_init(struct sbuf *sbuf, char *buf, size_t cap)
{
	sbuf->text = buf;
	sbuf->len = 0;
	sbuf->cap = cap;
	sbuf->truncated = false;
	buf[0] = '\0';
}

void
sbuf_addf(struct sbuf *sbuf, const char *fmt, ...)
{
	va_list ap;
	size_t available = sbuf->cap - sbuf->len;
	int n;

	va_start(ap, fmt);
	n = vsnprintf(sbuf->text + sbuf->len, available, fmt, ap);
	va_end(ap);
	if (n < 0 || (size_t)n >= available) {
		sbuf->truncated = true;
		sbuf->len = sbuf->cap - 1;
		sbuf->text[sbuf->len] = '\0';
		return;
	}
	sbuf->len += (size_t)n;
}

void
sbuf_add_len(struct sbuf *sbuf, const char *text, size_t len)
{
	if (len >= sbuf->cap - sbuf->len) {
		len = sbuf->cap - sbuf->len - 1;
		sbuf->truncated = true;
	}
	memcpy(sbuf->text + sbuf->len, text, len);
	sbuf->len += len;
	sbuf->text[sbuf->len] = '\0';
}

void
sbuf_add(struct sbuf *sbuf, const char *text)
{
	sbuf_add_len(sbuf, text, strlen(text));
}
