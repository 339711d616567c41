/* SPDX-License-Identifier: ISC */
/*
 * The window: an adaptive limit on the requests in flight at one target. Excess
 * requests stay queued locally, where they can still be cancelled or time out.
 * No I/O.
 * Ownership: the target. Threads: the target's thread.
 */
#ifndef LIB_FORWARD_WINDOW_H
#define LIB_FORWARD_WINDOW_H

#include <stdbool.h>
#include <stdint.h>

/* The bounds of a window, in requests. A larger window makes no server faster,
 * and BIND drops updates beyond 100. */
#define WINDOW_MAX 64
#define WINDOW_MIN 4
/* A response is late if its RTT exceeds the minimum RTT by this much. Network
 * latency alone therefore does not shrink the window. */
#define WINDOW_LATE_US 200000
/* An overloaded target can be idle for a moment, when its queued requests
 * expire. Its limit is kept for this long after it was last reached. */
#define WINDOW_KEEP_US 2000000

/* The limit on a target's requests in flight, and the samples from which it is
 * computed. */
struct window {
	unsigned max, limit;
	/* When this interval began. It lasts half the RTT that is late. */
	uint64_t since_us;
	unsigned responded[2]; /* responses in this and the previous interval */
	uint64_t min_rtt_us; /* 0 before the first response */
	uint64_t full_us; /* when the limit was last reached */
	bool is_late; /* a response in this interval was late */
};

/* Initializes the window at its maximum size, in requests. */
void window_init(struct window *window, unsigned max);
/* Records the round-trip time of a response. */
void window_add_sample(struct window *window, uint64_t rtt_us);
/* Recomputes window->limit if the current sampling interval has ended. now_us
 * is from mono_us(). */
void window_adjust(struct window *window, uint64_t now_us);
/* Notes that the requests in flight have reached the limit. */
void window_note_full(struct window *window, uint64_t now_us);
/* Notes that the target has no requests. Resets the window, unless it was full
 * within WINDOW_KEEP_US. The limit otherwise grows only under load, so one late
 * response would still restrict a burst that comes hours later. */
void window_note_idle(struct window *window, uint64_t now_us);

#endif
