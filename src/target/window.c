/* SPDX-License-Identifier: ISC */
#include "target/window.h"

void
pace_init(struct pace *p, unsigned max)
{
	*p = (struct pace){.max = max, .limit = max};
}

void
pace_answered(struct pace *p, uint64_t took_us)
{
	p->answered[0]++;
	if (p->least_us == 0 || took_us < p->least_us)
		p->least_us = took_us;
	p->is_late |= took_us >= p->least_us + PACE_LATE_US;
}

/* As many as it answers before they are late. Few answers in time say nothing:
 * maybe it was asked for few. */
void
pace_set(struct pace *p, uint64_t now_us)
{
	unsigned answered = p->answered[0] + p->answered[1];

	if (now_us < p->since_us + PACE_LATE_US / 2)
		return;
	if (p->is_late || answered > p->limit)
		p->limit = answered > PACE_MIN ? answered : PACE_MIN;
	if (p->limit > p->max)
		p->limit = p->max;
	p->since_us = now_us;
	p->answered[1] = p->answered[0];
	p->answered[0] = 0;
	p->is_late = false;
}
