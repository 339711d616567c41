/* SPDX-License-Identifier: ISC */
#include "lib/forward/window.h"

void
window_init(struct window *window, unsigned max)
{
	*window = (struct window){.max = max, .limit = max};
}

/* Returns the shortest round-trip time that counts as late. */
static uint64_t
late_rtt_us(const struct window *window)
{
	return window->min_rtt_us + WINDOW_LATE_US;
}

void
window_add_sample(struct window *window, uint64_t rtt_us)
{
	window->responded[0]++;
	if (window->min_rtt_us == 0 || rtt_us < window->min_rtt_us)
		window->min_rtt_us = rtt_us;
	window->is_late |= rtt_us >= late_rtt_us(window);
}

/* The limit follows the number of responses within the longest RTT that is not
 * late. A low count may just mean low load. The limit therefore shrinks only
 * after a late response, and by at most half. */
void
window_adjust(struct window *window, uint64_t now_us)
{
	unsigned responses = window->responded[0] + window->responded[1];

	if (now_us < window->since_us + late_rtt_us(window) / 2)
		return;
	if (window->is_late)
		window->limit /= 2;
	if (window->limit < responses)
		window->limit = responses;
	if (window->limit < WINDOW_MIN)
		window->limit = WINDOW_MIN;
	if (window->limit > window->max)
		window->limit = window->max;
	window->since_us = now_us;
	window->responded[1] = window->responded[0];
	window->responded[0] = 0;
	window->is_late = false;
}

void
window_note_full(struct window *window, uint64_t now_us)
{
	window->full_us = now_us;
}

void
window_note_idle(struct window *window, uint64_t now_us)
{
	if (now_us >= window->full_us + WINDOW_KEEP_US)
		window_init(window, window->max);
}
