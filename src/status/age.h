/* SPDX-License-Identifier: ISC */
/* Times as people say them. Threads: any. */
#ifndef STATUS_AGE_H
#define STATUS_AGE_H

#include <stdint.h>

#define AGE_TEXT_MAX 32

/* "1 second", "2 minutes", "3 days": the largest unit alone. */
const char *age_text(uint64_t seconds, char text[AGE_TEXT_MAX]);
/* Of what has been so since then, in Unix time. */
const char *age_since(uint64_t then_s, char text[AGE_TEXT_MAX]);

#endif
