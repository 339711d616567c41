/* SPDX-License-Identifier: ISC */
/* Human-readable durations. Threads: any. */
#ifndef LIB_BASE_AGE_H
#define LIB_BASE_AGE_H

#include <stdint.h>

#define AGE_TEXT_MAX 32

/* Formats a duration in its largest unit, such as "3 days". Returns text. */
const char *age_text(uint64_t seconds, char text[AGE_TEXT_MAX]);
/* Formats the time elapsed since the Unix time then_s, such as "3 days". A time
 * in the future gives "0 seconds". Returns text. */
const char *age_since(uint64_t then_s, char text[AGE_TEXT_MAX]);

#endif
