/* SPDX-License-Identifier: ISC */
/* JSON output (RFC 8259). Threads: any. */
#ifndef BASE_JSON_H
#define BASE_JSON_H

#include <stdio.h>

/* Prints prefix verbatim, then text (printable ASCII) as a JSON string. */
static inline void
json_print(FILE *out, const char *prefix, const char *text)
{
	fprintf(out, "%s\"", prefix);
	for (; *text != '\0'; text++) {
		if (*text == '"' || *text == '\\')
			fputc('\\', out);
		fputc(*text, out);
	}
	fputc('"', out);
}

#endif
