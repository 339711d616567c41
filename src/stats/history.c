/* SPDX-License-Identifier: ISC */
#include "stats/history.h"

#include <string.h>

/* What has been counted since then; counters begin anew with a target that was
 * taken out of the configuration and has come back. */
static uint64_t
more(uint64_t now, uint64_t before)
{
	return now > before ? now - before : 0;
}

void
day_note(struct day *d, uint64_t now_s, uint8_t state,
    const uint64_t answers[ANSWERS_COUNT])
{
	uint64_t number = now_s / DAY_POINT_S, count = 0, sum_us;
	struct day_point *p = &d->points[number % DAY_POINTS];
	unsigned i;

	for (i = 0; i < HIST_BUCKETS; i++)
		count += answers[ANSWERS_BUCKET + i];
	if (number != d->newest) {
		/* Nothing was noted meanwhile. */
		if (number - d->newest > DAY_POINTS)
			d->newest = number - DAY_POINTS;
		while (d->newest != number)
			memset(&d->points[++d->newest % DAY_POINTS], 0,
			    sizeof(*p));
		d->begun_s = now_s;
		d->answers = count;
		d->sum_us = answers[ANSWERS_SUM_US];
	}
	if (state > p->state)
		p->state = state;
	count = more(count, d->answers);
	sum_us = more(answers[ANSWERS_SUM_US], d->sum_us);
	p->answers = (uint32_t)count;
	p->seconds = (uint32_t)(now_s - d->begun_s);
	p->mean_us = count == 0 ? 0 : (uint32_t)(sum_us / count);
}

const struct day_point *
day_point(const struct day *d, unsigned i)
{
	/* The one behind the newest is the oldest. */
	return &d->points[(d->newest + 1 + i) % DAY_POINTS];
}
