/* SPDX-License-Identifier: ISC */
#include "lib/base/shell.h"

#include <string.h>

#include "lib/base/sbuf.h"

#define PLAIN_CHARS \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-/:"

const char *
shell_quote(const char *text, char *buf, size_t size)
{
	bool is_plain =
	    *text != '\0' && text[strspn(text, PLAIN_CHARS)] == '\0';
	const char *quote = is_plain ? "" : "'";
	struct sbuf word;

	sbuf_init(&word, buf, size);
	sbuf_add(&word, quote);
	for (; *text != '\0'; text++) {
		if (*text == '\'')
			sbuf_add(&word, "'\\''");
		else
			sbuf_add_len(&word, text, 1);
	}
	sbuf_add(&word, quote);
	return buf;
}
