/* SPDX-License-Identifier: ISC */
/* JSON output (RFC 8259). Threads: any. */
#ifndef BASE_JSON_H
#define BASE_JSON_H

#include <stdio.h>

/* Prints prefix verbatim, then text as a JSON string. Bytes other than
 * printable ASCII are escaped as the code point of the same value. */
static inline void
json_print(FILE *out, const char *prefix, const char *text)
{
	fprintf(out, "%s\"", prefix);
	for (; *text != '\0'; text++) {
		if (*text < ' ' || *text > '~')
			fprintf(out, "\\u%04x", (unsigned char)*text);
		else if (*text == '"' || *text == '\\')
			fprintf(out, "\\%c", *text);
		else
			fputc(*text, out);
	}
	fputc('"', out);
}

#endif
