/* SPDX-License-Identifier: ISC */
/*
 * How many copies a target may have to answer at the same time. The target sets
 * that itself: what it would answer late waits here, where it can still be left
 * out when its client has given up. Time is an argument.
 * Owner and thread: who does the target's work.
 */
#ifndef TARGET_WINDOW_H
#define TARGET_WINDOW_H

#include <stdbool.h>
#include <stdint.h>

/* No server is quicker with more, and BIND drops what is beyond 100. */
#define PACE_MAX 64
#define PACE_MIN 4
/* An answer that took so much longer than the quickest one is late: where the
 * distance is to blame, it would not help to ask for less. */
#define PACE_LATE_US 200000

struct pace {
	unsigned max, limit;
	uint64_t since_us; /* when this interval of PACE_LATE_US / 2 began */
	unsigned answered[2]; /* in this interval, and in the one before */
	uint64_t least_us; /* that an answer took; 0: none has come */
	bool is_late; /* one of the answers in this interval */
};

void pace_init(struct pace *p, unsigned max);
/* An answer has come, so long after its copy was sent. */
void pace_answered(struct pace *p, uint64_t took_us);
/* Sets the limit anew, if it is time to. */
void pace_set(struct pace *p, uint64_t now_us);

#endif
