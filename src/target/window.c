/* SPDX-License-Identifier: ISC */
#include "target/window.h"

void
window_init(struct window *w, unsigned max)
{
	*w = (struct window){.max = max, .limit = max};
}

void
window_add_sample(struct window *w, uint64_t rtt_us)
{
	w->responded[0]++;
	if (w->min_rtt_us == 0 || rtt_us < w->min_rtt_us)
		w->min_rtt_us = rtt_us;
	w->is_late |= rtt_us >= w->min_rtt_us + WINDOW_LATE_US;
}

/* The limit follows the number of responses per WINDOW_LATE_US. It shrinks only
 * after a late response, because a low count may just mean low load. */
void
window_adjust(struct window *w, uint64_t now_us)
{
	unsigned responses = w->responded[0] + w->responded[1];

	if (now_us < w->since_us + WINDOW_LATE_US / 2)
		return;
	if (w->is_late || responses > w->limit)
		w->limit = responses > WINDOW_MIN ? responses : WINDOW_MIN;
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
