/* SPDX-License-Identifier: ISC */
#include "lib/target/window.h"

void
window_init(struct window *w, unsigned max)
{
	*w = (struct window){.max = max, .limit = max};
}

/* Returns the shortest round-trip time that counts as late. */
static uint64_t
late_rtt_us(const struct window *w)
{
	return w->min_rtt_us + WINDOW_LATE_US;
}

void
window_add_sample(struct window *w, uint64_t rtt_us)
{
	w->responded[0]++;
	if (w->min_rtt_us == 0 || rtt_us < w->min_rtt_us)
		w->min_rtt_us = rtt_us;
	w->is_late |= rtt_us >= late_rtt_us(w);
}

/* The limit follows the number of responses within the longest RTT that is not
 * late. A low count may just mean low load. The limit therefore shrinks only
 * after a late response, and by at most half. */
void
window_adjust(struct window *w, uint64_t now_us)
{
	unsigned responses = w->responded[0] + w->responded[1];

	if (now_us < w->since_us + late_rtt_us(w) / 2)
		return;
	if (w->is_late)
		w->limit /= 2;
	if (w->limit < responses)
		w->limit = responses;
	if (w->limit < WINDOW_MIN)
		w->limit = WINDOW_MIN;
	if (w->limit > w->max)
		w->limit = w->max;
	w->since_us = now_us;
	w->responded[1] = w->responded[0];
	w->responded[0] = 0;
	w->is_late = false;
}

void
window_note_full(struct window *w, uint64_t now_us)
{
	w->full_us = now_us;
}

void
window_note_idle(struct window *w, uint64_t now_us)
{
	if (now_us >= w->full_us + WINDOW_KEEP_US)
		window_init(w, w->max);
}
