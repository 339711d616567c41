/* SPDX-License-Identifier: ISC */
#include "target/window.h"

void
window_init(struct window *p, unsigned max)
{
	*p = (struct window){.max = max, .limit = max};
}

void
window_add_sample(struct window *p, uint64_t rtt_us)
{
	p->responded[0]++;
	if (p->min_rtt_us == 0 || rtt_us < p->min_rtt_us)
		p->min_rtt_us = rtt_us;
	p->is_late |= rtt_us >= p->min_rtt_us + WINDOW_LATE_US;
}

/* As many as it answers before they are late. Few answers in time say nothing:
 * maybe it was asked for few. */
void
window_adjust(struct window *p, uint64_t now_us)
{
	unsigned answered = p->responded[0] + p->responded[1];

	if (now_us < p->since_us + WINDOW_LATE_US / 2)
		return;
	if (p->is_late || answered > p->limit)
		p->limit = answered > WINDOW_MIN ? answered : WINDOW_MIN;
	if (p->limit > p->max)
		p->limit = p->max;
	p->since_us = now_us;
	p->responded[1] = p->responded[0];
	p->responded[0] = 0;
	p->is_late = false;
}
