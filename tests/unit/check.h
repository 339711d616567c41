/* SPDX-License-Identifier: ISC */
/*
 * Assertions for unit tests that name the failing table row and show the
 * differing octets. Includes cmocka.
 */
#ifndef UNIT_CHECK_H
#define UNIT_CHECK_H

#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "octets.h"

/* Skips the test. The line has the format of pytest's, which check.sh counts.
 */
#define skip_because(reason) \
	do { \
		print_message("SKIPPED [1] %s: %s\n", __FILE__, reason); \
		skip(); \
	} while (0)

/* Fails the test, with the row's name, unless cond holds. */
#define check_row(row, cond) \
	do { \
		if (!(cond)) \
			fail_msg("row \"%s\": not true: %s", row, #cond); \
	} while (0)

/* Fails the test, with the row's name, unless two integers are equal. */
#define check_row_int(row, got, want) \
	do { \
		long long got_ = (long long)(got); \
		long long want_ = (long long)(want); \
		if (got_ != want_) \
			fail_msg("row \"%s\": %s is %lld (0x%llx), not %lld", \
			    row, #got, got_, (unsigned long long)got_, want_); \
	} while (0)

/* Prints up to 16 octets, with those that differ in brackets. */
static inline void
hex_diff_line(const char *sign, size_t at, const uint8_t *data, size_t len,
    const uint8_t *other, size_t other_len)
{
	char line[128];
	size_t i, n = 0;

	for (i = at; i < at + 16 && i < len; i++) {
		bool same = i < other_len && data[i] == other[i];

		n += (size_t)snprintf(line + n, sizeof(line) - n,
		    same ? " %02x " : "[%02x]", data[i]);
	}
	line[n] = '\0';
	print_error("%s %04zx %s\n", sign, at, line);
}

/* Fails the test and prints the differences, unless the buffers are equal. */
static inline void
check_row_octets(const char *row, const void *got, size_t got_len,
    const void *want, size_t want_len)
{
	const uint8_t *g = got, *w = want;
	size_t longer = got_len > want_len ? got_len : want_len;
	size_t at;

	if (got_len == want_len && (got_len == 0 || memcmp(g, w, got_len) == 0))
		return;
	for (at = 0; at < longer; at += 16) {
		size_t gn = got_len > at ? got_len - at : 0;
		size_t wn = want_len > at ? want_len - at : 0;

		gn = gn < 16 ? gn : 16;
		wn = wn < 16 ? wn : 16;
		if (gn == wn && (gn == 0 || memcmp(g + at, w + at, gn) == 0))
			continue;
		hex_diff_line("got ", at, g, got_len, w, want_len);
		hex_diff_line("want", at, w, want_len, g, got_len);
	}
	fail_msg("row \"%s\": %zu octets differ from the %zu wanted", row,
	    got_len, want_len);
}

/* Like check_row_octets(), with up to 1024 expected octets given in hex. */
static inline void
check_row_hex(const char *row, const void *got, size_t got_len,
    const char *want_hex)
{
	uint8_t want[1024];
	size_t want_len = hex_octets(want_hex, want, sizeof(want));

	check_row_octets(row, got, got_len, want, want_len);
}

#endif
