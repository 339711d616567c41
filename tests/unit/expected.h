/* SPDX-License-Identifier: ISC */
/* Compares output with the files in the directory expected/ beside a test. */
#ifndef UNIT_EXPECTED_H
#define UNIT_EXPECTED_H

#include "check.h"

#define EXPECTED_SIZE 32768 /* bytes of a text, including the NUL */

/* Reads a stream from its start, and closes it. Fails the test on NULL. */
static inline void
expected_read(FILE *stream, char text[EXPECTED_SIZE])
{
	assert_non_null(stream);
	rewind(stream);
	text[fread(text, 1, EXPECTED_SIZE - 1, stream)] = '\0';
	assert_true(feof(stream));
	fclose(stream);
}

/* Fails the test, and prints text, unless it equals the contents of
 * tests/unit/DIRECTORY/expected/NAME. */
static inline void
expected_check(const char *directory, const char *name, const char *text)
{
	char path[PATH_MAX], expected[EXPECTED_SIZE];

	snprintf(path, sizeof(path), "%s/unit/%s/expected/%s", TEST_DIR,
	    directory, name);
	expected_read(fopen(path, "r"), expected);
	if (strcmp(text, expected) != 0) {
		fputs(text, stderr);
		fail_msg("the text above differs from %s", path);
	}
}

#endif
