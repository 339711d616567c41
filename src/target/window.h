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
#define WINDOW_MAX 64
#define WINDOW_MIN 4
/* An answer that took so much longer than the quickest one is late: where the
 * distance is to blame, it would not help to ask for less. */
#define WINDOW_LATE_US 200000

struct window {
	unsigned max, limit;
	uint64_t since_us; /* when this interval of WINDOW_LATE_US / 2 began */
	unsigned responded[2]; /* in this interval, and in the one before */
	uint64_t min_rtt_us; /* that an answer took; 0: none has come */
	bool is_late; /* one of the answers in this interval */
};

void window_init(struct window *p, unsigned max);
/* An answer has come, so long after its copy was sent. */
void window_add_sample(struct window *p, uint64_t rtt_us);
/* Sets the limit anew, if it is time to. */
void window_adjust(struct window *p, uint64_t now_us);

#endif
