/* SPDX-License-Identifier: ISC */
#include "stats/history.h"

#include <string.h>

/* Returns the increase of a counter, or 0 if it was reset because its target
 * was removed from the configuration and added again. */
static uint64_t
counter_delta(uint64_t now, uint64_t before)
{
	return now > before ? now - before : 0;
}

void
history_sample(struct history *d, uint64_t now_s, uint8_t state,
    const uint64_t responses[RESPONSES_COUNT])
{
	uint64_t number = now_s / HISTORY_INTERVAL_S, count = 0, sum_us;
	struct history_point *p = &d->points[number % HISTORY_POINTS];
	unsigned i;

	for (i = 0; i < HIST_BUCKETS; i++)
		count += responses[RESPONSES_BUCKET + i];
	if (number != d->newest) {
		/* Clear the new interval and any skipped ones. */
		if (number - d->newest > HISTORY_POINTS)
			d->newest = number - HISTORY_POINTS;
		while (d->newest != number)
			memset(&d->points[++d->newest % HISTORY_POINTS], 0,
			    sizeof(*p));
		d->started_s = now_s;
		d->responses = count;
		d->sum_us = responses[RESPONSES_SUM_US];
	}
	if (state > p->state)
		p->state = state;
	count = counter_delta(count, d->responses);
	sum_us = counter_delta(responses[RESPONSES_SUM_US], d->sum_us);
	p->responses = (uint32_t)count;
	p->seconds = (uint32_t)(now_s - d->started_s);
	p->mean_us = count == 0 ? 0 : (uint32_t)(sum_us / count);
}

const struct history_point *
history_point(const struct history *d, unsigned i)
{
	/* In the ring, the oldest point follows the newest. */
	return &d->points[(d->newest + 1 + i) % HISTORY_POINTS];
}
